package drift

import (
	"cmp"
	"math"
	"slices"
	"time"

	"felix/internal/judge/stat"
)

const minute = float64(time.Minute)

// point is a figure at one time.
type point struct {
	at, value float64
	machine   machine
}

// curve is in chronological order.
type curve []point

func (c curve) last() point { return c[len(c)-1] }

// length returns the time that the curve stands for, which includes half a step at each end.
func (c curve) length() float64 {
	return (c.last().at - c[0].at) * float64(len(c)) / float64(max(1, len(c)-1))
}

func (c curve) values() []float64 {
	values := make([]float64, len(c))
	for i, p := range c {
		values[i] = p.value
	}
	return values
}

// mapped returns a copy with other values.
func (c curve) mapped(value func(i int, p point) float64) curve {
	changed := slices.Clone(c)
	for i, p := range c {
		changed[i].value = value(i, p)
	}
	return changed
}

func (c curve) negated() curve { return c.mapped(func(_ int, p point) float64 { return -p.value }) }

// floor returns the lowest value from each point on.
func (c curve) floor() curve {
	floor := slices.Clone(c)
	for i := len(floor) - 2; i >= 0; i-- {
		floor[i].value = min(floor[i].value, floor[i+1].value)
	}
	return floor
}

// lowest returns the point with the lowest value, and of several the first.
func (c curve) lowest() point {
	return slices.MinFunc(c, func(a, b point) int { return cmp.Compare(a.value, b.value) })
}

// middle returns the median, at the middle of the time.
func (c curve) middle() point {
	return point{at: (c[0].at + c.last().at) / 2, value: stat.Median(c.values())}
}

// parts cuts the curve into n parts, and returns one point for each.
func (c curve) parts(n int, pointOf func(curve) point) (parts curve) {
	n = min(n, len(c))
	for i := range n {
		parts = append(parts, pointOf(c[i*len(c)/n:(i+1)*len(c)/n]))
	}
	return parts
}

// deepestFall returns by how much a value lies below an earlier one, at most.
func (c curve) deepestFall() (fall float64) {
	highest := math.Inf(-1)
	for _, p := range c {
		highest = max(highest, p.value)
		fall = max(fall, highest-p.value)
	}
	return fall
}

// swing returns how far the curve goes both up and down.
func (c curve) swing() float64 { return min(c.deepestFall(), c.negated().deepestFall()) }

// longestGap returns the longest time without a point, from 0 until the end.
func (c curve) longestGap(endNs int64) float64 {
	gap := max(c[0].at, float64(endNs)-c.last().at)
	for i := 1; i < len(c); i++ {
		gap = max(gap, c[i].at-c[i-1].at)
	}
	return gap
}

// endsUnseen reports whether the curve has a gap that is longer than all the time after it, which then cannot show what has begun
// in the gap.
func (c curve) endsUnseen(endNs int64) bool {
	const usualSteps, shortestGap = 2.5, float64(4 * time.Second)
	end := float64(endNs)
	steps := c.mapped(func(i int, p point) float64 {
		if i == len(c)-1 {
			return end - p.at
		}
		return c[i+1].at - p.at
	})
	longestUsual := max(shortestGap, usualSteps*stat.Median(steps.values()))
	return slices.ContainsFunc(steps, func(step point) bool { return step.value > max(longestUsual, end-step.at-step.value) })
}

func slopeBetween(a, b point) float64 { return (b.value - a.value) / (b.at - a.at) }

// slope returns the median of the slopes between all pairs of points (the Theil-Sen estimator), in a ns.
func (c curve) slope() float64 {
	var slopes []float64
	for i, later := range c {
		for _, earlier := range c[:i] {
			slopes = append(slopes, slopeBetween(earlier, later))
		}
	}
	return stat.Median(slopes)
}

// scatter returns the typical distance of the points from a line with the given slope. For normal noise, it is the deviation.
func (c curve) scatter(slope float64) float64 {
	const perMedianDistance = 1.48
	rest := c.mapped(func(_ int, p point) float64 { return p.value - slope*p.at })
	centre := stat.Median(rest.values())
	return perMedianDistance * stat.Median(rest.mapped(func(_ int, p point) float64 { return math.Abs(p.value - centre) }).values())
}

// pauses measures for how long the floor of the curve takes to rise by step. It returns the longest such time that ends before the
// moment, and the longest of the others, which includes the time after the last rise.
func (c curve) pauses(step, moment float64) (early, late float64) {
	floor := c.floor()
	from := floor[0]
	for _, p := range floor {
		if p.value < from.value+step {
			continue
		}
		if p.at < moment {
			early = max(early, p.at-from.at)
		} else {
			late = max(late, p.at-from.at)
		}
		from = p
	}
	return early, max(late, floor.last().at-from.at)
}
