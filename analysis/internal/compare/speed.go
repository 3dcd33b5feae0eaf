package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/speed"
	"felix/internal/judge/stat"
)

// Machine tells how a row allows for the speed of the machine.
type Machine struct {
	// Faster is the speed for head divided by that for base. It is NaN if that is unknown, and in pairs.
	Faster       float64
	Corrected    bool // the row's ratio is that at equal speed; otherwise at most its interval has grown
	Extrapolated bool // it is Corrected, and the speeds of the sides hardly overlap

	// The ratio as it was measured.
	Ratio    float64
	Interval stat.Interval

	effect speed.Effect
}

// allowForSpeed takes the values of an unpaired row to equal speed of the machine.
func (r *Row) allowForSpeed(effects *bycase.SpeedEffects) {
	base, head := r.Base.Sample(r.Metric), r.Head.Sample(r.Metric)
	r.Machine = Machine{Faster: head.Speed().Over(base.Speed())}
	if math.IsNaN(r.Machine.Faster) || r.Counted {
		return
	}
	effect := effects.On(r.Metric, r.Base.MeasuredCase, r.Head.MeasuredCase)
	if effect.Corrects() {
		r.Machine.Corrected, r.Machine.Extrapolated = true, speed.HardlyOverlap(base.Readings, head.Readings)
		r.equaliseSpeed(effect)
	}
	r.Machine.effect = effect
}

// equaliseSpeed takes the values of both sides to the typical speed of base.
func (r *Row) equaliseSpeed(effect speed.Effect) {
	at := r.Base.Sample(r.Metric).Speed()
	r.Base.values, r.Head.values = r.Base.ValuesAt(r.Metric, effect, at), r.Head.ValuesAt(r.Metric, effect, at)
}

// measured returns the change of the row as it was measured.
func (r *Row) measured() contrast.Change {
	return contrast.Within(r.Machine.Ratio, r.Machine.Interval.Low, r.Machine.Interval.High)
}

// machineMatters reports whether a reader of the measured figures would come to another conclusion, or to another size.
func (r *Row) machineMatters() bool {
	const noticeable = 0.05
	return r.HasEnoughTrials && r.measured().ExcludesOne() != r.Change().ExcludesOne() || contrast.By(r.Ratio/r.Machine.Ratio).Size() >= noticeable
}

// machineText sets the change as it was measured against the one that the row has found.
func (r *Row) machineText() string {
	text := fmt.Sprintf("%s is %s, but the machine was %s", r.Label, r.measured().Words(), speed.Words(r.Machine.Faster))
	if !r.Machine.Corrected {
		return text + ", which could explain it"
	}
	return fmt.Sprintf("%s; at equal speed, %s %s", text, r.Change().Percent(), r.Change().Interval())
}

// KnowsSpeed reports whether two sessions have the speed of the machine in every row that has a ratio.
func (c *Comparison) KnowsSpeed() bool {
	lacksSpeed := func(r Row) bool { return !math.IsNaN(r.Ratio) && math.IsNaN(r.Machine.Faster) }
	return !c.Paired() && c.countRows(func(r *Row) bool { return !math.IsNaN(r.Machine.Faster) }) > 0 && !slices.ContainsFunc(c.Rows, lacksSpeed)
}

// SpeedNote says in one sentence how the comparison allows for the speed of the machine, or returns "" if it does not.
func (c *Comparison) SpeedNote() string {
	var faster []float64
	for i := range c.Rows {
		if r := &c.Rows[i]; r.Main && !math.IsNaN(r.Machine.Faster) {
			faster = append(faster, r.Machine.Faster)
		}
	}
	corrected := c.countRows(func(r *Row) bool { return r.Machine.Corrected })
	text := fmt.Sprintf("%d of %d changes are at equal speed of the machine", corrected, len(c.Rows))
	if len(faster) == 0 {
		if corrected == 0 {
			return ""
		}
		return text
	}
	_, head := c.Names()
	ofHead := speed.Words(stat.Median(faster)) + " for " + head
	if len(faster) > 1 {
		ofHead += fmt.Sprintf(" (median of %d cases)", len(faster))
	}
	if corrected == 0 {
		return "the machine was " + ofHead + "; the trials show no effect of its speed, so nothing is corrected"
	}
	text += ", which was " + ofHead
	if n := c.countRows(func(r *Row) bool { return r.Machine.Extrapolated }); n > 0 {
		text += fmt.Sprintf("; for %d the speeds hardly overlap, so the answer is an extrapolation", n)
	}
	return text
}

// MachineReasons gives the change as it was measured for the largest few main metrics in which the machine matters.
func (c *Comparison) MachineReasons() (reasons []string) {
	const most = 3
	rows := slices.DeleteFunc(slices.Clone(c.Rows), func(r Row) bool { return !r.Main || math.IsNaN(r.Machine.Faster) || !r.machineMatters() })
	slices.SortStableFunc(rows, func(a, b Row) int { return cmp.Compare(b.measured().Size(), a.measured().Size()) })
	for i := range rows[:min(len(rows), most)] {
		text := rows[i].machineText()
		if c.countRows(func(r *Row) bool { return r.Main }) > 1 {
			text = rows[i].Cell + ": " + text
		}
		reasons = append(reasons, text)
	}
	return reasons
}
