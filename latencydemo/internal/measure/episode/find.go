package episode

import (
	"cmp"
	"iter"
	"slices"

	"felix/internal/judge/causes"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
)

// MaxEpisodes is the most episodes that Find returns.
const MaxEpisodes = 200

// Find returns the worst episodes of r in chronological order, without their clock times, and the totals of all. An even run
// has neither.
func Find(r *Run) ([]runrecord.Episode, *runrecord.EpisodeTotals) {
	if r.Case.Load == workload.LoadBurst || r.Turns && r.Case.MeasuresThroughput() {
		return nil, nil // their queues fill and drain by design
	}
	latency, ok := r.usualLatency()
	if !ok {
		return nil, nil
	}
	f := finder{Run: r, usualNs: latency.typical, lateNs: latency.limit(minLate), raisedNs: latency.limit(minRaised)}
	if r.Untimed {
		f.lateNs, f.raisedNs = forever, forever
	}
	f.findStretches()
	if len(f.planned)+len(f.unplanned) == 0 {
		return nil, nil
	}
	f.countMessages()
	episodes := f.episodes()
	totals := &runrecord.EpisodeTotals{UncountedNs: f.unlistedNs, ByCause: map[runrecord.EpisodeCause]int{}}
	totals.Recurring, totals.PeriodNs = markRecurring(episodes)
	if r.Wanted != nil {
		episodes = slices.DeleteFunc(episodes, func(e runrecord.Episode) bool { return !r.Wanted(Span{From: e.AtNs, To: e.AtNs + e.DurationNs}) })
	}
	totals.Count = len(episodes)
	var aboveP99 int64
	for i := range episodes {
		totals.Messages += episodes[i].Messages
		totals.ByCause[episodes[i].Cause]++
		totals.AddStall(&episodes[i])
		aboveP99 += episodes[i].AboveP99
	}
	if f.allAboveP99 > 0 {
		totals.TailShare = new(min(1, float64(aboveP99)/float64(f.allAboveP99))) // the peaks of a long run estimate their part
	}
	if len(episodes) <= MaxEpisodes {
		totals.ByCause = nil // the list tells
	}
	return runrecord.WorstEpisodes(episodes, MaxEpisodes), totals
}

// finder is the state of one call of Find.
type finder struct {
	*Run
	usualNs, raisedNs, lateNs int64 // latencies

	planned, unplanned []stretch // each joined; the planned ones are those of subscribers that are held back
	subscribers        int
	allAboveP99        int64
	unlistedNs         int64 // the longest wait that would have made an episode, but whose time the series had no room for
}

// lateWait returns the wait of the slowest message, if that was late.
func (f *finder) lateWait(a *measure.Arrivals) (w causes.Stall, ok bool) {
	m := &a.Slowest
	return causes.Stall{Span: Span{From: m.DueNs, To: m.DueNs + m.LatencyNs}, ExcessNs: m.LatencyNs - f.usualNs, SentLateNs: m.SentLateNs}, m.LatencyNs > f.lateNs
}

// silentWait returns the longest time without a delivery, if it exceeds limit and began under the full load.
func (f *finder) silentWait(a *measure.Arrivals, typical, limit int64) (w causes.Stall, ok bool) {
	if a.SilenceNs <= limit {
		return w, false
	}
	s, offered := f.whileOffered(a)
	return causes.Stall{Span: s, ExcessNs: s.Length() - typical}, offered && s.Length() > limit && s.From < f.LoadEndNs
}

// findStretches sets planned and unplanned.
func (f *finder) findStretches() {
	var planned, unplanned pile
	var own []stretch
	byLatency := !f.Case.MeasuresThroughput() // otherwise the latencies are those of full queues
	counts := make([]raisedCount, len(f.Merged.Intervals))
	for id, arrivals := range f.Merged.Subscribers() {
		f.subscribers++
		holds := f.holdsOf(id)
		typical, limit := f.silenceLimit(arrivals)
		own = own[:0]
		for i := range arrivals {
			a := &arrivals[i]
			for peak := range a.Peaks() {
				if w, ok := f.lateWait(peak); ok && byLatency {
					own = extended(own, stretch{Span: w.Span, worst: w})
				}
				if w, ok := f.silentWait(peak, typical, limit); ok {
					own = extended(own, stretch{Span: w.Span, worst: w})
				}
			}
			if flagAt(holds, f.waitingTime(a)) == "" {
				f.noteUnlisted(a, byLatency, limit)
			}
			if c := &counts[a.Index]; byLatency && flagAt(holds, f.waitingTime(a)) == "" {
				c.all, c.raised, c.late = c.all+a.Messages, c.raised+a.Above(f.raisedNs), c.late || a.MaxNs > f.lateNs
			}
		}
		for _, s := range joined(own) {
			if s.flag = flagAt(holds, s.Span); s.flag != "" {
				planned.add(s)
			} else {
				unplanned.add(s)
			}
		}
	}
	unplanned.add(f.raisedStretches(counts)...)
	unplanned.add(f.lowRateStretches()...)
	f.planned, f.unplanned = planned.join(), f.withoutBursts(unplanned.join())
	if workload.Has(f.Case, workload.PlannedOverrun) {
		lastDoubling := f.LoadEndNs - int64(f.Case.Ramp)
		f.unplanned = slices.DeleteFunc(f.unplanned, func(s stretch) bool { return s.To > lastDoubling })
	}
}

func (f *finder) noteUnlisted(a *measure.Arrivals, byLatency bool, silenceLimit int64) {
	if byLatency && a.UnlistedWaitNs > f.lateNs {
		f.unlistedNs = max(f.unlistedNs, a.UnlistedWaitNs)
	}
	if a.UnlistedSilenceNs > silenceLimit {
		f.unlistedNs = max(f.unlistedNs, a.UnlistedSilenceNs)
	}
}

// partsOf yields the parts of each interval that belong to at most one stretch.
func (f *finder) partsOf(arrivals []measure.Arrivals, holds []hold) iter.Seq[*measure.Arrivals] {
	return func(yield func(*measure.Arrivals) bool) {
		for i := range arrivals {
			a := &arrivals[i]
			if s := f.stretchAt(f.interval(a.Index), holds); s != nil && s.Contains(f.interval(a.Index)) {
				if !yield(a) {
					return
				}
				continue
			}
			for peak := range a.Peaks() {
				if !yield(peak) {
					return
				}
			}
		}
	}
}

// countMessages tells each stretch which messages and subscribers it has delayed.
func (f *finder) countMessages() {
	number := 0
	for id, arrivals := range f.Merged.Subscribers() {
		number++
		holds := f.holdsOf(id)
		typical, limit := f.silenceLimit(arrivals)
		for i := 0; i < len(arrivals) && f.P99Ns > 0; i++ {
			f.allAboveP99 += arrivals[i].Above(f.P99Ns)
		}
		for a := range f.partsOf(arrivals, holds) {
			if w, ok := f.silentWait(a, typical, limit); ok {
				if s := f.stretchAt(w.Span, holds); s != nil {
					s.silentNs = max(s.silentNs, w.Length())
					s.noteHit(number, id)
				}
			}
			if s := f.countDelayed(a, holds); s != nil {
				s.noteHit(number, id)
			}
			if s := touching(f.planned, f.waitingTime(a)); s != nil && flagAt(holds, s.Span) == "" && !f.Untimed {
				s.othersMaxNs = new(max(optional.OrZero(s.othersMaxNs), a.MaxNs))
			}
		}
	}
}

// countDelayed adds the messages of a to the stretch that has delayed them. It returns that stretch if they were delayed as much
// as those that make it one.
func (f *finder) countDelayed(a *measure.Arrivals, holds []hold) *stretch {
	if a.MaxNs <= f.raisedNs {
		return nil
	}
	w, late := f.lateWait(a)
	if a.Slowest.LatencyNs == 0 {
		w.Span = f.interval(a.Index)
	}
	s := f.stretchAt(w.Span, holds)
	if s == nil {
		return nil
	}
	s.messages += a.Above(f.raisedNs)
	if f.P99Ns > 0 {
		s.aboveP99 += a.Above(max(f.P99Ns, f.raisedNs))
	}
	if a.MaxNs > s.maxNs {
		s.maxNs, s.slowest = a.MaxNs, a.Slowest
	}
	if !late && !s.raised {
		return nil
	}
	return s
}

// stretchAt returns the stretch to which a wait of a subscriber with the given holds belongs, or nil.
func (f *finder) stretchAt(wait Span, holds []hold) *stretch {
	if s := touching(f.planned, wait); s != nil && flagAt(holds, s.Span) != "" {
		return s
	}
	return touching(f.unplanned, wait)
}

// episodes gives each stretch its cause. A subscriber that does not read can hold up the others, and the server then has nothing
// to do. So what happens during a hold is part of it, unless there is proof of another cause.
func (f *finder) episodes() (episodes []runrecord.Episode) {
	usualFor := f.usualFor()
	for i := range f.unplanned {
		s := &f.unplanned[i]
		cause, evidence, final := f.explain(s, usualFor(s.Span))
		held := touching(f.planned, s.Span)
		lostInBurst := cause == runrecord.EpisodeNetwork && f.endsStall(s.Span)
		if held != nil && (cause == runrecord.EpisodeUnknown || evidence.Sign == runrecord.SignAsleep || lostInBurst) {
			held.messages += s.messages
			held.aboveP99 += s.aboveP99
			continue
		}
		if !final {
			cause, evidence = runrecord.EpisodeUnknown, runrecord.Evidence{}
		}
		episodes = append(episodes, f.episode(s, cause, evidence))
	}
	for i := range f.planned {
		s := &f.planned[i]
		episodes = append(episodes, f.episode(s, runrecord.EpisodeBench, runrecord.Evidence{Sign: runrecord.SignPlanned, Planned: s.flag}))
	}
	slices.SortStableFunc(episodes, func(a, b runrecord.Episode) int { return cmp.Compare(a.AtNs, b.AtNs) })
	return episodes
}

func (f *finder) episode(s *stretch, cause runrecord.EpisodeCause, evidence runrecord.Evidence) runrecord.Episode {
	from := max(0, s.From)
	e := runrecord.Episode{
		AtNs: from, DurationNs: s.To - from, Cause: cause, Evidence: evidence,
		Messages: s.messages, MaxNs: s.maxNs, AboveP99: s.aboveP99, SilentNs: s.silentNs,
	}
	if 2*s.silentNs < s.Length() { // otherwise the silence says it all
		e.Rate = s.rate
	}
	if m := s.slowest; m.LatencyNs > 0 {
		e.Slowest = &runrecord.EpisodeMessage{Publisher: m.Publisher, Stream: m.Stream, Seq: m.Seq, DueNs: m.DueNs}
	}
	hitKnown := s.hit == f.subscribers || s.hit > 0 && (s.flag != "" || 2*f.unlistedNs <= s.Length())
	if f.subscribers > 1 && !workload.Has(f.Case, workload.NoDeliveries) && hitKnown && (e.Rate == nil || s.flag != "") {
		e.Hit = &runrecord.EpisodeHit{Count: s.hit, Of: f.subscribers}
		if s.hit < f.subscribers {
			e.Hit.IDs, e.Hit.OthersMaxNs = s.hitIDs, s.othersMaxNs
		}
	}
	return e
}
