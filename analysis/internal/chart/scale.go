package chart

import (
	"math"
	"slices"

	"felix/internal/optional"

	"gonum.org/v1/plot"
)

// scale maps values to positions on an axis. All axes run from 0 to 1. A scale may use only a part of its axis. The rest has
// room for marks, for example of missing values.
type scale struct {
	low, high float64 // values at the ends
	from, to  float64 // their positions on the axis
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

// log10 is finite also for 0.
func log10(v float64) float64 { return math.Log10(max(v, math.SmallestNonzeroFloat64)) }

// mostDecades is the most decades that a logarithmic axis shows. Smaller values are clipped.
const mostDecades = 9

// A logarithmic axis looks almost linear if its highest value is less than almostLinear times the lowest one.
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
	low = max(low, high/math.Pow(10, mostDecades))
	space := max(math.Pow(high/low, 0.06), 1.08) // at each end: 6 % of the range, or more if it is small
	low, high = low/space, high*space
	if high/low > almostLinear { // round numbers at the ends would make a smaller range much wider
		low, high = niceBelow(low), niceAbove(high)
	}
	return scale{low: low, high: high, from: from, to: to, log: true}
}

// These factors make comparisons ignore rounding errors.
const (
	slightlyMore = 1 + 1e-9
	slightlyLess = 1 - 1e-9
)

// niceBelow returns the largest number up to v that is 1, 2 or 5 times a power of ten.
func niceBelow(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, digit := range []float64{5, 2} {
		if digit*power <= v*slightlyMore {
			return digit * power
		}
	}
	return power
}

// niceAbove returns the smallest number from v on that is 1, 2 or 5 times a power of ten.
func niceAbove(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, digit := range []float64{1, 2, 5} {
		if digit*power >= v*slightlyLess {
			return digit * power
		}
	}
	return 10 * power
}

// linearSpace is how much higher a linear axis is than its largest value.
const linearSpace = 1.08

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
	return scale{low: 0, high: high * linearSpace, from: from, to: to}
}

// ticks returns the ticks of the axis. text returns the label for a value.
func (s scale) ticks(text func(float64) string, maxLabels int) []plot.Tick {
	labelled, unlabelled := s.tickValues(maxLabels)
	var out []plot.Tick
	for _, v := range labelled {
		out = append(out, plot.Tick{Value: s.at(v), Label: text(v)})
	}
	for _, v := range unlabelled {
		out = append(out, plot.Tick{Value: s.at(v)})
	}
	return out
}

// tickValues returns the values of the ticks with and without a label. An almost linear axis gets those of a linear one.
// Otherwise one from 60 to 190 would have no label above 100.
func (s scale) tickValues(maxLabels int) (labelled, unlabelled []float64) {
	if !s.log || s.high/s.low < almostLinear {
		return s.linearTicks(maxLabels)
	}
	return s.logTicks(maxLabels)
}

// Digits of a decade that can have a label.
var (
	onlyDecades  = []float64{1}
	threeADecade = []float64{1, 2, 5}
	twoADecade   = []float64{1, 3}
	everyDigit   = []float64{1, 2, 3, 4, 5, 6, 7, 8, 9}
)

// logTicks labels every decade and, if these are fewer than three, other digits too.
func (s scale) logTicks(maxLabels int) (labelled, unlabelled []float64) {
	labelled = s.within(onlyDecades)
	if len(labelled) < 3 {
		choices := [][]float64{threeADecade, twoADecade}
		if len(s.within(threeADecade)) < 3 { // even these would be too few
			choices = [][]float64{everyDigit, threeADecade, twoADecade}
		}
		for _, digits := range choices { // take the first one that fits; if none does, only the decades have labels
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

// within returns the values in the range that are one of the digits times a power of ten.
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

// linearTicks labels the multiples of a step: the smallest 1, 2 or 5 times a power of ten that gives at most maxLabels.
func (s scale) linearTicks(maxLabels int) (labelled, unlabelled []float64) {
	step := niceAbove((s.high - s.low) / float64(4*maxLabels)) // too small: it gives too many labels
	for s.multiples(step) > float64(maxLabels) {
		step = niceAbove(step * 1.5) // the next larger one: 2 after 1, 5 after 2, 10 after 5
	}
	for i := int(math.Ceil(s.low / step * slightlyLess)); float64(i)*step <= s.high*slightlyMore; i++ {
		labelled = append(labelled, float64(i)*step)
	}
	smallStep := step / 5 // between ticks
	if firstDigit := math.Round(step / math.Pow(10, math.Floor(math.Log10(step)+1e-9))); firstDigit == 2 {
		smallStep = step / 2 // a fifth of 2 would be 0.4
	}
	for i := int(math.Ceil(s.low / smallStep * slightlyLess)); float64(i)*smallStep <= s.high*slightlyMore; i++ {
		if v := float64(i) * smallStep; math.Abs(math.Remainder(v, step)) > smallStep/2 { // multiples of step have a label
			unlabelled = append(unlabelled, v)
		}
	}
	return labelled, unlabelled
}

// multiples returns how many multiples of step lie in the range, or one more because of a rounding error.
func (s scale) multiples(step float64) float64 {
	return math.Floor(s.high/step*slightlyMore) - math.Ceil(s.low/step*slightlyLess) + 1
}
