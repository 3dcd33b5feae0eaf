package speed

import (
	"math"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

const (
	confidence = 0.95
	// A slope below leastSlope is not worth a correction. One above steepestSlope is not believed: figures that only processors
	// bound have about 1 to 2.5, and anything steeper is more likely a slow start that has also slowed the sentinel.
	leastSlope    = 0.25
	steepestSlope = 3
)

// Effect is what the speed of the machine does to one metric. The zero value says that it does nothing.
type Effect struct {
	// Slope is the power of the speed that the figure follows: 2 if a rate is 2 % higher on a machine that is 1 % faster, and -2
	// for such a latency. It is 0 unless the trials show that a faster machine gives a better figure.
	Slope float64

	low, high float64 // the interval of the slope, even if that is not shown
}

// EffectOn estimates the effect on m that the samples share.
func EffectOn(m runrecord.Metric, samples ...Sample) Effect {
	if kind := m.Info().Kind; kind == runrecord.MemoryMetric || kind == runrecord.GrowthMetric || kind == runrecord.UnknownMetric {
		return Effect{}
	}
	groups := make([][]stat.Point, len(samples))
	for i, s := range samples {
		groups[i] = s.points()
	}
	slope, iv := stat.SlopeWithin(groups, confidence)
	if math.IsNaN(slope) {
		slope = 0
	}
	least, most := -float64(steepestSlope), 0.0
	if m.HigherIsBetter() {
		least, most = 0, steepestSlope
	}
	believed := func(slope float64) float64 { return min(max(slope, least), most) }
	fitted, e := believed(slope), Effect{low: believed(iv.Low), high: believed(iv.High)}
	if excludesZero := e.low*e.high > 0; excludesZero && math.Abs(fitted) >= leastSlope {
		e.Slope = fitted
	}
	return e
}

// Corrects reports whether At changes any value.
func (e Effect) Corrects() bool { return e.Slope != 0 }

// At returns the values of s as they would have been at the given speed. A trial without a reading is taken to have had the typical
// speed of s. If that cannot be compared with the given one, the values stay as they are.
func (e Effect) At(speed Reading, s Sample) []float64 {
	typical := speed.Over(s.Speed())
	if !e.Corrects() || math.IsNaN(typical) {
		return s.Values
	}
	values := make([]float64, len(s.Values))
	for i, r := range s.Readings {
		faster := speed.Over(r)
		if math.IsNaN(faster) {
			faster = typical
		}
		values[i] = s.Values[i] * math.Pow(faster, e.Slope)
	}
	return values
}

// Suits reports whether an effect that other cases have shown may be applied to the samples. It may not if that scatters their
// trials, as it does when a timer or a disk sets the figure.
func (e Effect) Suits(samples ...Sample) bool {
	const byChance = 1.5 // a few trials at similar speeds can become so much less alike by a correction that is right
	var before, after float64
	for _, s := range samples {
		var measured, corrected []float64
		for _, p := range s.points() {
			measured, corrected = append(measured, p.Y), append(corrected, p.Y-e.Slope*p.X)
		}
		if len(measured) > 1 {
			before, after = math.Hypot(before, stat.StandardDeviation(measured)), math.Hypot(after, stat.StandardDeviation(corrected))
		}
	}
	return after <= byChance*before
}

// Share bounds what the machine has added to the logarithm of a ratio head/base.
type Share struct{ Least, Most float64 }

// Share returns the machine's share by all slopes that the trials allow. faster is the speed for head divided by that for base. If
// that is NaN, there is no share.
func (e Effect) Share(faster float64) Share {
	if math.IsNaN(faster) {
		return Share{}
	}
	atLow, atHigh := e.low*math.Log(faster), e.high*math.Log(faster)
	return Share{min(atLow, atHigh), max(atLow, atHigh)}
}
