package verdict

import (
	"math"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/record/runrecord"
)

// With Spec.Watch, every metric that a case does not judge is watched. Like a scout, it holds a pass up only while it looks worse, and
// fails only by the usual test. It has no result until then. These tests have a share of Spec.Alpha to themselves, so that their
// number costs the others no power.

// watchedMargin suspects a figure at 2.5 times that of base, and fails one that is shown to be more than doubled.
var watchedMargin = Margin{Fail: 1, Pass: 2}

// SeveralTimesWorse reports whether two typical values of a watched metric raise a suspicion.
func SeveralTimesWorse(m runrecord.Metric, base, head float64) bool {
	margin, change := watchedMargin.aboveFloor(m.Info().Floor, min(base, head)), math.Log(m.Speed(base)/m.Speed(head))
	return base > 0 && head > 0 && looksWorse([]float64{change}, margin.Fail, margin.Pass)
}

// watchedIn returns the watched metrics of a case. Sides with different loads or systems have none, because they differ by design.
// Nor has a long case, whose pairs are too dear to follow up a chance suspicion.
func (s *Spec) watchedIn(e *examinedCase) []runrecord.Metric {
	if !s.Watch || len(e.validPairs) == 0 || e.isLong {
		return nil
	}
	first := e.validPairs[0]
	if first.Base.Case.Key != first.Head.Case.Key {
		return nil
	}
	watched := e.paired.Case.WatchedMetrics(e.gated, first.ComparesClients())
	if !s.Memory {
		return withoutMemory(watched)
	}
	return watched
}

// testWatched returns the results of those watched metrics of a case that look worse, or have a waiver. PWorse is corrected only
// for the tests of that case.
func (s *Spec) testWatched(e *examinedCase) (results []MetricResult) {
	watched := s.watchedIn(e)
	for _, m := range watched {
		hasWaiver := waiverOf(s, e.paired.Name, m) != nil
		if !hasWaiver && !doublesInSome(e.validPairs, m) { // which saves most of the work
			continue
		}
		values := valuesOf(e, m)
		if mostLack(values.Losses) || whyPeakIsUnfair(e, m) != "" || !e.validPairs[0].MeasuredAlike(m) {
			continue
		}
		if r := s.testMetric(e, &values); r.looksWorse || r.Waived || hasWaiver {
			r.PWorse = r.PWorseRaw * Number(len(watched))
			r.pBetterRaw, r.PBetter = 1, 1
			results = append(results, r)
		}
	}
	return results
}

func mostLack(l pairing.Losses) bool { return 2*l.Lost > l.Offered }

// Unwatched names a watched metric that most pairs of a case lack, or in which the bench's own delays hide it.
type Unwatched struct {
	Case   string           `json:"cell"`
	Metric runrecord.Metric `json:"metric"`
}

// addUnwatched lists the metrics that testWatched cannot judge for want of pairs. Some costs, such as allocations, exist only for some
// systems. They apply to a case if one of its trials has them.
func (j *judge) addUnwatched(e *examinedCase) {
	for _, m := range j.spec.watchedIn(e) {
		info := m.Info()
		measured := func(p *pairing.Pair) bool { return info.Value(p.Base) > 0 || info.Value(p.Head) > 0 }
		applies := info.Meaningful(&e.paired.Case) || info.Percentile > 0 || slices.ContainsFunc(e.validPairs, measured)
		if applies && mostLack(valuesOf(e, m).Losses) {
			j.Unwatched = append(j.Unwatched, Unwatched{e.paired.Name, m})
		}
	}
}

// doublesInSome reports whether m is beyond the fail margin in any of the pairs.
func doublesInSome(pairs []*pairing.Pair, m runrecord.Metric) bool {
	value, inverted := m.Info().Value, m.HigherIsBetter()
	return slices.ContainsFunc(pairs, func(p *pairing.Pair) bool {
		worse := value(p.Head) / value(p.Base)
		if inverted {
			worse = 1 / worse
		}
		return worse > 1+watchedMargin.Fail && !m.MixesOrigins(p.Base, p.Head)
	})
}

// addWatched adds the results of testWatched. Each case has an equal part of their level, even before it is measured. The p-values are
// scaled to the level of the other metrics.
func (j *judge) addWatched() {
	s, cases := j.spec, len(j.spec.Scouts)
	for i := range j.cases {
		if !j.cases[i].isScout {
			cases++
		}
	}
	levelOfCase := compare.WatchedOfAlpha * s.Alpha / float64(cases)
	for i := range j.cases {
		for _, r := range s.testWatched(&j.cases[i]) {
			r.PWorse = min(1, r.PWorse*Number(s.level()/levelOfCase))
			j.Metrics = append(j.Metrics, r)
		}
	}
}

// setSideEffectsAside moves the watched results of a case to j.SideEffects if another of its metrics has failed. That one says more.
func (j *judge) setSideEffectsAside() {
	var kept []MetricResult
	for _, w := range j.Metrics {
		failedBeside := func(r MetricResult) bool { return r.Case == w.Case && r.Outcome == Fail && !r.Watched }
		if w.Watched && w.looksWorse && slices.ContainsFunc(j.Metrics, failedBeside) {
			j.SideEffects = append(j.SideEffects, w)
		} else {
			kept = append(kept, w)
		}
	}
	j.Metrics = kept
}

// CheckCanFail returns an error unless a gate can judge or watch m.
func CheckCanFail(m runrecord.Metric) error {
	if slices.Contains(runrecord.Metrics(), m) && m.Info().Exempt == "" || slices.Contains(LongMetrics, m) {
		return nil
	}
	return CheckGateable(m)
}
