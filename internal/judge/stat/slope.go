package stat

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/stat/distuv"
)

// Point is an observation of Y at X. Both must be finite.
type Point struct{ X, Y float64 }

// maxStratum limits the points that are compared with each other, so that the work grows only as their number does.
const maxStratum = 24

// SlopeWithin returns the slope of Y over X that the groups share, with its interval. Only points of one group are compared, so
// no difference between the groups can bend it. It rests on ranks, and a few points far off the line hardly move it.
//
// The slope is NaN if X varies in no group. A bound is infinite if the points are too few for it.
//
// Source: Sievers, Weighted Rank Statistics for Simple Linear Regression, JASA 73 (1978), with van Elteren's weights for strata.
func SlopeWithin(groups [][]Point, level float64) (slope float64, iv Interval) {
	type line struct{ slope, weight float64 }
	var lines []line
	var total, variance float64
	for _, group := range groups {
		for stratum := range slices.Chunk(group, maxStratum) {
			perPoint := 1 / float64(len(stratum)+1)
			for i, a := range stratum {
				for _, b := range stratum[:i] {
					if dx := a.X - b.X; dx != 0 {
						weight := perPoint * math.Abs(dx)
						lines = append(lines, line{(a.Y - b.Y) / dx, weight})
						total, variance = total+weight, variance+perPoint*dx*dx/3
					}
				}
			}
		}
	}
	iv = Interval{Low: math.Inf(-1), High: math.Inf(1), Coverage: level}
	if len(lines) == 0 {
		return math.NaN(), iv
	}
	slices.SortFunc(lines, func(a, b line) int { return cmp.Compare(a.slope, b.slope) })
	atWeight := func(weight float64) float64 {
		for _, l := range lines {
			if weight -= l.weight; weight <= 0 {
				return l.slope
			}
		}
		return lines[len(lines)-1].slope
	}
	if reach := distuv.UnitNormal.Quantile((1+level)/2) * math.Sqrt(variance); reach < total {
		iv.Low, iv.High = atWeight((total-reach)/2), atWeight((total+reach)/2)
	}
	return atWeight(total / 2), iv
}
