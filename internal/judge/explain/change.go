package explain

import (
	"math"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/estimate"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/small/optional"
)

// Movement says whether a quantity differs between the two sides of a benchmark comparison, base and head.
type Movement string

const (
	Moved   Movement = "moved"   // the difference is statistically significant
	Same    Movement = "same"    // the difference is significantly below 5 %, or too small to matter
	Unclear Movement = "unclear" // there are too few trials to say
)

// Number is a float64 that may be unknown. Unknown values are NaN, and null in JSON.
type Number = verdict.Number

// Change compares one measured quantity, such as the CPU time of the broker, between base and head.
type Change struct {
	Name string `json:"name"`
	At   string `json:"at"` // the process, stage or connection measured; "" for an overall result
	Unit string `json:"unit"`
	N    int    `json:"n"`    // number of pairs of trials, or the size of the smaller side if unpaired
	Base Number `json:"base"` // median of base
	Head Number `json:"head"` // median of head

	// Delta is the Hodges-Lehmann estimate of head - base, with its 95 % confidence interval.
	Delta     Number `json:"delta"`
	DeltaLow  Number `json:"delta_low"`
	DeltaHigh Number `json:"delta_high"`

	// Ratio estimates head / base, with its interval. All three are NaN unless every value is positive.
	Ratio     Number `json:"ratio"`
	RatioLow  Number `json:"ratio_low"`
	RatioHigh Number `json:"ratio_high"`

	// P is the two-sided p-value of any difference, corrected for all quantities tested together.
	P       Number   `json:"p"`
	Finding Movement `json:"finding"`

	quantity   quantity
	percentile string // of a stage: "p50" or "p99"
	paired     bool
	apart      bool    // the sides are sessions
	logs       *sample // of the values; nil without a Ratio
	level      float64 // of the two-sided test that has given the Finding
	smallestP  float64 // the P, before correction, of sides that differ as clearly as so many values can
	needed     int     // the N that a significant difference needs; 0 if there are enough values
	equivalent bool    // whether the sides passed the equivalence test; setFindings then reports Same
	// signalToNoise is the difference divided by its uncertainty. It ranks the changes: a quantity
	// that the cause affects directly varies less between trials than the side effects do.
	signalToNoise float64

	ofSessions *estimate.Comparison // has given P, if the sides are sessions with enough trials
	compared   *contrast.Change     // see Sessions.Results; may be nil
}

// compare estimates and tests the change of q. The Finding stays Unclear until the caller passes
// the changes of all quantities to setFindings.
func compare(q quantity, s *sample) Change {
	unknown := Number(math.NaN())
	delta, interval := s.shift()
	c := Change{
		Name:      q.name,
		At:        q.at,
		Unit:      q.unit,
		N:         s.n(),
		Base:      Number(stat.Median(s.base)),
		Head:      Number(stat.Median(s.head)),
		Delta:     Number(delta),
		DeltaLow:  Number(interval.Low),
		DeltaHigh: Number(interval.High),
		Ratio:     unknown,
		RatioLow:  unknown,
		RatioHigh: unknown,
		Finding:   Unclear,
		quantity:  q,
		paired:    s.paired,
		apart:     s.ofSessions,
		level:     1 - confidence,
		smallestP: smallestP(s.paired, len(s.base), len(s.head)),
	}
	c.setNeeded(1 - confidence)
	if s.positive() {
		c.testRatio(s)
	} else {
		c.testDelta(s)
	}
	if e := s.betweenSessions(q); e != nil {
		c.testSessions(e)
	}
	return c
}

// smallestP returns the lowest two-sided p-value that a rank test can give for these numbers of values: 2 divided by the
// number of ways to assign the signs of the pairs, or the ranks to the sides.
func smallestP(paired bool, base, head int) float64 {
	if paired {
		return math.Ldexp(2, -base)
	}
	p := 2.0
	for i := 1; i <= base; i++ {
		p *= float64(i) / float64(head+i)
	}
	return p
}

// setNeeded sets c.needed for a test at the given level.
func (c *Change) setNeeded(level float64) {
	c.needed = 0
	for p := c.smallestP; p > level; p = smallestP(c.paired, c.needed, c.needed) {
		c.needed++
	}
	if c.apart && c.N < stat.FewestTrials {
		c.needed = stat.FewestTrials
	}
}

// testRatio estimates and tests head / base. All values in s must be positive.
func (c *Change) testRatio(s *sample) {
	logs := s.logs()
	logRatio, logInterval := logs.shift()
	c.logs, c.Ratio = logs, Number(math.Exp(logRatio))
	c.RatioLow = Number(math.Exp(logInterval.Low))
	c.RatioHigh = Number(math.Exp(logInterval.High))
	c.P = Number(logs.test(0).TwoSided)
	c.signalToNoise = signalToNoise(logRatio, logInterval)

	c.equivalent = logs.equivalent(math.Log1p(sameWithin))
	if !c.equivalent && c.quantity.minDelta > 0 {
		// A large relative change can still be negligible in absolute terms.
		c.equivalent = s.equivalent(c.quantity.minDelta)
	}
}

// testDelta tests head - base, for a sample that has no ratio.
func (c *Change) testDelta(s *sample) {
	minDelta := max(c.quantity.minDelta, sameWithin*math.Abs(float64(c.Base)))
	c.P = Number(s.test(0).TwoSided)
	c.equivalent = s.equivalent(minDelta)

	// Measure the difference in units of the smallest difference that matters.
	scaledDelta := float64(c.Delta) / minDelta
	scaledInterval := stat.Interval{
		Low:  float64(c.DeltaLow) / minDelta,
		High: float64(c.DeltaHigh) / minDelta,
	}
	c.signalToNoise = signalToNoise(scaledDelta, scaledInterval)
}

// signalToNoise returns |estimate| divided by the half-width of its confidence interval,
// or 0 if either is unknown.
func signalToNoise(estimate float64, iv stat.Interval) float64 {
	const minHalfWidth = 1e-4 // a count that is equal in every trial has an interval of width 0
	halfWidth := max((iv.High-iv.Low)/2, minHalfWidth)
	if x := math.Abs(estimate) / halfWidth; optional.Finite(x) {
		return x
	}
	return 0
}

// setFindings corrects the p-values of the changes for multiple comparisons and sets each Finding.
// alpha limits the probability that any change is wrongly reported as Moved.
func setFindings(all []Change, alpha float64) {
	raw := make([]float64, len(all))
	for i := range all {
		raw[i] = float64(all[i].P)
	}
	levels := stat.HolmLevels(raw, alpha)
	for i, p := range stat.Holm(raw) {
		c := &all[i]
		c.P, c.level = Number(p), levels[i]
		c.setNeeded(c.level)
		switch {
		case c.equivalent: // even if the small difference is statistically significant
			c.Finding, c.level = Same, 2*(1-confidence) // of its two one-sided tests
		case p <= alpha && (!c.apart || c.needed == 0):
			c.Finding = Moved
		}
	}
}

// tested returns the ratio with the interval of the test that has given the Finding, if the values are enough for one.
func (c *Change) tested() contrast.Change {
	if c.compared != nil {
		return *c.compared
	}
	if c.ofSessions != nil && c.Finding != Same {
		return c.ofSessions.AtRisk(c.level).Change
	}
	_, iv, enough := c.logs.shiftAt(1 - c.level)
	if !enough || c.apart && c.needed > 0 || c.smallestP > 1-confidence {
		return contrast.By(c.Ratio)
	}
	return contrast.Within(float64(c.Ratio), math.Exp(iv.Low), math.Exp(iv.High))
}

// IsStage reports whether the quantity is the time in a stage, in microseconds.
func (c *Change) IsStage() bool { return c.Name == stageTime }

// SamePlace reports whether both changes are of one quantity at one place.
func (c *Change) SamePlace(other Change) bool { return c.Name == other.Name && c.At == other.At }

// significant reports whether the sides were found to differ.
func (c *Change) significant() bool { return c.Finding == Moved }

// worse reports whether the change goes in the direction that slows the system down.
func (c *Change) worse() bool {
	switch c.quantity.slower {
	case ifHigher:
		return c.Delta > 0
	case ifLower:
		return c.Delta < 0
	}
	return false
}

const (
	// confidence is the confidence level of the intervals and of the equivalence test.
	confidence = 0.95
	// sameWithin is the relative difference below which two sides count as the same.
	sameWithin = 0.05
)

// sample holds the values of one quantity, such as a latency, on both sides of a benchmark
// comparison: base and head. All values are finite.
//
// Its methods estimate and test the shift, head - base, with rank-based methods. Each method picks
// the paired or the unpaired form, so callers need not know how the values were measured. To work
// with the ratio head / base instead, call the same methods on s.logs().
type sample struct {
	base, head []float64
	paired     bool // if set, base[i] and head[i] form a pair, and the slices have equal length
	ofSessions bool // the sides ran at different times
}

// n returns the number of pairs, or the number of values on the smaller side.
func (s *sample) n() int { return min(len(s.base), len(s.head)) }

// positive reports whether both sides have values and all values are positive, so that the sides
// can be compared by ratio.
func (s *sample) positive() bool {
	return s.n() > 0 && slices.Min(s.base) > 0 && slices.Min(s.head) > 0
}

// logs returns a copy of s with the logarithm of every value. s must be positive.
func (s *sample) logs() *sample {
	return &sample{base: logarithms(s.base), head: logarithms(s.head), paired: s.paired}
}

func logarithms(values []float64) []float64 {
	out := make([]float64, len(values))
	for i, v := range values {
		out[i] = math.Log(v)
	}
	return out
}

// differences returns head - base for each pair.
func (s *sample) differences() []float64 {
	ds := make([]float64, s.n())
	for i := range ds {
		ds[i] = s.head[i] - s.base[i]
	}
	return ds
}

// shift returns the Hodges-Lehmann estimate of head - base, with a confidence interval.
func (s *sample) shift() (estimate float64, interval stat.Interval) {
	estimate, interval, _ = s.shiftAt(confidence)
	return estimate, interval
}

// shiftAt is shift at any confidence level. Unless the values are enough for it, the interval is their range.
func (s *sample) shiftAt(level float64) (estimate float64, interval stat.Interval, enough bool) {
	if s.paired {
		return stat.HodgesLehmann(s.differences(), level)
	}
	return stat.Shift(s.base, s.head, level)
}

// test returns the p-values of "head - base is less than shift" and "is greater than shift".
// test(0) therefore tests for any difference.
func (s *sample) test(shift float64) stat.Test {
	if s.paired {
		return stat.SignedRank(s.differences(), shift)
	}
	shifted := make([]float64, len(s.head))
	for i, v := range s.head {
		shifted[i] = v - shift
	}
	return stat.MannWhitney(shifted, s.base)
}

// equivalent reports whether head - base is significantly within (-limit, limit), using two
// one-sided tests.
func (s *sample) equivalent(limit float64) bool {
	const alpha = 1 - confidence
	belowUpperLimit := s.test(limit).Less <= alpha
	aboveLowerLimit := s.test(-limit).Greater <= alpha
	return belowUpperLimit && aboveLowerLimit
}

// detectable returns the minimum shift that a two-sided test at level alpha would detect with 80 %
// probability.
func (s *sample) detectable(alpha float64) float64 {
	const power = 0.8
	oneSidedAlpha := alpha / 2
	return stat.DetectableShift(s.n(), s.differenceSD(), oneSidedAlpha, power)
}

// differenceSD returns the standard deviation of the difference between one value of head and one
// of base.
func (s *sample) differenceSD() float64 {
	if s.paired {
		return stat.StandardDeviation(s.differences())
	}
	// Unpaired values are independent, so their variances add up.
	return math.Hypot(stat.StandardDeviation(s.base), stat.StandardDeviation(s.head))
}
