package asking

import (
	"cmp"
	"slices"

	"felix/internal/judge/causes"
	"felix/internal/small/optional"
	"felix/internal/small/thin"
)

// Thinning bounds the steps of a node. It begins to join them after four and a half hours.
var Thinning = thin.Rules[Step]{
	Ns:   func(s *Step) int64 { return s.Length() },
	Join: joinSteps,
	Figures: []func(*Step) float64{
		func(s *Step) float64 { return s.weigh(cmp.Or(s.MainThreadNs, s.CPUNs)) },
		func(s *Step) float64 { return s.weigh(s.CollectorNs) },
		func(s *Step) float64 { return s.weigh(s.DiskNs) },
	},
}

// weigh returns a time as a share of s, enlarged so that a tenth is much.
func (s *Step) weigh(ns *int64) float64 {
	const enlarged = 4
	return enlarged * float64(optional.OrZero(ns)) / float64(max(1, s.Length()))
}

// joinSteps keeps the mean rates of the two steps. A figure is unknown unless half of their time has it.
func joinSteps(first, next Step) Step {
	joined := Step{
		Span: first.Including(next.Span), Joined: first.Joined + next.Joined + 1, FromGauge: first.FromGauge || next.FromGauge,
		ResidentBytes: max(first.ResidentBytes, next.ResidentBytes),
	}
	sum := func(a, b *int64) *int64 {
		var knownNs int64
		if a != nil {
			knownNs += first.Length()
		}
		if b != nil {
			knownNs += next.Length()
		}
		if 2*knownNs < first.Length()+next.Length() {
			return nil
		}
		return whole(float64(optional.OrZero(a)+optional.OrZero(b)) * (float64(joined.Length()) / float64(knownNs)))
	}
	joined.CPUNs, joined.MainThreadNs = sum(first.CPUNs, next.CPUNs), sum(first.MainThreadNs, next.MainThreadNs)
	joined.CollectorNs, joined.DiskNs = sum(first.CollectorNs, next.CollectorNs), sum(first.DiskNs, next.DiskNs)
	for _, s := range []Step{first, next} {
		if s.ResidentBytes > 0 {
			joined.ResidentRangeBytes = max(joined.ResidentRangeBytes, joined.ResidentBytes-s.ResidentBytes+s.ResidentRangeBytes)
		}
	}
	return joined
}

// appendEvent adds e to events, which are in chronological order. If they are too many, the shorter half goes.
func appendEvent(events []causes.Event, e causes.Event) []causes.Event {
	const most = 32768
	if len(events) == most {
		weight := func(e causes.Event) int64 { return cmp.Or(e.Ns, e.Within.Length()) }
		slices.SortFunc(events, func(a, b causes.Event) int { return cmp.Compare(weight(b), weight(a)) })
		events = events[:most/2]
		slices.SortFunc(events, func(a, b causes.Event) int { return cmp.Compare(a.Within.To, b.Within.To) })
	}
	return append(events, e)
}
