package pairing

import (
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

// pairsPerSlowTrial is the number of pairs among which one slow trial of head, beyond those of base, may be the machine's doing.
const pairsPerSlowTrial = 20

// SlowTrials counts the slow trials of two sides. Trials that share a server process count as one, which is slow if any of them is.
//
// A trial is slow if the fastest tenth of the same side's trials is more than 1.5 times as fast.
// For example, if the fastest tenth reaches 900 MB/s, trials below 600 MB/s are slow.
type SlowTrials struct {
	N     int             `json:"n"` // trials of each side
	Base  int             `json:"base"`
	Head  int             `json:"head"`
	Limit contrast.Number `json:"limit"` // the value beyond which a trial of head is slow; see stat.SlowLimits

	metric               runrecord.Metric
	baseLimit, headLimit float64 // as speeds
}

// CountSlow counts the slow trials among values of m.
func CountSlow(values *Values, m runrecord.Metric) SlowTrials {
	speeds := func(figures []float64) (all []float64) {
		for _, figure := range figures {
			all = append(all, m.Speed(figure))
		}
		return values.blocks.Reduce(all, slices.Min)
	}
	base, head := speeds(values.base), speeds(values.head)
	s := SlowTrials{N: values.N(), metric: m}
	s.baseLimit, s.headLimit = stat.SlowLimits(base, head)
	s.Limit = contrast.Number(m.Speed(s.headLimit)) // Speed is its own inverse
	for i := range base {
		ofBase, ofHead := s.In(m.Speed(base[i]), m.Speed(head[i]))
		if ofBase {
			s.Base++
		}
		if ofHead {
			s.Head++
		}
	}
	return s
}

// In says which trials of a pair with these figures are slow. A machine that slows both can leave them on either side of the limit,
// so a trial that is hardly faster than a slow partner is slow too.
func (s SlowTrials) In(base, head float64) (ofBase, ofHead bool) {
	const hardly = 1.1
	base, head = s.metric.Speed(base)/s.baseLimit, s.metric.Speed(head)/s.headLimit
	return base < 1 || head < 1 && base < hardly*head, head < 1 || base < 1 && head < hardly*base
}

// Excess returns how many more slow trials head has than base, or 0.
func (s SlowTrials) Excess() int { return max(0, s.Head-s.Base) }

// PairsToPass returns the number of pairs among which the excess may be chance.
func (s SlowTrials) PairsToPass() int { return pairsPerSlowTrial * s.Excess() }

// HoldOpen reports whether the pairs are too few to put the excess down to chance.
func (s SlowTrials) HoldOpen() bool { return s.N < s.PairsToPass() }
