package causes

import (
	"cmp"

	"felix/internal/judge/stat"
	"felix/internal/machine/serverstats"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// These rules go by what the server says about itself. That is all there is of a server on another machine, and only the server
// knows what it does for other clients.

// byItsReport marks a figure that is not the kernel's.
const byItsReport = ", by its own report"

// A figure is a time in a sample that the server has reported, or nil.
type figure func(*serverstats.Sample) *int64

func reportedCPUNs(s *serverstats.Sample) *int64 {
	return cmp.Or(serverstats.Known(s.MainThreadNs), serverstats.Known(s.ServerCPUNs))
}
func reportedCollectorNs(s *serverstats.Sample) *int64 { return serverstats.Known(s.CollectorNs) }
func reportedDiskNs(s *serverstats.Sample) *int64      { return serverstats.Known(s.DiskNs) }
func reportedExpiryNs(s *serverstats.Sample) *int64    { return serverstats.Known(s.ExpiryNs) }
func reportedPausedNs(s *serverstats.Sample) *int64    { return serverstats.Known(s.PausedNs) }

// reported holds the signals that the server has given. Of several nodes, each is that of the node which has most.
type reported struct {
	reportedServer          program // without threads, apart from one through which every message must pass
	collector, disk, expiry reading
	pausedNs                float64              // for other programs' subscribers, summed over the connections of the publishers
	othersWork              runrecord.OthersWork // the command of other clients that took longest
	othersWorkNs            float64              // all their commands together
	monitors                int

	// Only for a stall.
	reportedCPU reading
	forkNs      float64
	delayedSync bool
}

// readReported takes the means of the record's nodes. partOf tells how a figure of a node in the stretch compares with its mean.
func (t *Signals) readReported(partOf func(node int, f figure) float64) {
	for i, n := range t.Reported {
		within := func(ns *int64, f figure) float64 { return ratio(optional.OrZero(ns), n.Ns) * partOf(i, f) * t.ns }
		if n.CPUNs != nil || n.MainThreadNs != nil {
			a := &runrecord.ProgramActivity{CPUs: n.CPUs, RunNs: int64(within(cmp.Or(n.CPUNs, n.MainThreadNs), reportedCPUNs))}
			if n.MainThreadNs != nil {
				a.Threads = []runrecord.Thread{{Main: true, RunNs: int64(within(n.MainThreadNs, reportedCPUNs))}}
			}
			if p := t.reportedProgram(a); a.RunNs > 0 && p.cpus >= t.reportedServer.cpus {
				t.reportedServer = p
			}
		}
		t.collector = t.total(max(t.collector.amount, within(n.CollectorNs, reportedCollectorNs)))
		t.disk = t.total(max(t.disk.amount, within(n.DiskNs, reportedDiskNs)))
		t.expiry = t.total(max(t.expiry.amount, within(&n.ExpiryNs, reportedExpiryNs)))
		t.pausedNs = max(t.pausedNs, within(&n.PausedNs, reportedPausedNs))
		t.monitors = max(t.monitors, n.Monitors)
		var all int64
		for _, w := range n.Others {
			all += w.Ns
		}
		if ns := ratio(all, n.Ns) * t.ns; ns > t.othersWorkNs {
			t.othersWorkNs, t.othersWork = ns, n.Others[0]
		}
	}
}

func (t *Signals) reportedProgram(a *runrecord.ProgramActivity) program {
	p := program{ProgramActivity: a, cpus: t.share(a.RunNs), limit: a.CPUs, mark: byItsReport}
	if a.CPUs > 0 {
		p.ofLimit = p.cpus / float64(a.CPUs)
	}
	for _, th := range a.Threads {
		p.thread, p.threadBusy = th, t.share(th.RunNs)
	}
	return p
}

// serverLoad returns the load of the server as the kernel has seen it, or else as the server has reported it.
func (t *Signals) serverLoad() program {
	if t.server.seen() {
		return t.server
	}
	return t.reportedServer
}

// reportedIn adds up a figure of one node over the reports that overlap a span, and their lengths. A report at the edge counts in full.
func (o *Observed) reportedIn(span Span, node int, f figure) (ns, length float64) {
	if node >= len(o.Reports) { // a stored record has none
		return 0, 0
	}
	for rest := o.Reports[node].After(span.From); len(rest) > 0 && rest[0].Start() < span.To; rest = rest[1:] {
		if spent := f(&rest[0]); spent != nil {
			ns, length = ns+float64(*spent), length+float64(rest[0].Ns)
		}
	}
	return ns, length
}

// reportedCounter is a figure of each node, with its median per ns. That includes the stalls, of which every report may have one.
type reportedCounter struct {
	figure       figure
	usual, noise map[int]float64
}

func newReportedCounter(o *Observed, f figure) reportedCounter {
	const fewest = 3
	c := reportedCounter{f, map[int]float64{}, map[int]float64{}}
	for node, series := range o.Reports {
		var all []float64
		for i := range series {
			if spent := f(&series[i]); spent != nil {
				all = append(all, series[i].Share(*spent))
			}
		}
		if len(all) >= fewest {
			c.usual[node] = stat.Median(all)
			c.noise[node] = c.usual[node] - stat.Percentile(all, 25)
		}
	}
	return c
}

// read returns what the node with the largest excess has reported for the time around a stall.
func (c reportedCounter) read(o *Observed, s Span) (largest reading) {
	unlessJoined := func(r *serverstats.Sample) *int64 {
		if r.Thinned { // it does not tell when
			return nil
		}
		return c.figure(r)
	}
	for node, usual := range c.usual {
		ns, length := o.reportedIn(s, node, unlessJoined)
		if excess := ns - usual*length; length > 0 && (!largest.known || excess > largest.excess) {
			largest = reading{known: true, excess: excess, noise: c.noise[node] * length, usual: usual, rate: usual + excess/float64(s.Length())}
		}
	}
	return largest
}

// readPauses notes for how long a node has paused the publishers within a stall. That is a cause however usual it is.
func (t *Signals) readPauses() {
	for node := range t.observed.Reports {
		if node < len(t.Reported) && t.Reported[node].PausedNs == 0 && t.Reported[node].SlowReader == "" { // they were not ours
			continue
		}
		ns, length := t.observed.reportedIn(t.span, node, reportedPausedNs)
		t.pausedNs = max(t.pausedNs, ns/max(1, length)*t.ns)
	}
}

// fits reports whether something that took ns in one piece can have been the stall.
func (t *Signals) fits(ns float64) bool {
	const slack = 20 * ms
	return ns <= float64(2*t.span.Length()+slack)
}

// readEvents notes the events that can have been the stall. The server places them only to the second, so they must also fit into it.
func (t *Signals) readEvents() {
	longestNs := int64(0)
	for _, e := range t.observed.Events {
		if !e.Within.Touches(t.span) || !t.fits(float64(e.Ns)) {
			continue
		}
		switch e.Kind {
		case OthersCommand:
			if e.Ns > longestNs {
				longestNs, t.othersWork = e.Ns, runrecord.OthersWork{Command: e.Command, Calls: 1, Ns: e.Ns}
			}
			if t.Many {
				t.othersWorkNs += float64(e.Ns)
			}
		case Fork:
			t.forkNs = max(t.forkNs, float64(e.Ns))
		case DelayedSync:
			t.delayedSync = true
		}
	}
	t.othersWorkNs = max(t.othersWorkNs, float64(longestNs))
}

// accounts reports whether a time in which the server held every message explains the stretch.
func (t *Signals) accounts(ns float64) bool {
	if t.scope == stall {
		return t.explains(ns) && (t.Standstill || t.Many)
	}
	return t.explains(ns)
}

// standsOut reports whether a reported figure has risen by about the length of a stall, and by far more than it varies.
func (t *Signals) standsOut(r reading) bool {
	const noises = 4
	return t.accounts(r.excess) && r.excess > noises*r.noise
}

const (
	othersWorkAdvice = "the server without that client, or a cheaper command for it"
	collectorAdvice  = "a larger heap, or a collector with shorter pauses"
	expiryAdvice     = "lazyfree-lazy-expire yes for large keys, or fewer keys that expire at once"
)

func othersWork(t *Signals) *evidence {
	if !t.accounts(t.othersWorkNs) {
		return nil
	}
	w := t.othersWork
	return seen(othersWorkAdvice, "their commands take %s of the server's time, above all %s (%s)%s",
		percent(t.othersWorkNs/t.ns), w.Command, phrase.Count(w.Calls, "call"), byItsReport)
}

// othersCommandSleeps is othersWork for a command in which the kernel has seen the server do nothing.
func othersCommandSleeps(t *Signals) bool { return othersWork(t) != nil && t.cpu.known && t.idle() }

func monitored(t *Signals) *evidence {
	if s := t.serverLoad(); t.monitors == 0 || max(s.cpus, s.threadBusy) < goodPart {
		return nil
	}
	return seen("the server without MONITOR", "the server copies every command to %s MONITOR", phrase.Plural(t.monitors, "client that runs", "clients that run"))
}

func forked(t *Signals) bool { return t.accounts(t.forkNs) }

func collecting(t *Signals) *evidence {
	if !t.standsOut(t.collector) {
		return nil
	}
	return seen(collectorAdvice, "it stops the server for %s of the time%s", percent(t.collector.rate), byItsReport)
}

// expiring names the removal of expired keys. That is work, so it is not why a server was seen to wait. Many small keys go in short
// slices, which can add up to a stall of another cause in the same report.
func expiring(t *Signals) *evidence {
	waited := t.seenIdle() || !t.Many && t.cpu.known && t.idle() || !t.slight(t.diskNs)
	if !t.standsOut(t.expiry) || t.scope == stall && (waited || !t.Many && !t.fits(t.expiry.excess)) {
		return nil
	}
	return seen(expiryAdvice, "it removes expired keys for %s of the time%s", percent(t.expiry.rate), byItsReport)
}

// ShortestPause is the least by which a pause for a slow subscriber delays a message. That of nats-server lasts twice as long.
const ShortestPause = ms

// pausedForReader names another program's subscriber for which the server holds our publishers back. The server counts the pauses, and
// their length is an estimate. It is too long where a subscriber only waits for a CPU, and then catches up at once.
func pausedForReader(t *Signals) *evidence {
	share := t.pausedNs / t.ns / float64(max(1, min(t.Case.PubConns, t.Case.Publishers)))
	explains := t.explains(share * t.ns)
	if t.scope != stall && !t.ofRate {
		explains = t.medianNs >= float64(ShortestPause) && t.partOfResult(share) >= most
	}
	if t.pausedNs == 0 || !explains || t.scope != stall && (t.serverLoad().load() >= usedUp || t.machineFull()) {
		return nil
	}
	return seen(slowReaderAdvice("that subscriber"), "the server reports that %s reads too slowly, and pauses our publishers for about %s",
		slowReaderOf(t.Record), t.howLong(share))
}

func slowReaderAdvice(who string) string {
	return "the server without " + who + ", or a subject that it does not read"
}

func slowReaderOf(r *runrecord.Record) string {
	var worst runrecord.ReportedNode
	for _, n := range r.Reported {
		if n.SlowReader != "" && n.PausedNs >= worst.PausedNs {
			worst = n
		}
	}
	return cmp.Or(worst.SlowReader, "another program's subscriber")
}

func reportedDisk(t *Signals) *evidence {
	lateSync := t.delayedSync && t.Standstill && t.benchOnTime() && !t.standsOut(t.reportedCPU)
	if t.server.seen() || t.cpu.known || !lateSync && !t.standsOut(t.disk) {
		return nil
	}
	return seen(t.diskAdvice(), "it waits for %s of the time%s", percent(t.disk.rate), byItsReport)
}

// reportedBurn is burnedCPU for a server that the kernel does not show. A report covers about a second, so that catching up after a
// pause cancels out in it, and a short stall drowns.
func reportedBurn(t *Signals) bool {
	const shortest = 100 * ms
	return !t.cpu.known && t.ExcessNs >= shortest && t.benchOnTime() && t.standsOut(t.reportedCPU)
}

// addReported enters the figure on which the sign of a stall rests, if the server has reported it.
func (t *Signals) addReported(e *runrecord.Evidence) {
	switch e.Sign {
	case runrecord.SignOtherClient:
		e.Command, e.ReportedNs = t.othersWork.Command, t.othersWork.Ns
	case runrecord.SignFork:
		e.ReportedNs = int64(t.forkNs)
	case runrecord.SignExpiry:
		e.ReportedNs = int64(t.expiry.excess)
	case runrecord.SignCollector:
		e.ReportedNs = int64(t.collector.excess)
	case runrecord.SignReportedCPU:
		e.ReportedNs = int64(t.reportedCPU.excess)
	case runrecord.SignReportedDisk:
		e.ReportedNs = int64(max(0, t.disk.excess))
	}
}
