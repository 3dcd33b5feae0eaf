package causes

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

const (
	askRedis = "a user who may run INFO and SLOWLOG GET"
	askNATS  = "--broker-admin http://HOST:8222, with http_port: 8222 in the server"
)

// toAsk has what lets the bench ask each system about itself.
var toAsk = map[string]string{
	"redis": askRedis, "redis-streams": askRedis, "nats": askNATS, "jetstream": askNATS,
	"felix":    "--broker-admin http://HOST:8080",
	"rabbitmq": "", // it tells only its memory, which names no cause
	"kafka":    "--broker-admin http://HOST:9404/metrics, with the JMX exporter's Java agent at that port",
}

// ToSeeServer returns what to try if the kernel has not shown the server of a run.
func ToSeeServer(r *runrecord.Record) string {
	look := "latencydemo cluster --size 2 --roles lead,pub+sub, with --rank 0 on the server's machine"
	switch hidden := r.Host.HidesThreads(); {
	case hidden && !serverWasRunning(r):
		return "the same run on Linux, which shows the server's threads"
	case hidden:
		look = "a run beside the server on Linux, which shows its threads"
	case r.Case.Probe != workload.ProbeNone: // a relay has nothing to tell about itself
		return ""
	}
	if slices.ContainsFunc(r.Reported, func(n runrecord.ReportedNode) bool { return n.CPUNs != nil }) {
		return look
	}
	ask, known := toAsk[r.Case.System.String()]
	if !known {
		ask = "--broker-admin with the server's page in Prometheus's format"
	}
	const longestBetweenReports = 10 * time.Second // some servers tell their load only now and then
	answered, mayYetTell := len(r.Reported) > 0, known && r.Rates.WindowNs < int64(longestBetweenReports)
	switch {
	case ask == "", answered && !mayYetTell:
		return look
	case answered:
		ask = "a longer --duration"
	}
	return ask + "; or " + look
}

// NextStepForEpisodes returns what would remove the cause of the worst episode, or show that of those which have none. It returns ""
// if there is no such step, or if the bottleneck has said it.
func NextStepForEpisodes(r *runrecord.Record) string {
	if len(r.Episodes) > 0 {
		worst := slices.MaxFunc(r.Episodes, func(a, b runrecord.Episode) int { return cmp.Compare(a.Weight(), b.Weight()) })
		said := r.Bottleneck != nil && r.Bottleneck.Code == codeOf(worst.Evidence.Sign)
		if try := adviceForSign(r, worst.Evidence.Sign); try != "" && !said {
			return try
		}
	}
	blind := func(e runrecord.Episode) bool {
		return e.Evidence.Sign == "" && slices.Contains(e.Evidence.Unseen, unseenServer)
	}
	if !slices.ContainsFunc(r.Episodes, blind) || !serverWasRunning(r) || r.Bottleneck != nil && !r.Bottleneck.Known() {
		return ""
	}
	return ToSeeServer(r)
}

// investigation returns the command that tries the suspects on the case, or "" unless the bench has started Felix on this machine.
func investigation(r *runrecord.Record) string {
	c := &r.Case.Case
	if c.System != workload.SystemFelix || c.Probe != workload.ProbeNone || serverWasRunning(r) || c.Topology == workload.TopologyCluster {
		return ""
	}
	// The grid has a size and a batch of its own, so ours are named even if they are the defaults.
	args := c.Args()
	if !slices.Contains(args, "--batch") {
		args = slices.Insert(args, 0, "--batch", strconv.Itoa(c.Batch))
	}
	setsSize := func(arg string) bool { return arg == "--payload" || arg == "--payload-mix" || arg == "--payload-file" }
	if !slices.ContainsFunc(args, setsSize) {
		args = slices.Insert(args, 0, "--payload", strconv.Itoa(c.Payload))
	}
	return runrecord.Investigation + " " + phrase.Shell(secret.Args(args)...)
}
