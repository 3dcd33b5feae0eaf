package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// This file says when pairs have shown that one side is no worse than the other. Gates, rankings and bisections share it.

// Closeness is what pairs have shown of a metric that is not proven to be beyond its fail margin.
type Closeness struct {
	Margin    Margin
	P         Number  // of "within the pass margin"
	Change    float64 // the estimate, as a logarithm in which more is worse
	N         int
	Exhausted bool // there can be no more pairs
}

// Passes reports whether the metric is shown to be within its pass margin, and may stop. One whose estimate is beyond the fail
// margin goes on to its last pair, or a regression between the margins would pass before it can fail.
func (s *Spec) Passes(c Closeness) bool {
	bound := c.Margin.Fail
	if c.Exhausted {
		bound = max(bound, c.Margin.Pass)
	}
	return s.provesPass(c.P, c.N, c.Exhausted) && c.Change < math.Log1p(bound)
}

// provesPass reports whether p, of a test for a pass on n values, is significant. While there can be more, a pass also needs
// those that give it an interval.
func (s *Spec) provesPass(p Number, n int, exhausted bool) bool {
	return float64(p) <= s.Alpha && (n >= stat.FewestPairs || exhausted)
}

// pairsPerSlowTrial is the number of pairs among which one slow trial of head, beyond those of base, may be the machine's doing.
const pairsPerSlowTrial = 20

// SlowTrials counts the slow trials of two sides. Trials that share a server process count as one, which is slow if any of them is.
//
// A trial is slow if the fastest tenth of the same side's trials is more than 1.5 times as fast.
// For example, if the fastest tenth reaches 900 MB/s, trials below 600 MB/s are slow.
type SlowTrials struct {
	N     int    `json:"n"` // trials of each side
	Base  int    `json:"base"`
	Head  int    `json:"head"`
	Limit Number `json:"limit"` // the value beyond which a trial of head is slow; see stat.SlowLimits
}

// CountSlow counts the slow trials among values of m.
func CountSlow(values *pairing.Values, m runrecord.Metric) SlowTrials {
	worst := slices.Max[[]float64]
	if m.HigherIsBetter() {
		worst = slices.Min[[]float64]
	}
	base, head := values.Sides(worst)
	base, head = speeds(m, base), speeds(m, head)
	baseLimit, headLimit := stat.SlowLimits(base, head)
	slow := SlowTrials{N: values.N(), Limit: Number(m.Speed(headLimit))} // Speed is its own inverse
	for i := range base {
		ofBase, ofHead := base[i]/baseLimit, head[i]/headLimit
		if isSlow(ofBase, ofHead) {
			slow.Base++
		}
		if isSlow(ofHead, ofBase) {
			slow.Head++
		}
	}
	return slow
}

// speeds converts values of m so that higher is always better: latencies and costs become their reciprocals.
func speeds(m runrecord.Metric, values []float64) []float64 {
	out := make([]float64, len(values))
	for i, v := range values {
		out[i] = m.Speed(v)
	}
	return out
}

// isSlow takes the speeds of a trial and of its partner, each divided by its limit. A machine that slows both can leave them on
// either side of the limit, so a trial that is hardly faster than a slow partner is slow too.
func isSlow(own, partner float64) bool {
	const hardly = 1.1
	return own < 1 || partner < 1 && own < hardly*partner
}

// Excess returns how many more slow trials head has than base, or 0.
func (s SlowTrials) Excess() int { return max(0, s.Head-s.Base) }

func (s SlowTrials) pairsToPass() int { return pairsPerSlowTrial * s.Excess() }

// HoldOpen reports whether the pairs are too few to put the excess down to chance.
func (s SlowTrials) HoldOpen() bool { return s.N < s.pairsToPass() }

// CanMiss says which slow modes so many starts fail to meet more than once in twenty times.
func CanMiss(starts int) string {
	share := 1 - math.Pow(1-stat.Confidence, 1/float64(starts))
	return fmt.Sprintf("%s can miss a slow mode that comes in less than %.0f %% of starts", phrase.Count(starts, "start"), 100*share)
}
