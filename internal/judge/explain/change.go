package explain

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Number is a float64 that may be unknown. Unknown values are NaN, and null in JSON.
type Number = contrast.Number

// SameWithin is the relative difference below which two sides count as the same.
const SameWithin = 0.05

// Change compares one measured quantity, such as the CPU time of the broker, between base and head.
type Change struct {
	Name string `json:"name"`
	At   string `json:"at"` // the process, stage or connection measured; "" for an overall result
	Unit string `json:"unit"`
	N    int    `json:"n"` // number of pairs of trials, or the size of the smaller side if unpaired

	// Cell has the medians of both sides as Base and Head. It has no interval if the trials are too few.
	compare.Cell `json:"-"`

	// Delta estimates head - base, with its 95 % interval. It says how large a part of a sum is, and decides no finding.
	Delta     Number `json:"delta"`
	DeltaLow  Number `json:"delta_low"`
	DeltaHigh Number `json:"delta_high"`

	Percentile runrecord.Metric `json:"-"` // of a stage
	// addedBatches is how many more batches a stage holds on one side, on average.
	addedBatches float64

	Apart  bool `json:"-"` // the sides are sessions
	Needed int  `json:"-"` // the N that an interval needs, if there is none; 0 if that is unknown

	quantity quantity
	sample   compare.Sample
	orders   float64 // see the function
	raised   bool    // the ratio is that of values that were raised above 0
	// signalToNoise is the difference divided by its uncertainty. It ranks the changes: a quantity
	// that the cause affects directly varies less between trials than the side effects do.
	signalToNoise float64
}

// changeJSON is a Change as files and outputs hold it.
type changeJSON struct {
	plainChange
	Base Number `json:"base"`
	Head Number `json:"head"`
	contrast.JSON
}

type plainChange Change // without MarshalJSON

func (c *Change) asJSON() changeJSON {
	j := changeJSON{plainChange(*c), Number(c.Base), Number(c.Head), c.JSON()}
	if unknown := Number(math.NaN()); c.raised {
		j.JSON.Ratio, j.JSON.Low, j.JSON.High = unknown, unknown, unknown
	}
	return j
}

// MarshalJSON adds the medians, the ratio, its interval and the finding to the fields.
func (c Change) MarshalJSON() ([]byte, error) { return json.Marshal(c.asJSON()) }

// changeOf estimates the change of q. It is not significant until the caller passes the changes of all quantities to setFindings.
func changeOf(q quantity, s *sample) Change {
	c := Change{Name: q.name, At: q.at, Unit: q.unit, N: s.n(), sample: s.ratio(q), quantity: q, Apart: s.ofSessions}
	c.Cell = c.sample.ByItself()
	c.Significant, c.raised, c.orders = false, c.AsMeasured, orders(s.paired, len(s.base), len(s.head))

	const minHalfWidth = 1e-4 // a count that is equal in every trial has an interval of width 0
	if x := c.Size() / max(math.Log(c.High/c.Low)/2, minHalfWidth); optional.Finite(x) {
		c.signalToNoise = x
	}
	if !c.Enough {
		c.needs(c.fewestValues(1 - stat.Confidence))
	}

	delta, iv := compare.Difference(s.base, s.head, s.paired)
	if c.Apart && c.Enough { // their ratio is that of the medians too
		delta = c.Head - c.Base
	}
	c.Delta, c.DeltaLow, c.DeltaHigh = Number(delta), Number(min(iv.Low, delta)), Number(max(iv.High, delta))
	return c
}

// setFindings shares the risk of a false finding among the changes, by Holm's procedure. A change that is too small to matter is
// not significant, however certain it is.
func setFindings(all []Change, risk float64) {
	ps := make([]float64, len(all))
	for i := range all {
		if ps[i] = all[i].at(risk).PValue; !all[i].Apart {
			ps[i] = max(ps[i], 2/all[i].orders)
		}
	}
	for i, share := range stat.HolmLevels(ps, risk) {
		switch c := &all[i]; {
		case c.IsWithin(c.Margin):
		case c.orders < 2/share && !c.Apart:
			c.needs(c.fewestValues(share))
		case c.Enough:
			c.Cell = c.at(share)
			c.Significant = c.Significant && math.Abs(float64(c.Delta)) >= c.quantity.minDelta
		}
	}
}

func (c *Change) at(risk float64) compare.Cell {
	s := c.sample
	s.Change, s.Enough = c.Change, c.Enough
	return s.At(compare.Level{Risk: risk})
}

// At a small risk, an interval from few trials holds only if they are normally distributed. So the trials must be so many that
// chance alone would put all of head on one side of base with no more than that risk, whatever their distribution.

// orders returns in how many ways the trials of the sides can be ordered.
func orders(paired bool, base, head int) float64 {
	if paired {
		return math.Ldexp(1, base)
	}
	ways := 1.0
	for i := 1; i <= base; i++ {
		ways *= float64(head+i) / float64(i)
	}
	return ways
}

// fewestValues returns the N that an interval needs at the given risk.
func (c *Change) fewestValues(risk float64) (n int) {
	if c.Apart {
		return stat.FewestTrials
	}
	for orders(c.Design == compare.Pairs, n, n) < 2/risk {
		n++
	}
	return n
}

// needs takes the interval away, for lack of values.
func (c *Change) needs(n int) { c.Needed, c.Enough, c.Low, c.High = n, false, math.NaN(), math.NaN() }

// IsStage reports whether the quantity is the time in a stage, in microseconds.
func (c *Change) IsStage() bool { return c.Name == stageTime }

// SamePlace reports whether both changes are of one quantity at one place.
func (c *Change) SamePlace(other Change) bool { return c.Name == other.Name && c.At == other.At }

// Topic is shared by related quantities.
func (c *Change) Topic() string { return c.quantity.topicOrName() }

// HasInterval reports whether the trials are enough for one.
func (c *Change) HasInterval() bool { return !math.IsNaN(c.Low) }

// LooksWorse reports whether the estimate goes in the direction that slows the system down.
func (c *Change) LooksWorse() bool { return c.Size() > 0 && (c.Ratio > 1) != c.HigherIsBetter }

// sample holds the values of one quantity, such as a latency, on both sides. All values are finite.
type sample struct {
	base, head []float64
	paired     bool // if set, base[i] and head[i] form a pair, and the slices have equal length
	ofSessions bool // the sides ran at different times
}

// n returns the number of pairs, or the number of values on the smaller side.
func (s *sample) n() int { return min(len(s.base), len(s.head)) }

// ratio returns the ratio of the sides, with the margin of q. If a value is not positive, all are raised
// by the least difference that matters, which gives them a ratio.
func (s *sample) ratio(q quantity) compare.Sample {
	all, floor := slices.Concat(s.base, s.head), 0.0
	if s.n() > 0 && slices.Min(all) <= 0 {
		floor = cmp.Or(q.minDelta, SameWithin*(slices.Max(all)-slices.Min(all)), 1) - slices.Min(all)
	}
	for i := range all {
		all[i] += floor
	}
	base, head := all[:len(s.base)], all[len(s.base):]

	var c compare.Sample
	if s.paired {
		logs := make([]float64, len(base))
		for i := range logs {
			logs[i] = math.Log(head[i] / base[i])
		}
		c = compare.OfPairs(compare.Pairs, logs)
	} else {
		c = compare.OfSessions(base, head, q.sessionSD())
		if !s.ofSessions { // the slow and the fast trials of one session
			c.Allowance, c.Enough = compare.Allowance{}, orders(false, len(base), len(head)) >= 2/(1-stat.Confidence) && s.n() > 1
		} else if q.isWakingStage() {
			c.Allowance.Slack = math.Log(compare.SlowWakeups)
		}
	}
	c.Base, c.Head, c.AsMeasured = stat.Median(s.base), stat.Median(s.head), floor > 0
	c.HigherIsBetter, c.Margin = q.slower == ifLower, max(SameWithin, q.minDelta/(c.Base+floor))
	return c
}
