package pairing

import (
	"fmt"
	"math"

	"felix/internal/judge/compare"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

// A server gains from the other side's slices if a buffer or a disk drains meanwhile, and that needs no CPU. So each trial also
// runs one long slice, in which nothing can be put off. One such rate is as noisy as a trial alone, so the evidence is that of
// all pairs of a case. A path that waits for its buffer also uses less CPU time per second, which a slower machine does not
// cause. That is the quieter evidence.

const (
	// sliceTolerance is by how much slices may shift the ratio of two sides before that counts against them.
	sliceTolerance = 0.05
	// maxSliceShift is the shift that the proof must exclude. It is also how much one side may gain, since its long slice
	// follows a short warm-up. A smaller one could not be excluded in 12 pairs whose long slices differ by 10 %.
	maxSliceShift = 0.15
)

// SliceEvidence holds what two sides have gained from their slices in each pair, as the log of the rate in short slices over
// that in the long one.
type SliceEvidence struct {
	base, head, shifts []float64
	busyShifts         []float64 // like shifts, but of the CPU time per second; of the pairs in which that is known
	suspects           int
}

// Add adds a pair, if both trials are valid and have a long slice.
func (e *SliceEvidence) Add(base, head *runrecord.Record) {
	if !HasLongSlice(base) || !HasLongSlice(head) {
		return
	}
	b, h := -math.Log(base.Slices.LongRateShare), -math.Log(head.Slices.LongRateShare)
	e.base, e.head, e.shifts = append(e.base, b), append(e.head, h), append(e.shifts, h-b)
	suspect := looksUnfair(b, h)
	if base.Slices.LongBusyShare > 0 && head.Slices.LongBusyShare > 0 {
		b, h = -math.Log(base.Slices.LongBusyShare), -math.Log(head.Slices.LongBusyShare)
		e.busyShifts, suspect = append(e.busyShifts, h-b), suspect && looksUnfair(b, h)
	}
	if suspect {
		e.suspects++
	}
}

func looksUnfair(baseGain, headGain float64) bool {
	return max(math.Abs(headGain-baseGain), baseGain, headGain) > math.Log1p(maxSliceShift)
}

func HasLongSlice(r *runrecord.Record) bool {
	return IsValid(r) && r.Slices != nil && r.Slices.LongRateShare > 0
}

// Unfair says how the slices are significantly unfair to the sides with the given names, or returns "".
func (e *SliceEvidence) Unfair(base, head string) string {
	above := func(logs []float64, limit float64) bool {
		return compare.OfDifferences(logs, math.Log1p(limit)).Greater <= compare.RiskOfUnfairSlices
	}
	name, gains := head, e.head
	switch {
	case len(e.shifts) == 0:
		return ""
	case above(e.head, maxSliceShift), above(e.shifts, sliceTolerance):
	case above(e.base, maxSliceShift), compare.OfDifferences(e.shifts, -math.Log1p(sliceTolerance)).Less <= compare.RiskOfUnfairSlices:
		name, gains = base, e.base
	default:
		return ""
	}
	other := stat.Median(e.base) + stat.Median(e.head) - stat.Median(gains)
	return fmt.Sprintf("short slices change the rate of %s by %+.0f %%, the other by %+.0f %% (n=%d)",
		name, 100*math.Expm1(stat.Median(gains)), 100*math.Expm1(other), len(gains))
}

// Suspect reports whether at least half of the pairs look unfair, which includes the case that there are none.
func (e *SliceEvidence) Suspect() bool { return 2*e.suspects >= len(e.shifts) }

// proven reports whether two one-sided tests exclude a shift of maxSliceShift in the rates, or in the CPU time per second. The
// second misses a server that spins while it waits, so the rates must at least agree with it.
func (e *SliceEvidence) proven() bool {
	limit := math.Log1p(maxSliceShift)
	excludes := func(shifts []float64) bool {
		return max(compare.OfDifferences(shifts, limit).Less, compare.OfDifferences(shifts, -limit).Greater) <= compare.Alpha
	}
	return excludes(e.shifts) || len(e.busyShifts) > 0 && excludes(e.busyShifts) && math.Abs(stat.Median(e.shifts)) < limit
}

// WithFairRates returns valid, which are some of all pairs of a case, for a claim, which has only one figure. Unless their short
// slices have proved fair, the pairs get the rates of their long ones. Records without a long slice keep their rates.
func WithFairRates(all []Pair, valid []*Pair) (fair []*Pair) {
	var evidence SliceEvidence
	givenUp := false
	for _, p := range valid {
		givenUp = givenUp || len(evidence.shifts) > 0 && p.Head.Slices == nil
		evidence.Add(p.Base, p.Head)
	}
	sliced := len(evidence.shifts)
	if sliced > 0 && all[0].Discarded {
		evidence.Add(all[0].Base, all[0].Head)
	}
	if sliced == 0 || evidence.Unfair(Base, Head) == "" && !givenUp && evidence.proven() {
		return valid
	}
	for _, p := range valid {
		if HasLongSlice(p.Base) && HasLongSlice(p.Head) {
			p = new(*p)
			p.Base, p.Head = runrecord.AtLongSliceRate(p.Base), runrecord.AtLongSliceRate(p.Head)
		}
		fair = append(fair, p)
	}
	return fair
}

// SustainedByBusyTime returns the sample of a sustained rate as the CPU time per second tells it: the rate in short slices, times
// how busy the path stays without rests. It returns nil for another metric, or if a pair in slices lacks that figure.
func SustainedByBusyTime(valid []*Pair, m runrecord.Metric) *compare.Sample {
	if m.Plain() == m {
		return nil
	}
	values := Read(valid, func(r *runrecord.Record) float64 {
		if HasLongSlice(r) {
			return m.Plain().Value(r) * r.Slices.LongBusyShare
		}
		return m.Value(r)
	})
	if values.Inverted = true; values.Lost > 0 {
		return nil
	}
	return new(values.Sample(compare.Pairs))
}

// TwoSpeeds finds a server that settles at one of two speeds in each start, which keeps its case open for many pairs. It returns
// how many pairs show that, or 0, and the ratio of the speeds in the rate m.
//
// The trials of a pair in slices see the same machine. So the sign is that they either agree or are far apart, in both directions,
// and that the server needs more CPU time for a message in the slower one.
func TwoSpeeds(valid []*Pair, m runrecord.Metric) (apart int, ratio float64) {
	const fewest = 3 // pairs that are far apart
	near, far := math.Log(1.1), math.Log(1.25)
	cost := runrecord.ServerCPUPerMessage
	var gaps []float64
	between, headFaster := 0, 0
	for _, p := range valid {
		if p.Head.Slices == nil {
			return 0, 0
		}
		gain, saving := math.Log(m.Value(p.Head)/m.Value(p.Base)), math.Log(cost.Value(p.Base)/cost.Value(p.Head))
		switch {
		case math.Abs(gain) > far && saving/gain > 0.5:
			if gaps = append(gaps, math.Abs(gain)); gain > 0 {
				headFaster++
			}
		case math.Abs(gain) > near:
			between++
		}
	}
	if len(gaps) < max(fewest, 2*between) || headFaster == 0 || headFaster == len(gaps) {
		return 0, 0
	}
	return len(gaps), math.Exp(stat.Median(gaps))
}
