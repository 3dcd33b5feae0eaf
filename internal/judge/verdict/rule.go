package verdict

import (
	"fmt"
	"math"

	"felix/internal/judge/stat"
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

// CanMiss says which slow modes so many starts fail to meet more than once in twenty times.
func CanMiss(starts int) string {
	share := 1 - math.Pow(1-stat.Confidence, 1/float64(starts))
	return fmt.Sprintf("%s can miss a slow mode that comes in less than %.0f %% of starts", phrase.Count(starts, "start"), 100*share)
}
