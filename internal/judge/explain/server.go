package explain

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"felix/internal/judge/pairing"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Two sides can run the same clients against different servers, as matrix ab does with --repo and with --bench head.
// The clients then behave differently too: against a slower server they wait, wake up and flush more often. But that
// follows from the server, so the explanation looks for the cause outside the clients.

// ServerProcess is the name of the server in a record.
const ServerProcess = "broker"

// onlyServersDiffer reports whether both sides run the same clients, with the same work and settings, against servers
// that are programs of their own.
func (t *Trials) onlyServersDiffer() bool {
	baseTrials, headTrials := slices.Concat(t.Base, t.baseAlone, t.BaseInvalid), slices.Concat(t.Head, t.HeadInvalid)
	if len(baseTrials) == 0 || len(headTrials) == 0 {
		return false
	}
	base, head := baseTrials[0], headTrials[0]
	if !pairing.HasSeparateServer(base) || !pairing.HasSeparateServer(head) || !sameClients(base, head) {
		return false
	}
	// Slow and fast trials of one side have the same server too, so the clients can be what makes some trials slow.
	// But a session that judges the commits of another repository asks only about their server.
	oneSide := sameSession(base, head) && optional.OrZero(base.Arm) == optional.OrZero(head.Arm)
	otherRepository := head.BenchBuild != nil && head.Case.System != workload.SystemFelix
	return !oneSide || otherRepository
}

// sameClients reports whether the clients of two trials are known to have the same code, work and settings.
func sameClients(a, b *runrecord.Record) bool {
	return sameClientCode(a, b) && maps.Equal(a.Env, b.Env) && maps.EqualFunc(clientFacts(a), clientFacts(b), maps.Equal)
}

func sameClientCode(a, b *runrecord.Record) bool {
	if a.BenchBuild != nil && b.BenchBuild != nil && sameSession(a, b) {
		return true // such a session has one latencydemo for all arms
	}
	x, y := clientBuild(a), clientBuild(b)
	return knownAndEqual(x.BinarySHA256, y.BinarySHA256) || knownAndEqual(x.CodeSHA256, y.CodeSHA256)
}

func sameSession(a, b *runrecord.Record) bool { return knownAndEqual(a.SessionID, b.SessionID) }

func knownAndEqual(a, b *string) bool { return a != nil && b != nil && *a == *b }

func clientBuild(r *runrecord.Record) *runrecord.Build {
	return cmp.Or(r.BenchBuild, &r.Build)
}

// clientFacts returns the workload and the settings that decide what the clients do.
func clientFacts(r *runrecord.Record) facts {
	f := caseFacts(r)
	f.addSettings("client", r.Config.Client)
	f.addSettings("transport", r.Config.Transport)
	for _, name := range []string{"tls", "qos", workload.TransportSetting} { // the other settings of a system are those of its server
		f.set(settingFact, "system."+name, r.Config.System[name].Value)
	}
	for _, word := range r.Command {
		if strings.HasPrefix(word, "--canary") { // slows the publishers on purpose
			f.set(settingFact, word, true)
		}
	}
	return f
}

// serverCounters returns counters without the resources that the processes of the clients used. The server's CPU time
// comes first, and is per delivery in every case, because a server does most of its work per message.
func (t *Trials) serverCounters(counters []Change) []Change {
	counters = slices.DeleteFunc(counters, func(x Change) bool {
		isClientProcess := slices.Contains([]string{"clients", "publisher", "subscriber", "runner"}, x.At)
		return isClientProcess || x.IsServerCPU()
	})
	s := t.values(serverMicrosPerDelivery)
	if s.n() == 0 {
		return counters
	}
	q := quantity{name: cpuTime, at: ServerProcess, unit: "us a delivery", kind: Work, slower: ifHigher}
	return slices.Insert(counters, 0, changeOf(q, s))
}

// serverMicrosPerDelivery returns the CPU time of the server, or NaN if it is unknown.
func serverMicrosPerDelivery(r *runrecord.Record) float64 {
	p := r.Server()
	return (optional.OrNaN(p.UserNs) + optional.OrNaN(p.SystemNs)) / 1e3 / float64(r.Completed())
}

// IsServerCPU reports whether the quantity is the CPU time of the server.
func (c *Change) IsServerCPU() bool { return c.Name == cpuTime && c.At == ServerProcess }

// clientPlaces holds how the names of the stages, queues, loops and connections that the clients run begin.
var clientPlaces = []string{
	"client ", "publish delay", "hand-over", toBroker,
	"publish writer", "ack reader", "event reader", "socket read (publisher", "socket read (subscriber",
}

func (c *Change) isInClients() bool {
	return slices.ContainsFunc(clientPlaces, func(place string) bool { return strings.HasPrefix(c.At, place) })
}

// serverCandidates is like Case.candidates, for sides that differ only in their servers. The server's CPU time can
// account for a latency too, because the server of another project reports no stages.
func (c *Case) serverCandidates(stages, counters []Change) []Change {
	return slices.DeleteFunc(slices.Concat(stages, counters), func(x Change) bool {
		qualifies := c.Throughput || x.Name == stageTime || x.IsServerCPU()
		return !qualifies || x.isInClients()
	})
}

// putServerFirst sets c.ServerCPU. It makes the server's CPU time the first of c.Where if it changed in the direction
// of the effect, even if it changed less than the effect did: a server also keeps its clients waiting.
func (c *Case) putServerFirst(effect *Effect, counters []Change) {
	if len(counters) == 0 || !counters[0].IsServerCPU() {
		return
	}
	cpu := counters[0] // it stays untested if nothing in the case was significant
	if tested := c.find(cpuTime, ServerProcess); tested != nil {
		cpu = *tested
	}
	c.ServerCPU = &cpu
	if !cpu.Significant {
		return
	}
	isCPU := func(x Change) bool { return x.IsServerCPU() }
	c.Where, c.Moved = slices.DeleteFunc(c.Where, isCPU), slices.DeleteFunc(c.Moved, isCPU)
	if effect.Established && cpu.LooksWorse() != effect.LooksWorse() {
		c.Moved = slices.Insert(c.Moved, 0, cpu)
	} else {
		c.Where = slices.Insert(c.Where, 0, cpu)
	}
}

func serverProfiles(all []Profile) []Profile {
	return slices.DeleteFunc(slices.Clone(all), func(p Profile) bool { return p.Process != ServerProcess })
}

// serverUnprofiled returns the warning of a trial that could not name the functions of its server, or "".
func (t *Trials) serverUnprofiled() string {
	lastPair := t.Profiled[max(0, len(t.Profiled)-2):] // what an earlier attempt lacked may have been installed since
	for _, r := range slices.Concat(lastPair, t.Head, t.Base) {
		if f := r.AllFindings().First(finding.CodeServerUnprofiled); f.Found() {
			return f.Text
		}
	}
	return ""
}
