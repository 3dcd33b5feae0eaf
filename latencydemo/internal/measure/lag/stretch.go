package lag

import (
	"cmp"
	"slices"
	"time"
)

// stretch is a time in which a system was behind.
type stretch struct {
	points []point // the first is the last at which it was not
	past   []point // all up to that one
}

// lastStretch returns the stretch from the last time at which the lag was at its lowest in points[from:].
func lastStretch(points []point, from int) stretch {
	low, first := lowest(points[from:]), len(points)-1
	for points[first].lag > low+level {
		first--
	}
	return stretch{points: points[first:], past: points[:first+1]}
}

func (t stretch) last() point           { return t.points[len(t.points)-1] }
func (t stretch) length() time.Duration { return t.last().at - t.points[0].at }

func (t stretch) describe() *Growth {
	g := &Growth{For: t.length()}
	for _, p := range t.points {
		g.To = max(g.To, p.at-p.due)
	}
	return g
}

// grows reports whether the lag rose by more than least, apart from what stalls explain, and was still rising in the second half.
func (t stretch) grows(least time.Duration) bool {
	const clockDrift = 4000 // the clocks of two machines may part by one in so many
	if len(t.points) < fewestPoints {
		return false
	}
	least += t.length() / clockDrift
	base, middle := t.points[0].lag, t.middle()
	gain, steady := gainOf(t.points), t.steadyGain()
	stayedBehind := lowest(t.points[middle:])-base >= min(max(gain, steady)/5, least)
	stillRising := highest(t.points[middle+1:])-highest(t.points[:middle+1]) > least/4
	// Two stalls are enough, if the second finds much of the first not yet made up for.
	stallsAddUp := t.length() >= longestNoise && gain > max(least, largestJump(t.points)/4) && t.last().lag-base > least
	return stayedBehind && stillRising && (steady > least || stallsAddUp) && !t.hasPrecedent(max(gain, steady))
}

// middle returns the index of the last point in the first half of the time. It is never the last of all.
func (t stretch) middle() int {
	half, i := t.points[0].at+t.length()/2, 0
	for i+2 < len(t.points) && t.points[i+1].at <= half {
		i++
	}
	return i
}

// steadyGain returns the lag that was gained and never made up for, without the share of the few largest jumps.
func (t stretch) steadyGain() time.Duration {
	const forgiven = 3
	var jumps []time.Duration
	floors := floorsOf(t.points)
	for i := 1; i < len(floors); i++ {
		if jump(t.points[i-1], t.points[i]) > 0 {
			jumps = append(jumps, floors[i]-floors[i-1])
		}
	}
	slices.Sort(jumps)
	gain := t.last().lag - t.points[0].lag
	for _, j := range jumps[max(0, len(jumps)-forgiven):] {
		gain -= j
	}
	return gain
}

// comesBack reports whether the lag has fallen from its peak.
func (t stretch) comesBack() bool {
	return highest(t.points)-t.last().lag > max(level, gainOf(t.points)/5)
}

// hasPrecedent reports whether the system has come back from about as large a gain before, as one does that slows down now and then.
func (t stretch) hasPrecedent(gain time.Duration) bool {
	floors, from := floorsOf(t.past), 0
	for i, p := range t.past {
		if p.lag > floors[i]+level {
			continue
		}
		madeUp := gainOf(t.past[from:i+1]) - (p.lag - t.past[from].lag)
		if madeUp > MinGrowth && gain <= madeUp+madeUp/4 {
			return true
		}
		from = i
	}
	return false
}

// longestStall returns the largest rise in a time in which next to nothing moved.
func (t stretch) longestStall() (longest time.Duration) {
	for i := 1; i < len(t.points); i++ {
		before, p := t.points[i-1], t.points[i]
		if rise := p.lag - before.lag; rise > (p.at-before.at)*2/3 {
			longest = max(longest, rise)
		}
	}
	return longest
}

// gainOf returns by how much the lag rose from the first point to its peak, without the largest jump.
func gainOf(points []point) time.Duration {
	return highest(points) - points[0].lag - largestJump(points)
}

func largestJump(points []point) (largest time.Duration) {
	for i := 1; i < len(points); i++ {
		largest = max(largest, jump(points[i-1], points[i]))
	}
	return largest
}

// jump returns the rise from one point to the next if it may be a stall, and otherwise 0.
func jump(before, p point) time.Duration {
	if rise := p.lag - before.lag; rise > min(MinGrowth, (p.at-before.at)/2) {
		return rise
	}
	return 0
}

// floorsOf returns for each point the part of its lag that is never made up for.
func floorsOf(points []point) []time.Duration {
	floors := make([]time.Duration, len(points))
	floor := points[len(points)-1].lag
	for i, p := range slices.Backward(points) {
		floor = min(floor, p.lag)
		floors[i] = floor
	}
	return floors
}

func byLag(a, b point) int                 { return cmp.Compare(a.lag, b.lag) }
func lowest(points []point) time.Duration  { return slices.MinFunc(points, byLag).lag }
func highest(points []point) time.Duration { return slices.MaxFunc(points, byLag).lag }
