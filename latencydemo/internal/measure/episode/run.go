// Package episode finds the stretches of a run that make its tail, and tells their causes from what server, bench and machine did
// meanwhile. It also finds the figures of a long run that drift. It only computes: all its times are ns since the first measured publish.
package episode

import (
	"fmt"
	"math"
	"time"

	"felix/internal/machine/pause"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
)

const ms = int64(time.Millisecond)

// Run is what is known of a run.
type Run struct {
	Case   *workload.Case
	Merged *measure.Merged

	StartNs   int64 // the end of the warm-up, from which --stall and --backlog count
	LoadEndNs int64 // when the first publisher was done
	P99Ns     int64 // of the latencies of Merged; 0 if it is unknown or no result
	Untimed   bool  // the clocks of publishers and subscribers differ too much for latencies
	Turns     bool  // the publishers rest while other trials run
	Lossy     bool  // some messages have no latency, because they never arrived
	Stores    bool  // the server keeps what it is sent
	Path      bool  // the messages pass a bridge or a service, which may wait while every server is well
	Middle    bool  // the messages also pass a program that is not among the server's processes

	Backlog *runrecord.Backlog
	Fault   *runrecord.Fault

	Samples      []store.Sample
	Clients      []Process // that pass the messages on; nil unless all of them have reported
	ServerPauses []Span    // in which the server did not run, by its own report
}

// Process is a process of the bench.
type Process struct {
	Name       string
	Delays     []Delay // in chronological order
	UnlistedNs int64   // the longest delay that Delays lacks
	WaitsCount bool    // see runrecord.ProcessDelays
}

// Delay is a time in which a Process was late.
type Delay struct {
	Span
	Cause pause.Cause
}

// Span is a stretch of time.
type Span struct{ From, To int64 }

func (s Span) length() int64         { return s.To - s.From }
func (s Span) overlap(o Span) int64  { return max(0, min(s.To, o.To)-max(s.From, o.From)) }
func (s Span) touches(o Span) bool   { return s.From <= o.To && o.From <= s.To }
func (s Span) contains(o Span) bool  { return s.From <= o.From && o.To <= s.To }
func (s Span) widened(by int64) Span { return Span{s.From - by, s.To + by} }
func (s Span) including(o Span) Span { return Span{min(s.From, o.From), max(s.To, o.To)} }

// interval returns the time of Merged.Intervals[i].
func (r *Run) interval(i int) Span {
	end := r.Merged.Intervals[i].AtNs
	return Span{end - r.Merged.IntervalNs(), end}
}

// forever is later than any run ends, and leaves room for arithmetic.
const forever = math.MaxInt64 / 4

// hold is a time in which the case keeps a subscriber from reading.
type hold struct {
	Span
	flag string
}

// holdsOf returns the holds of a subscriber, or of any member of a group.
func (r *Run) holdsOf(id string) []hold {
	holds := overloadHolds(r.Case, id, r.StartNs)
	if b := r.Backlog; b != nil && b.PausedAtNs != nil {
		paused := Span{r.StartNs + *b.PausedAtNs, forever}
		if b.CatchUpNs != nil {
			paused.To = r.StartNs + optional.OrZero(b.ResumedAtNs) + *b.CatchUpNs
		}
		holds = append(holds, hold{paused, "--backlog"})
	}
	return holds
}

// HeldBack reports whether --stall or --slow names the subscriber with the given id, or a member of that group.
func HeldBack(c *workload.Case, id string) bool { return len(overloadHolds(c, id, 0)) > 0 }

func overloadHolds(c *workload.Case, id string, startNs int64) (holds []hold) {
	if len(c.Stall)+len(c.Slow) == 0 {
		return nil
	}
	var stream, group int
	if _, err := fmt.Sscanf(id, "%d.%d", &stream, &group); err != nil {
		return nil // a publisher without subscribers
	}
	for member := group * c.Members(); member < (group+1)*c.Members(); member++ {
		for _, s := range c.Stall {
			if s.Which.Has(stream, member) {
				holds = append(holds, hold{Span{startNs + int64(s.At), startNs + int64(s.At+s.For)}, "--stall"})
			}
		}
		if c.Slow.Of(stream, member) > 0 {
			holds = append(holds, hold{Span{-forever, forever}, "--slow"})
		}
	}
	return holds
}

// flagAt returns the flag of the first hold that touches s, or "".
func flagAt(holds []hold, s Span) string {
	for _, h := range holds {
		if h.touches(s) {
			return h.flag
		}
	}
	return ""
}

// faultSpan returns the time of the planned fault, until the messages flowed again.
func (r *Run) faultSpan() (s Span, ok bool) {
	f := r.Fault
	if f == nil {
		return s, false
	}
	s = Span{f.AtNs, optional.Or(f.EndedAtNs, forever)}
	if stop := f.DeliveryStop; stop != nil && s.touches(Span{stop.AtNs, stop.AtNs + stop.Ns}) {
		s.To = max(s.To, stop.AtNs+stop.Ns)
	}
	return s, true
}
