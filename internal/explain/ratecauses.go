package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/optional"
)

// causesOfRate selects the changes that can explain the effect, which is a change of a message rate
// or of its cost. It returns the most likely cause first, and overwrites significant.
func causesOfRate(effect *Effect, significant []Change) []Change {
	idle := comesFromIdling(effect, significant)
	causes := slices.DeleteFunc(significant, func(c Change) bool {
		// Allocations cost CPU time, so they cannot make processors idle. If processors are idle,
		// extra allocations are a side effect of full queues.
		sideEffect := idle && c.quantity.topicOrName() == allocations
		return sideEffect || !c.explains(effect)
	})
	slices.SortStableFunc(causes, byCausalOrder)
	return causes
}

// comesFromIdling reports whether a rate changed mostly because the processors' idle time changed.
//
// A rate equals the number of busy processors divided by the CPU time per byte, so the log ratios
// of these two factors add up to the log ratio of the rate. For example, if the rate halves and
// 0.6 times as many processors are busy, idling accounts for log 0.6 / log 0.5 = 74 % of the effect.
func comesFromIdling(effect *Effect, significant []Change) bool {
	if !effect.significant() || !effect.Metric.HigherIsBetter() {
		return false
	}
	i := slices.IndexFunc(significant, func(c Change) bool { return c.quantity.name == busyCPUs })
	if i < 0 {
		return false
	}
	busyLogRatio := math.Log(float64(significant[i].Ratio))
	rateLogRatio := math.Log(float64(effect.Ratio))
	return busyLogRatio/rateLogRatio > 0.5
}

// explains reports whether the change can be a cause of the effect.
func (c *Change) explains(effect *Effect) bool {
	if c.quantity.slower == onlySymptom {
		return false
	}
	if !effect.significant() {
		return true // there is no effect to contradict
	}
	if c.worse() != effect.worse() {
		return false
	}
	if !optional.Finite(float64(c.Ratio)) || !optional.Finite(float64(effect.Ratio)) {
		return true // the sizes cannot be compared
	}
	// The change must be at least as large as the effect: twice as many packets can make a system
	// at most twice as slow.
	smallestEffect := min(sizeOfRatio(effect.RatioLow), sizeOfRatio(effect.RatioHigh))
	return sizeOfRatio(c.Ratio) >= smallestEffect
}

// sizeOfRatio measures how far a ratio is from 1, so that doubling and halving have the same size.
func sizeOfRatio(ratio Number) float64 { return math.Abs(math.Log(float64(ratio))) }

// byCausalOrder orders changes from cause to effect.
func byCausalOrder(a, b Change) int {
	if order := cmp.Compare(a.causalRank(), b.causalRank()); order != 0 {
		return order
	}
	// A full queue blocks everything upstream, so the wait furthest along the path is closest to
	// the cause.
	if order := cmp.Compare(b.pathIndex(), a.pathIndex()); order != 0 {
		return order
	}
	// Small writes stay small downstream, so the first writer on the path is the cause. Writers are
	// already in path order.
	if a.quantity.kind == Writing {
		return 0
	}
	return bySignalToNoise(a, b)
}

// causalRank returns the position of the change in the order from cause to effect.
func (c *Change) causalRank() Kind {
	if c.quantity.name == congestions {
		return Packing // its kind is Loss, but it results from packet loss and packing
	}
	return c.quantity.kind
}

// pathIndex returns the position of the change in waitingPlaces, or -1 if the change is not a wait
// on the message path.
func (c *Change) pathIndex() int {
	return slices.IndexFunc(waitingPlaces, func(p waitingPlace) bool {
		return p.quantity == c.quantity.name && p.at == c.quantity.at
	})
}
