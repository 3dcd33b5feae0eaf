package causes

import (
	"felix/internal/judge/stat"
	"felix/internal/machine/serverstats"
	"felix/internal/record/runrecord"
)

// Event is something that held up a node, by its own account.
type Event struct {
	Within  Span  // it began and ended in this time, by our clock
	Ns      int64 // its length; 0 if the server does not tell
	Kind    EventKind
	Command string // for OthersCommand: its name, without any key or argument
}

// EventKind is what has happened in an Event.
type EventKind uint8

const (
	OthersCommand EventKind = iota // a slow command that our clients do not send
	Fork                           // it copied its process, to save a snapshot
	DelayedSync                    // it waited for an earlier sync to end
)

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
func (t *scene) readPauses() {
	for node := range t.observed.Reports {
		if node < len(t.Reported) && t.Reported[node].PausedNs == 0 && t.Reported[node].SlowReader == "" { // they were not ours
			continue
		}
		ns, length := t.observed.reportedIn(t.Span, node, reportedPausedNs)
		t.pausedNs = max(t.pausedNs, ns/max(1, length)*t.ns)
	}
}

// fits reports whether something that took ns in one piece can have been the stall.
func (t *scene) fits(ns float64) bool {
	const slack = 20 * ms
	return ns <= float64(2*t.Span.Length()+slack)
}

// readEvents notes the events that can have been the stall. The server places them only to the second, so they must also fit into it.
func (t *scene) readEvents() {
	longestNs := int64(0)
	for _, e := range t.observed.Events {
		if !e.Within.Touches(t.Span) || !t.fits(float64(e.Ns)) {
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

// addReported enters the figure on which the sign of a stall rests, if the server has reported it.
func (t *scene) addReported(e *runrecord.Evidence) {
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
