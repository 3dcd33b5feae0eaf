package drift

import (
	"slices"
	"sort"
	"time"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

// fewestBins is the fewest points that can show a steady rise.
const fewestBins = 4

// rise is a steady rise that lasts until the end of a curve.
type rise struct {
	since        float64
	from, to     float64
	fromAt       float64
	slope, doubt float64 // in a ns; doubt is by how much the slope may be wrong
	parts        int     // in which it was found; 0 for no rise
	isDrift      bool    // it is large enough for that
}

func (s rise) trend() runrecord.Trend {
	trend := runrecord.Trend{Course: runrecord.CourseLevel, Parts: s.parts, Slope: &runrecord.Slope{
		PerMinute: s.slope * minute, Least: max(0, s.slope-s.doubt) * minute, Most: (s.slope + s.doubt) * minute,
	}}
	if s.isDrift {
		trend.Course = runrecord.CourseGrows
	}
	return trend
}

// remainder returns what is left of a drift in a curve from which something was subtracted, if both its halves still make one.
func (f *figure) remainder(s rise, c curve) (left rise, ok bool) {
	stretch := c[sort.Search(len(c), func(i int) bool { return c[i].at >= s.since }):]
	parts := stretch.parts(s.parts, f.pointOf)
	n := len(parts)
	s.from, s.fromAt, s.to, s.slope, s.doubt = parts[0].value, parts[0].at, parts.last().value, parts.slope(), f.slopeDoubt(parts)
	slower := min(s.slope, slopeBetween(parts[0], parts[n/2]), slopeBetween(parts[(n-1)/2], parts.last()))
	return s, slower*stretch.length() >= f.least(stretch, s.from)
}

// findRise looks for a steady rise in the whole curve, and then in ever shorter stretches at its end. With a doubt, the rise may be
// none of the server's own.
func (f *figure) findRise(c curve) (found rise, doubt runrecord.Doubt) {
	const shortest = float64(runrecord.MinGrowthTime - 2*time.Second) // without the bins at its ends
	for _, share := range []float64{1, 0.85, 0.7, 0.6, 0.5, 1. / 3, 1. / 4, 1. / 8, 1. / 16} {
		start := len(c) - int(share*float64(len(c)))
		before, stretch := c[:start], c[start:]
		if len(stretch) < fewestBins || stretch.length() < shortest {
			break
		}
		s := f.riseIn(before, stretch)
		if s.parts == 0 {
			continue
		}
		why := f.doubtAbout(s, before, stretch)
		if why == "" && s.isDrift {
			return s, ""
		}
		if found.parts == 0 && (why == "" || s.isDrift) {
			found, doubt = s, why
		}
	}
	return found, doubt
}

// riseIn returns the steady rise of a stretch, if it has one. Its parts must be longer than the teeth and the steps of the curve,
// so it tries several numbers of them.
func (f *figure) riseIn(before, stretch curve) rise {
	for _, n := range []int{10, 8, 7, 6, 5, fewestBins} {
		if n > len(stretch) || n == fewestBins && len(before) > 0 {
			continue
		}
		parts := stretch.parts(n, f.pointOf)
		if !risesEvenly(parts) {
			continue
		}
		slope := parts.slope()
		total, least := slope*stretch.length(), f.least(stretch, parts[0].value)
		if total < f.provable*least || slows(before, parts, f) || f.hasStopped(stretch, total) {
			continue
		}
		// A few parts often rise by chance, above all if they are the troughs of far larger teeth.
		const fewTroughs = 6
		if byChance := n == fewestBins || n <= fewTroughs && !f.timed && stretch.swing() > total/2; byChance && !isStraight(parts, slope) {
			continue
		}
		const signalToNoise = 5
		if f.timed && total < signalToNoise*stretch.parts(2*n, f.pointOf).scatter(slope) {
			continue
		}
		s := rise{from: parts[0].value, fromAt: parts[0].at, to: parts.last().value, slope: slope, doubt: f.slopeDoubt(parts), parts: n, isDrift: total >= least}
		if len(before) > 0 {
			s.since = stretch[0].at
		}
		return s
	}
	return rise{}
}

// risesEvenly reports whether each part lies above the one before by about as much. A step does not, nor does most noise.
func risesEvenly(parts curve) bool {
	const least, most = 0.25, 3.0 // of the usual rise; one part may have two steps where the next has one
	var rises []float64
	for i := 1; i < len(parts); i++ {
		rises = append(rises, parts[i].value-parts[i-1].value)
	}
	usual := stat.Median(rises)
	return usual > 0 && slices.Min(rises) >= least*usual && slices.Max(rises) <= most*usual
}

// isStraight reports whether all parts lie close to a line with the given slope.
func isStraight(parts curve, slope float64) bool {
	const shareOfRise = 0.3 // from one part to the next
	rest := parts.mapped(func(_ int, p point) float64 { return p.value - slope*p.at }).values()
	return slices.Max(rest)-slices.Min(rest) <= shareOfRise*slope*parts.length()/float64(len(parts))
}

// slows reports whether the rise gets ever slower, as it does when a cache fills. A leak that follows such a fill keeps its pace.
func slows(before, parts curve, f *figure) bool {
	const (
		slower, slowerAfterFill = 0.75, 0.92
		fill                    = 1.2 // times the present slope
	)
	n := len(parts)
	pace := slopeBetween(parts[(n-1)/2], parts.last()) / slopeBetween(parts[0], parts[n/2])
	step := parts.length() / float64(n)
	earlier := slices.DeleteFunc(slices.Clone(before), func(p point) bool { return p.at < parts[0].at-max(parts.length()/2, 2*step) })
	if len(earlier) > 0 && slopeBetween(f.pointOf(earlier[:(len(earlier)+1)/2]), parts[0]) > fill*parts.slope() {
		return pace < slowerAfterFill
	}
	return pace < slower
}

// hasStopped reports whether a stretch that rises by total rests near its end for far longer than it did before. The lowest values
// of the parts do not show that.
func (f *figure) hasStopped(stretch curve, total float64) bool {
	const steps, longer, leastShare = 50, 2, 1. / 12
	if f.timed {
		return false
	}
	early, late := stretch.pauses(total/steps, stretch.last().at-stretch.length()/10)
	return late > max(longer*early, leastShare*stretch.length())
}

// doubtAbout says why a steady rise may be no drift, or returns "".
func (f *figure) doubtAbout(s rise, before, stretch curve) runrecord.Doubt {
	// What the server held or took while it started is no level of the run.
	if earlier := before[min(len(before), (len(before)+len(stretch))/10):]; len(earlier) > 0 {
		levels := earlier.parts(max(1, s.parts*len(earlier)/len(stretch)), f.pointOf)
		highest := slices.Max(levels.values())
		if s.to-highest < max((s.to-s.from)/3, levels.deepestFall()/2) {
			return runrecord.DoubtReturns
		}
	}
	switch {
	case f.timed && followsMachine(stretch, s.slope):
		return runrecord.DoubtMachine
	case !f.timed && awaitsFirstCollection(slices.Concat(before, stretch)):
		return runrecord.DoubtShort
	}
	return ""
}

// awaitsFirstCollection reports whether a small server has grown from its start, and by less than Go allocates before it first
// collects garbage. Under a light load, that takes any time.
func awaitsFirstCollection(c curve) bool {
	const smallServer, firstHeap = 32e6, 4 << 20
	grown := c.last().value - c[0].value
	return c[0].value < smallServer && grown < firstHeap && c[len(c)/2].value-c[0].value >= grown/3
}
