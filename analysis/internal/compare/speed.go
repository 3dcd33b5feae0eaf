package compare

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/speed"
	"felix/internal/judge/stat"
)

// effectOfSpeed sets Faster in an unpaired row, and returns what the speed of the machine does to its metric.
func (r *Row) effectOfSpeed(effects *bycase.SpeedEffects) speed.Effect {
	r.Faster = r.Head.Sample(r.Metric).Speed().Over(r.Base.Sample(r.Metric).Speed())
	if math.IsNaN(r.Faster) || r.Counted {
		return speed.Effect{}
	}
	return effects.On(r.Metric, r.Base.MeasuredCase, r.Head.MeasuredCase)
}

// equaliseSpeed takes the values of both sides to the typical speed of base, so that a slow machine makes no slow trial.
func (r *Row) equaliseSpeed(effect speed.Effect) {
	at := r.Base.Sample(r.Metric).Speed()
	r.Base.values, r.Head.values = r.Base.ValuesAt(r.Metric, effect, at), r.Head.ValuesAt(r.Metric, effect, at)
}

// KnowsSpeed reports whether two sessions have the speed of the machine in every row that has a ratio.
func (c *Comparison) KnowsSpeed() bool {
	lacksSpeed := func(r Row) bool { return !math.IsNaN(r.Ratio) && math.IsNaN(r.Faster) && !r.FromPairs() }
	return !c.Paired() && c.countRows(func(r *Row) bool { return !math.IsNaN(r.Faster) }) > 0 && !slices.ContainsFunc(c.Rows, lacksSpeed)
}

// SpeedNote says in one sentence how the comparison allows for the speed of the machine, or returns "" if it does not.
func (c *Comparison) SpeedNote() string {
	var faster []float64
	for i := range c.Rows {
		if r := &c.Rows[i]; r.Main && !math.IsNaN(r.Faster) {
			faster = append(faster, r.Faster)
		}
	}
	if len(faster) == 0 {
		return ""
	}
	_, head := c.Names()
	text := "the machine was " + speed.Words(stat.Median(faster)) + " for " + head
	if len(faster) > 1 {
		text += fmt.Sprintf(" (median of %d cases)", len(faster))
	}
	return text + "; the intervals allow for that"
}
