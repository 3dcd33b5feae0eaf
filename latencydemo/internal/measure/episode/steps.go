package episode

import (
	"iter"
	"maps"
	"math"
	"slices"
	"sort"
	"time"

	"felix/internal/judge/causes"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
)

// Under a rate profile, messages queue behind each other in a higher step, and none come in a step of rate 0. Neither is an
// episode. A stall shows all the same: nothing arrives although messages wait, or one turn of a step is far worse than the others.

// stepHabit is what one step of a profile usually does to the latency. A field is nil if the run has too little to tell.
type stepHabit struct {
	interval *usual // of the slowest message in each of its intervals
	turn     *usual // of the slowest message that was due in each of its turns
}

// stepHabits returns the habit of each step.
func (f *finder) stepHabits() []stepHabit {
	profile := f.Case.RateProfile
	intervals, turns := make([][]float64, len(profile)), make([]map[time.Duration]float64, len(profile))
	for i := range turns {
		turns[i] = map[time.Duration]float64{}
	}
	for i, iv := range f.Merged.Intervals {
		if iv.MaxNs == nil {
			continue
		}
		middle := (f.interval(i).From + f.interval(i).To) / 2
		step, begin := profile.StepAround(time.Duration(max(0, middle-*iv.MaxNs)))
		intervals[step] = append(intervals[step], float64(*iv.MaxNs))
		turns[step][begin] = max(turns[step][begin], float64(*iv.MaxNs))
	}
	usualIfKnown := func(highest []float64) *usual {
		if len(highest) < fewestIntervals {
			return nil
		}
		return new(usualOf(highest))
	}
	habits := make([]stepHabit, len(profile))
	for i := range habits {
		habits[i] = stepHabit{usualIfKnown(intervals[i]), usualIfKnown(slices.Collect(maps.Values(turns[i])))}
	}
	return habits
}

// withoutBursts returns the joined stretches without what the higher steps of a profile explain.
func (f *finder) withoutBursts(all []stretch) []stretch {
	if !f.Case.Uneven() || len(all) == 0 {
		return all
	}
	habits, stops := f.stepHabits(), f.stops()
	var kept []stretch
	for _, s := range all {
		first := sort.Search(len(stops), func(i int) bool { return stops[i].To > s.From })
		end := sort.Search(len(stops), func(i int) bool { return stops[i].From >= s.To })
		own := stops[first:max(first, end)]
		switch load := f.loadOf(s.Span, habits); {
		case load == loadCarried:
			kept = append(kept, s)
		case len(own) > 0:
			kept = append(kept, own...)
		case load == loadFallsShort:
			kept = append(kept, s)
		}
	}
	return joined(kept)
}

// burstLoad says how much of a stretch the higher steps of a profile explain.
type burstLoad int

const (
	loadCarried    burstLoad = iota // nothing: they usually make no message late
	loadFallsShort                  // a part: it began before them, or is far worse than usual
	loadExplains                    // all, unless the deliveries have stopped meanwhile
)

// loadOf compares a stretch with the habits of the higher steps that it touches. A queue that the load builds up begins with
// a step or lasts to its end. Within a step, only the latencies that it has all the time are its own.
func (f *finder) loadOf(s Span, habits []stepHabit) burstLoad {
	profile, lowest, highestNs := f.Case.RateProfile, f.Case.LowestRate(), f.highestIn(s)
	near := s.Widened(f.Merged.IntervalNs() + joinWithin)
	var usualNs, limitNs int64 // the most of any step
	firstBegin := int64(forever)
	for step, span := range stepsIn(profile, near, f.LoadEndNs) {
		habit := habits[step]
		atEdge := span.From >= near.From || span.To <= near.To
		if profile[step].Rate == lowest {
			continue
		}
		firstBegin = min(firstBegin, span.From)
		switch {
		case atEdge && habit.turn == nil:
			usualNs, limitNs = forever, forever
		case atEdge:
			usualNs, limitNs = max(usualNs, habit.turn.typical), max(limitNs, habit.turn.limit(leastAbove(highestNs, f.lateNs)))
		case habit.interval != nil:
			usualNs, limitNs = max(usualNs, habit.interval.typical), max(limitNs, habit.interval.limit(leastAbove(highestNs, f.lateNs)))
		}
	}
	switch beganBefore := s.From+f.Merged.IntervalNs()+joinWithin < firstBegin; {
	case highestNs <= limitNs && !beganBefore:
		return loadExplains
	case usualNs > f.lateNs:
		return loadFallsShort
	}
	return loadCarried
}

// leastAbove returns by how much a latency must exceed the usual to count.
func leastAbove(ns, lateNs int64) int64 {
	if ns > lateNs {
		return minLate
	}
	return minRaised
}

// stepsIn yields the index and the time of each turn of a step that touches s, and that began before the end of the load.
func stepsIn(profile workload.RateProfile, s Span, loadEndNs int64) iter.Seq2[int, Span] {
	return func(yield func(int, Span) bool) {
		for at := max(0, s.From); at <= min(s.To, loadEndNs); {
			step, begin := profile.StepAround(time.Duration(at))
			at = int64(begin + profile[step].Length)
			if !yield(step, Span{From: int64(begin), To: at}) {
				return
			}
		}
	}
}

// intervalsIn returns the first index of the intervals that overlap s, and the index after the last.
func (r *Run) intervalsIn(s Span) (first, end int) {
	n := len(r.Merged.Intervals)
	return sort.Search(n, func(i int) bool { return r.interval(i).To > s.From }), sort.Search(n, func(i int) bool { return r.interval(i).From >= s.To })
}

// highestIn returns the highest latency of the intervals that overlap s.
func (r *Run) highestIn(s Span) (ns int64) {
	for i, end := r.intervalsIn(s); i < end; i++ {
		ns = max(ns, optional.OrZero(r.Merged.Intervals[i].MaxNs))
	}
	return ns
}

// stops returns the joined times in which a subscriber that is not held back got nothing, although a message was due.
func (f *finder) stops() []stretch {
	var all pile
	for id, arrivals := range f.Merged.Subscribers() {
		holds := f.holdsOf(id)
		for i := range arrivals {
			for peak := range arrivals[i].Peaks() {
				if w, ok := f.stopIn(peak); ok && flagAt(holds, w.Span) == "" {
					all.add(stretch{Span: w.Span, worst: w})
				}
			}
		}
	}
	return all.join()
}

// stopIn returns the part of the longest silence of a in which its slowest message waited, if that alone made it late.
func (f *finder) stopIn(a *measure.Arrivals) (w causes.Stall, ok bool) {
	m := &a.Slowest
	stop := Span{From: max(a.SilenceEndNs-a.SilenceNs, m.DueNs), To: a.SilenceEndNs}
	waited := a.SilenceNs > 0 && m.LatencyNs > 0 && m.DueNs+m.LatencyNs > stop.From+stop.Length()/2
	w = causes.Stall{Span: stop, ExcessNs: stop.Length() - f.usualNs, SentLateNs: min(m.SentLateNs, stop.Length())}
	return w, waited && stop.Length() > f.lateNs
}

// behindAfterBursts reports for each interval whether it lies in the backlog of a highest step. It reports none if too few
// other intervals have deliveries to tell what is usual.
func (r *Run) behindAfterBursts() []bool {
	behind, zero := make([]bool, len(r.Merged.Intervals)), r.Merged.Window.FirstPublishAt
	for _, lag := range r.Merged.Steps.Lags {
		for i, end := r.intervalsIn(Span{From: lag.From - zero, To: lag.To - zero}); i < end; i++ {
			behind[i] = true
		}
	}
	calm := 0
	for i, iv := range r.Merged.Intervals {
		if !behind[i] && iv.MaxNs != nil {
			calm++
		}
	}
	if calm < fewestIntervals {
		clear(behind)
	}
	return behind
}

// whileOffered trims a silence of a load with a profile to begin when a message was due. ok is false if so few were due in it
// that the profile explains it.
func (r *Run) whileOffered(a *measure.Arrivals) (s Span, ok bool) {
	s = Span{From: a.SilenceEndNs - a.SilenceNs, To: a.SilenceEndNs}
	c := r.Case
	if !c.Uneven() {
		return s, true
	}
	before, within := c.OfferedBetween(0, time.Duration(s.From)), c.OfferedBetween(time.Duration(s.From), time.Duration(s.To))
	s.From = max(s.From, int64(c.Due(int64(math.Ceil(before)))))
	return s, within >= float64(longestRandomGap*c.Batch*c.AllStreams())
}

// offeredShare returns the rate that the load offers in s, as a share of its mean.
func (r *Run) offeredShare(s Span) float64 {
	if !r.Case.Uneven() {
		return 1
	}
	return r.Case.OfferedBetween(time.Duration(s.From), time.Duration(s.To)) / (r.Case.Rate * time.Duration(s.Length()).Seconds())
}

// usualFor returns a function that gives the usual state of server and machine, against which a stretch is blamed. Under a
// profile that is their state in the same step, because a higher rate takes more CPU time. A backlog counts as the highest step.
func (f *finder) usualFor() func(Span) *causes.Usual {
	stalled := func(s Span) bool { return touching(f.unplanned, s) != nil }
	if !f.Case.Uneven() {
		whole := causes.NewUsual(f.Record, &f.Observed, f.LoadEndNs, stalled)
		return func(Span) *causes.Usual { return whole }
	}
	profile, behind := f.Case.RateProfile, f.behindAfterBursts()
	rateIn := func(s Span) (rate float64) {
		for step := range stepsIn(profile, s, forever) {
			rate = max(rate, profile[step].Rate)
		}
		return rate
	}
	loadIn := func(s Span) float64 {
		if first, end := f.intervalsIn(s); first < end && behind[first] && !stalled(f.interval(first)) {
			return f.Case.PeakRate()
		}
		return rateIn(s)
	}
	byRate := map[float64]*causes.Usual{}
	return func(s Span) *causes.Usual {
		justBefore := Span{From: s.From - 2*f.Merged.IntervalNs(), To: s.From - f.Merged.IntervalNs()}
		rate := rateIn(s)
		if first, end := f.intervalsIn(justBefore); first < end && behind[first] {
			rate = f.Case.PeakRate()
		}
		if byRate[rate] == nil {
			byRate[rate] = causes.NewUsual(f.Record, &f.Observed, f.LoadEndNs, func(o Span) bool { return stalled(o) || loadIn(o) != rate })
		}
		return byRate[rate]
	}
}
