package drift

import (
	"math"
	"time"

	"felix/internal/record/runrecord"
)

// figure is something that can drift. Its curve rises when it gets worse.
type figure struct {
	of runrecord.DriftOf
	// pointOf sums up a part of the curve.
	pointOf func(curve) point
	// least returns the rise that is a drift, in a stretch that begins at the given value.
	least func(stretch curve, from float64) float64
	// noticeable is the smallest such rise in any stretch. A run that is too short for a drift is not level by that.
	noticeable func(length, from float64) float64
	// provable is the share of that from which a steady rise can break a limit.
	provable float64
	// timed says that the figure is a measure of speed, and so has noise and depends on the machine.
	timed bool
}

// driftShare is by how much a measure of speed must change.
const driftShare = 0.2

func timedFigure(of runrecord.DriftOf, least float64) *figure {
	noticeable := func(_, from float64) float64 { return max(least, driftShare*math.Abs(from)) }
	return &figure{
		of: of, pointOf: curve.middle, provable: 0.25, timed: true, noticeable: noticeable,
		least: func(stretch curve, from float64) float64 { return noticeable(stretch.length(), from) },
	}
}

var (
	latency   = timedFigure(runrecord.DriftLatency, float64(50*time.Microsecond))
	rate      = timedFigure(runrecord.DriftRate, 1)
	serverCPU = timedFigure(runrecord.DriftServerCPU, 0.03)
	// Garbage comes and goes above what is in use, so the troughs tell of a leak.
	memory = &figure{of: runrecord.DriftServerMemory, pointOf: curve.lowest, least: leastLeak, noticeable: noticeableBytes, provable: 1}
)

// noticeableBytes does not depend on the size of the server, since a leak does not.
func noticeableBytes(length, _ float64) float64 {
	const bytes, bytesPerHour = 1.5e6, 1e6
	return max(bytes, bytesPerHour*length/float64(time.Hour))
}

// leastLeak takes a small rise for a leak only by its part after the time in which sound servers grow like that too.
func leastLeak(stretch curve, from float64) float64 {
	const (
		warm        = float64(150 * time.Second) // Go collects garbage at least every two minutes
		shortest    = float64(85 * time.Second)
		bytesAtOnce = 8e6
		// The heaps of sound servers creep for some minutes more.
		creepPerMinute, mostCreep = 0.65e6, 4e6
	)
	length, atOnce := stretch.length(), max(bytesAtOnce, driftShare*from)
	if late := min(length, stretch.last().at-warm); late >= shortest {
		creep := min(mostCreep, creepPerMinute*late/minute)
		return min(atOnce, max(creep, noticeableBytes(late, from))*length/late)
	}
	return atOnce
}

// judge returns the course of a curve that has at least fewestBins points. The rise is set if that is CourseGrows.
func (f *figure) judge(c curve) (runrecord.Trend, rise) {
	found, doubt := f.findRise(c)
	if found.parts > 0 && doubt == "" {
		return found.trend(), found
	}
	trend := f.describe(c)
	if doubt != "" {
		trend.Course, trend.Doubt = runrecord.CourseUndecided, doubt
		trend.Slope.PerMinute, trend.Slope.Most = found.slope*minute, max(trend.Slope.Most, (found.slope+found.doubt)*minute)
	}
	return trend, rise{}
}

// describe returns the course of a curve that has no steady rise.
func (f *figure) describe(c curve) runrecord.Trend {
	afterStart := c[len(c)/10:]
	swing := afterStart.swing()
	parts := f.evenParts(c, swing)
	n := len(parts)
	half, quarter := parts[(n-1)/2:], parts[min(n-2, n*3/4):]
	least := f.noticeable(c.length(), parts[0].value)

	// Steps may be far apart, so a rest counts as the end of a rise only if it is longer than any before.
	const stepsInRise, longerRest, longRest = 8, 1.5, 0.39
	floor := parts.floor()
	whole, late := floor.last().value-floor[0].value, floor.last().value-floor[(n+2)/4].value
	rested := false
	if whole >= least {
		between, rest := parts.pauses(max(whole/stepsInRise, least/3), math.Inf(1))
		rested = rest >= c.length()/5 && rest > longerRest*between || rest >= longRest*c.length() && rest > between
	}
	tail := half
	if rested {
		tail = quarter
	}
	slope, doubt := tail.slope(), f.slopeDoubt(tail)
	most := max(0, slope, slopeBetween(tail[0], tail.last()), quarter.slope())
	stillRises := most*c.length() >= least && (!f.timed || most > doubt)

	trend := runrecord.Trend{Course: runrecord.CourseLevel, Parts: n}
	switch {
	case late >= least && !rested || stillRises && slope*c.length() >= least:
		trend.Course, trend.Doubt = runrecord.CourseUndecided, runrecord.DoubtShort
		if f.timed && followsMachine(afterStart, afterStart.slope()) {
			trend.Doubt = runrecord.DoubtMachine
		} else if parts[:n/2].negated().lowest().value <= -parts.last().value {
			trend.Doubt = runrecord.DoubtReturns
		}
		most = max(most, late/floor[(n+2)/4:].length())
	case !f.timed && swing >= least:
		trend.Course = runrecord.CourseSawtooth
	case whole >= least:
		trend.Course = runrecord.CourseLevelsOff
	}
	trend.Slope = &runrecord.Slope{PerMinute: slope * minute, Least: min(0, slope-doubt) * minute, Most: (most + doubt) * minute}
	return trend
}

// evenParts cuts a curve into as many parts as leave its teeth out.
func (f *figure) evenParts(c curve, swing float64) (parts curve) {
	const leftOfSwing = 0.05
	atMiddle := func(part curve) point { return point{at: part.middle().at, value: f.pointOf(part).value} }
	for _, n := range []int{20, 10, 6, fewestBins} {
		parts = c.parts(n, atMiddle)
		lastTooth := min(swing, parts.last().value-parts[len(parts)-2].value) // may have had no time to fall
		if f.timed || max(parts[1:].swing(), lastTooth) <= max(leftOfSwing*swing, f.noticeable(c.length(), 0)) {
			break
		}
	}
	return parts
}

// memoryGrain is what an allocator takes from the kernel at once, at least. A smaller leak need not show.
const memoryGrain = 256 << 10

// slopeDoubt returns by how much the slope of some parts may be wrong.
func (f *figure) slopeDoubt(parts curve) float64 {
	const (
		deviations = 2
		binWidth   = 0.016 // of a histogram, as a share of the value
	)
	grain := float64(memoryGrain)
	if f.timed {
		grain = binWidth * math.Abs(parts.last().value)
	}
	// The error of a fitted slope, times the length, is the noise times the root of 12/n.
	noise := parts.scatter(parts.slope()) * math.Sqrt(12/float64(len(parts)))
	return max(grain, deviations*noise) / parts.length()
}

// setEnds states a figure at the start and the end of a run.
func setEnds(t *runrecord.Trend, c curve) {
	if len(c) < 2 {
		return
	}
	const shareOfEnd = 20
	n := max(1, len(c)/shareOfEnd)
	first, last := c[:n].middle(), c[len(c)-n:].middle()
	t.From, t.To, t.Ns = first.value, last.value, int64(last.at-first.at)
}
