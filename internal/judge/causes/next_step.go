package causes

import (
	"slices"
	"time"

	"felix/internal/record/runrecord"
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
	if r.Host.HidesThreads() {
		if !serverWasRunning(r) {
			return "the same run on Linux, which shows the server's threads"
		}
		look = "a run beside the server on Linux, which shows its threads"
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

// NextStepForEpisodes returns what would show the cause of the episodes that have none, or "". The bottleneck may have said it.
func NextStepForEpisodes(r *runrecord.Record) string {
	blind := func(e runrecord.Episode) bool {
		return e.Evidence.Sign == "" && slices.Contains(e.Evidence.Unseen, unseenServer)
	}
	if !slices.ContainsFunc(r.Episodes, blind) || !serverWasRunning(r) || r.Bottleneck != nil && !r.Bottleneck.Known() {
		return ""
	}
	return ToSeeServer(r)
}
