// Package episode finds the stretches of a run that make its tail, and asks package causes why each
// happened. It only computes: all its times are ns since the first measured publish.
package episode

import (
	"fmt"
	"math"
	"time"

	"felix/internal/judge/causes"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
)

const ms = int64(time.Millisecond)

// Run is what is known of a run.
type Run struct {
	Observed
	Record *runrecord.Record // as far as it is filled in
	Case   *workload.Case
	Merged *measure.Merged

	StartNs   int64 // the end of the warm-up, from which --stall and --backlog count
	LoadEndNs int64 // when the first publisher was done
	P99Ns     int64 // of the latencies of Merged; 0 if it is unknown or no result
	Untimed   bool  // the clocks of publishers and subscribers differ too much for latencies
	Turns     bool  // the publishers rest while other trials run
	Lossy     bool  // some messages have no latency, because they never arrived

	Questions []Span // of the bench to the server, as far as they took it long enough to make an episode

	Work   [][]Spells      // by subscriber and member
	Wanted func(Span) bool // chooses the episodes that count; nil for all

	Backlog *runrecord.Backlog
	Fault   *runrecord.Fault
	Cuts    []Span // in which clients were cut off, although nobody had planned that
}

// These are what package causes takes.
type (
	Observed = causes.Observed
	Process  = causes.Process
	Delay    = causes.Delay
	Span     = causes.Span
)

// interval returns the time of Merged.Intervals[i].
func (r *Run) interval(i int) Span {
	end := r.Merged.Intervals[i].AtNs
	return Span{From: end - r.Merged.IntervalNs(), To: end}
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
		paused := Span{From: r.StartNs + *b.PausedAtNs, To: forever}
		if b.CatchUpNs != nil {
			paused.To = r.StartNs + optional.OrZero(b.ResumedAtNs) + *b.CatchUpNs
		}
		holds = append(holds, hold{paused, "--backlog"})
	}
	return holds
}

// HeldBack reports whether --stall or --slow holds the subscriber with the given id back, or a member of that group. A time for each
// message does so only if the load is too much for it.
func HeldBack(c *workload.Case, id string) bool { return len(overloadHolds(c, id, 0)) > 0 }

func overloadHolds(c *workload.Case, id string, startNs int64) (holds []hold) {
	if len(c.Stall)+len(c.Slow) == 0 {
		return nil
	}
	var stream, group int
	if _, err := fmt.Sscanf(id, "%d.%d", &stream, &group); err != nil {
		return nil // a publisher without subscribers
	}
	swamped := c.Swamps(stream, group)
	for member := group * c.Members(); member < (group+1)*c.Members(); member++ {
		for _, s := range c.Stall {
			if s.Which.Has(stream, member) {
				holds = append(holds, hold{Span{From: startNs + int64(s.At), To: startNs + int64(s.At+s.For)}, "--stall"})
			}
		}
		if swamped || c.Slow.Of(stream, member) > 0 {
			holds = append(holds, hold{Span{From: -forever, To: forever}, "--slow"})
		}
	}
	return holds
}

// flagAt returns the flag of the first hold that touches s, or "".
func flagAt(holds []hold, s Span) string {
	for _, h := range holds {
		if h.Touches(s) {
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
	s = Span{From: f.AtNs, To: optional.Or(f.EndedAtNs, forever)}
	if stop := f.DeliveryStop; stop != nil && s.Touches(Span{From: stop.AtNs, To: stop.AtNs + stop.Ns}) {
		s.To = max(s.To, stop.AtNs+stop.Ns)
	}
	return s, true
}
