package chart

import (
	"math"
	"slices"

	"felix/internal/optional"

	"gonum.org/v1/plot"
)

// scale maps data values to positions on an axis, where 0 is the start of the axis and 1 its end. A scale may cover only
// part of the axis, to leave room for other marks, such as those for missing values.
type scale struct {
	low, high float64 // smallest and largest data value
	from, to  float64 // positions of low and high on the axis
	log       bool
}

// at returns the position of v. Values outside the range lie beyond from and to.
func (s scale) at(v float64) float64 {
	low, high := s.low, s.high
	if s.log {
		v, low, high = log10(v), log10(low), log10(high)
	}
	return s.from + (v-low)/(high-low)*(s.to-s.from)
}

// log10 is like math.Log10, but returns a finite result for 0.
func log10(v float64) float64 { return math.Log10(max(v, math.SmallestNonzeroFloat64)) }

// maxDecades is the maximum number of powers of ten that a logarithmic axis spans. Smaller values are clipped.
const maxDecades = 9

// almostLinear is the ratio high/low below which a logarithmic axis looks almost linear.
const almostLinear = 4

// logScale returns a logarithmic scale that covers the positive values, with some space at both ends.
func logScale(values []float64, from, to float64) scale {
	low, high := math.Inf(1), math.Inf(-1)
	for _, v := range values {
		if v > 0 && !math.IsInf(v, 0) {
			low, high = min(low, v), max(high, v)
		}
	}
	if low > high { // no value is positive
		low, high = 1, 10
	}
	low = max(low, high/math.Pow(10, maxDecades))
	padding := max(math.Pow(high/low, 0.06), 1.08) // 6 % of the log range, but at least a factor of 1.08
	low, high = low/padding, high*padding
	if high/low > almostLinear { // rounding the ends would widen a narrower range too much
		low, high = niceBelow(low), niceAbove(high)
	}
	return scale{low: low, high: high, from: from, to: to, log: true}
}

// Tolerances that make comparisons ignore floating-point rounding errors.
const (
	epsilon      = 1e-9
	slightlyMore = 1 + epsilon
	slightlyLess = 1 - epsilon
)

// niceBelow rounds v down to 1, 2 or 5 times a power of ten.
func niceBelow(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, digit := range []float64{5, 2} {
		if digit*power <= v*slightlyMore {
			return digit * power
		}
	}
	return power
}

// niceAbove rounds v up to 1, 2 or 5 times a power of ten.
func niceAbove(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, digit := range []float64{1, 2, 5} {
		if digit*power >= v*slightlyLess {
			return digit * power
		}
	}
	return 10 * power
}

// linearHeadroom is the factor by which a linear axis extends beyond its largest value.
const linearHeadroom = 1.08

// linearScale returns a linear scale from 0 to slightly above the largest value.
func linearScale(values []float64, from, to float64) scale {
	high := 0.0
	for _, v := range values {
		if optional.Finite(v) {
			high = max(high, v)
		}
	}
	if high == 0 {
		high = 1
	}
	return scale{low: 0, high: high * linearHeadroom, from: from, to: to}
}

// Maximum number of tick labels per axis.
const (
	maxPlotLabels  = 11 // an axis that spans a whole plot
	maxRowLabels   = 7  // the x axis below rows, which shares the width with their text
	maxPanelLabels = 4  // the y axis of a panel
)

// ticks returns the ticks of the axis. At most maxLabels of them get a label, which format produces from the value.
func (s scale) ticks(format func(float64) string, maxLabels int) []plot.Tick {
	labelled, unlabelled := s.tickValues(maxLabels)
	var out []plot.Tick
	for _, v := range labelled {
		out = append(out, plot.Tick{Value: s.at(v), Label: format(v)})
	}
	for _, v := range unlabelled {
		out = append(out, plot.Tick{Value: s.at(v)})
	}
	return out
}

// tickValues returns the values of the labelled and the unlabelled ticks. An almost linear axis gets linear ticks;
// otherwise an axis from 60 to 190 would have no label above 100.
func (s scale) tickValues(maxLabels int) (labelled, unlabelled []float64) {
	if !s.log || s.high/s.low < almostLinear {
		return s.linearTicks(maxLabels)
	}
	return s.logTicks(maxLabels)
}

// Sets of leading digits for the ticks of a logarithmic axis. For example, {1, 3} gives ticks at 1, 3, 10, 30, 100 and so on.
var (
	onlyDecades    = []float64{1}
	threePerDecade = []float64{1, 2, 5}
	twoPerDecade   = []float64{1, 3}
	everyDigit     = []float64{1, 2, 3, 4, 5, 6, 7, 8, 9}
)

// logTicks labels the powers of ten. If that gives too few labels it adds values in between, and if it gives too many it
// skips some powers.
func (s scale) logTicks(maxLabels int) (labelled, unlabelled []float64) {
	const minLabels = 3
	labelled = s.within(onlyDecades)
	if len(labelled) < minLabels {
		choices := [][]float64{threePerDecade, twoPerDecade}
		if len(s.within(threePerDecade)) < minLabels {
			choices = [][]float64{everyDigit, threePerDecade, twoPerDecade}
		}
		for _, digits := range choices { // if no choice fits, only the powers of ten are labelled
			if values := s.within(digits); len(values) <= maxLabels {
				labelled = values
				break
			}
		}
	}
	for n := 2; len(labelled) > maxLabels; n++ { // too many decades: label only every n-th
		labelled = nil
		for _, v := range s.within(onlyDecades) {
			if int(math.Round(math.Log10(v)))%n == 0 {
				labelled = append(labelled, v)
			}
		}
	}
	unlabelled = slices.DeleteFunc(s.within(everyDigit), func(v float64) bool { return slices.Contains(labelled, v) })
	return labelled, unlabelled
}

// within returns every value between s.low and s.high that is one of digits times a power of ten.
func (s scale) within(digits []float64) []float64 {
	var out []float64
	for e := int(math.Floor(math.Log10(s.low))); e <= int(math.Ceil(math.Log10(s.high))); e++ {
		power := math.Pow(10, math.Abs(float64(e)))
		for _, digit := range digits {
			v := digit * power
			if e < 0 {
				v = digit / power // a product with 0.1 or 0.01 would not be an exact decimal number
			}
			if v >= s.low*slightlyLess && v <= s.high*slightlyMore {
				out = append(out, v)
			}
		}
	}
	return out
}

// linearTicks labels the multiples of a step. The step is the smallest of 1, 2 or 5 times a power of ten that gives at
// most maxLabels labels.
func (s scale) linearTicks(maxLabels int) (labelled, unlabelled []float64) {
	step := niceAbove((s.high - s.low) / float64(4*maxLabels)) // deliberately too small; the loop increases it
	for s.multiples(step) > float64(maxLabels) {
		step = niceAbove(step * 1.5) // 1 -> 2 -> 5 -> 10
	}
	for i := int(math.Ceil(s.low / step * slightlyLess)); float64(i)*step <= s.high*slightlyMore; i++ {
		labelled = append(labelled, float64(i)*step)
	}
	minorStep := step / 5 // distance between unlabelled ticks
	power := math.Pow(10, math.Floor(math.Log10(step)+epsilon))
	if firstDigit := math.Round(step / power); firstDigit == 2 {
		minorStep = step / 2 // a fifth of 2 would be 0.4
	}
	for i := int(math.Ceil(s.low / minorStep * slightlyLess)); float64(i)*minorStep <= s.high*slightlyMore; i++ {
		v := float64(i) * minorStep
		betweenLabels := math.Abs(math.Remainder(v, step)) > minorStep/2
		if betweenLabels {
			unlabelled = append(unlabelled, v)
		}
	}
	return labelled, unlabelled
}

// multiples returns how many multiples of step lie in the range, or one more because of a rounding error.
func (s scale) multiples(step float64) float64 {
	return math.Floor(s.high/step*slightlyMore) - math.Ceil(s.low/step*slightlyLess) + 1
}
