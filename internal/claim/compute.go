package claim

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/stat"
)

// compute derives the figures of the claim from the raw values of its benchmark runs. It sets Unit,
// N, Ratio, Interval and the medians of both sides.
func (c *Claim) compute() {
	c.Unit = c.Metric.Unit()
	c.N = len(c.Head.Values)
	c.Ratio = nil
	c.Interval = nil
	if c.Base == nil {
		c.computeMedian()
	} else {
		c.computeRatio()
	}
}

func (c *Claim) computeMedian() {
	median, interval, hasInterval := stat.MedianInterval(c.Head.Values, cells.Confidence)
	c.Head.Median = median
	if hasInterval { // false if there are too few values
		c.Interval = []float64{interval.Low, interval.High}
	}
}

func (c *Claim) computeRatio() {
	c.Head.Median = stat.Median(c.Head.Values)
	c.Base.Median = stat.Median(c.Base.Values)
	ratio, interval, hasInterval := stat.PairedRatio(c.logRatios(), cells.Confidence)
	if !math.IsNaN(ratio) {
		c.Ratio = &ratio
	}
	if hasInterval {
		c.Interval = []float64{interval.Low, interval.High}
	}
}

// logRatios returns log(head / base) for each pair.
func (c *Claim) logRatios() []float64 {
	logs := make([]float64, len(c.Head.Values))
	for i, v := range c.Head.Values {
		logs[i] = math.Log(v) - math.Log(c.Base.Values[i])
	}
	return logs
}

// check validates the claim by recomputing its figures from the raw values.
func (c *Claim) check() error {
	if !slices.Contains(runrecord.Metrics(), c.Metric) {
		return fmt.Errorf("metric %q: want one of %v", c.Metric, runrecord.Metrics())
	}
	if err := c.Head.check(); err != nil {
		return fmt.Errorf("head: %w", err)
	}
	if c.Base != nil {
		if err := c.Base.check(); err != nil {
			return fmt.Errorf("base: %w", err)
		}
		headN, baseN := len(c.Head.Values), len(c.Base.Values)
		if headN != baseN {
			return fmt.Errorf("%d values of head and %d of base: want pairs", headN, baseN)
		}
	}
	want := c.recomputed()
	if !c.hasFiguresOf(want) {
		return fmt.Errorf("the figure does not follow from the values of the trials: got %s, want %s",
			c.Figure(), want.Figure())
	}
	return nil
}

// check verifies that the side has one positive, finite value per run.
func (s *Side) check() error {
	if len(s.Values) == 0 || len(s.Values) != len(s.Runs) {
		return fmt.Errorf("%d values of %d runs: want one of each run", len(s.Values), len(s.Runs))
	}
	for _, v := range s.Values {
		if v <= 0 || math.IsNaN(v) || math.IsInf(v, 0) {
			return fmt.Errorf("value %v: want more than 0", v)
		}
	}
	return nil
}

// recomputed returns a copy of c with freshly computed figures, and leaves c unchanged.
func (c *Claim) recomputed() *Claim {
	fresh := *c
	if c.Base != nil {
		base := *c.Base
		fresh.Base = &base
	}
	fresh.compute()
	return &fresh
}

// hasFiguresOf reports whether c has the figures of want, which is a recomputed copy of c.
func (c *Claim) hasFiguresOf(want *Claim) bool {
	switch {
	case c.Unit != want.Unit || c.N != want.N:
		return false
	case !slices.EqualFunc(c.Interval, want.Interval, nearlyEqual):
		return false
	case (c.Ratio == nil) != (want.Ratio == nil):
		return false
	case c.Ratio != nil && !nearlyEqual(*c.Ratio, *want.Ratio):
		return false
	case c.Base != nil && !nearlyEqual(c.Base.Median, want.Base.Median):
		return false
	}
	return nearlyEqual(c.Head.Median, want.Head.Median)
}

// nearlyEqual compares two figures, allowing for rounding differences between processors.
func nearlyEqual(got, want float64) bool {
	const relativeTolerance = 1e-9
	return math.Abs(got-want) <= relativeTolerance*math.Abs(want)
}
