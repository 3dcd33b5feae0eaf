package verdict

import (
	"slices"
	"time"

	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Scout says what has become of one of Spec.Scouts.
type Scout struct {
	Name  string     `json:"name"`
	Case  string     `json:"cell"`
	State ScoutState `json:"state"`
	Pairs int        `json:"pairs"`
	Why   string     `json:"why,omitempty"` // it was left out

	Lasts time.Duration `json:"lasts_ns,omitempty"` // how long a trial of a long case measures; 0 for any other scout

	// Metrics has the figures of a scout that is clear. Those of the others are among Verdict.Metrics.
	Metrics []MetricResult `json:"metrics,omitempty"`
	// Unseen lists its metrics that the trials lack, or that may come from the bench.
	Unseen []runrecord.Metric `json:"unseen,omitempty"`
}

func (s *Spec) isScout(key string) bool {
	return slices.ContainsFunc(s.Scouts, func(l ScoutLoad) bool { return slices.Contains(l.Keys, key) })
}

// OnlyScouts reports whether the gate scouts the case, and does not prove it.
func (s *Spec) OnlyScouts(c *runrecord.Case) bool {
	return slices.ContainsFunc(s.Scouts, func(l ScoutLoad) bool { return !s.proves(l) && slices.Contains(l.Keys, c.Key) })
}

func (s *Spec) proves(l ScoutLoad) bool { return !l.IsLong() && (l.Proved || !s.Scouting) }

// marginOf is marginIn for a case that may be a scout.
func (s *Spec) marginOf(e *examinedCase, m runrecord.Metric) Margin {
	if !e.isScout {
		return s.marginIn(e.paired.Case.Key, m)
	}
	own, ok := s.Margins[m]
	if !ok {
		own = Margin{Fail: s.FailMargin, Pass: s.PassMargin}
	}
	if e.isLong {
		return own.AtLeast(watchedMargin)
	}
	fail, pass := leastScoutMargins(&e.paired.Case.Case, m)
	return own.AtLeast(Margin{Fail: fail, Pass: pass})
}

// bearingEvidence returns the cases whose faults and anomalies count.
func (s *Spec) bearingEvidence(cases []pairing.PairedCase) []pairing.PairedCase {
	return slices.DeleteFunc(slices.Clone(cases), func(c pairing.PairedCase) bool {
		return s.isScout(c.Case.Key) && whyLeftOut(&c) != "" && !hasOwnFault(&c)
	})
}

// listScouts begins j.Scouts, and returns the cases without the scouts that have nothing to test.
func (j *judge) listScouts(all []pairing.PairedCase) []pairing.PairedCase {
	all = slices.Clone(all)
	for _, load := range j.spec.Scouts {
		listed := Scout{Name: load.Name, Case: load.Case, Lasts: load.Lasts}
		if i := slices.IndexFunc(all, func(c pairing.PairedCase) bool { return c.Name == load.Case }); i >= 0 {
			listed.Pairs = len(all[i].Complete())
			if why := whyLeftOut(&all[i]); why != "" {
				listed.State, listed.Why = ScoutLeftOut, pairing.Base+": "+why
			}
			if listed.Pairs == 0 || listed.State == ScoutLeftOut {
				all = slices.Delete(all, i, i+1)
			}
		}
		j.Scouts = append(j.Scouts, listed)
	}
	return all
}

// unmeasuredScouts returns the cases of the scouts that have not had a pair.
func (j *judge) unmeasuredScouts() (cases []string) {
	for i := range j.Scouts {
		if j.Scouts[i].Pairs == 0 {
			cases = append(cases, j.Scouts[i].Case)
		}
	}
	return cases
}

func (j *judge) scoutOf(e *examinedCase) *Scout {
	return &j.Scouts[slices.IndexFunc(j.Scouts, func(s Scout) bool { return s.Case == e.paired.Name })]
}

// isSeen is isJudgeable for a scout, which does without a metric that its pairs lack, unless they may hide a regression in it.
// A proof needs it in most of them.
func (j *judge) isSeen(e *examinedCase, pv *pairedValues) bool {
	switch enough := 2*pv.Lost <= pv.Offered || e.scouted && pv.N() > 0; {
	case enough && whyPeakIsUnfair(e, pv.metric) == "":
		return true
	case e.scouted:
		j.scoutOf(e).Unseen = append(j.scoutOf(e).Unseen, pv.metric)
	default:
		j.NotJudged++
		j.Notes = append(j.Notes, Reason{Code: CodeNotJudged, Case: pv.caseName, Metric: pv.metric}.Saying(
			"%s: most pairs lack it, or it may come from the bench", pv.metric))
	}
	if j.spec.mayHideWorse(e, pv.metric) {
		e.flaws = append(e.flaws, Reason{Code: CodeOpen, Case: pv.caseName, Metric: pv.metric}.Saying(
			"%s: delays of the bench or the machine hide it, and the pairs do not rule out that %s is worse", pv.metric, HeadSide))
	}
	return false
}

func (s *Spec) mayHideWorse(e *examinedCase, m runrecord.Metric) bool {
	margin := s.marginOf(e, m)
	var ofBase []float64
	for _, p := range e.validPairs {
		ofBase = append(ofBase, m.Value(p.Base))
	}
	if size := stat.Median(ofBase); size > 0 {
		margin = margin.aboveFloor(margin.Floor, size)
	}
	if w := waiverOf(s, e.paired.Name, m); w != nil {
		margin = w.widen(margin)
	}
	return s.Accepted == "" && !s.mayBeMissing(e.paired.Name, m) && delaysMayHideWorse(e.validPairs, m, margin.Fail, margin.Pass)
}

// concludeScouts says what has become of the scouts, and takes those that are clear out of what the gate has proved.
func (j *judge) concludeScouts() {
	j.Scouts = slices.DeleteFunc(j.Scouts, func(s Scout) bool {
		proved := slices.ContainsFunc(j.spec.Scouts, func(l ScoutLoad) bool { return j.spec.proves(l) && l.Case == s.Case })
		return proved && s.Pairs > 0 && s.State != ScoutLeftOut
	})
	for i := range j.cases {
		e := &j.cases[i]
		if !e.scouted || len(e.validPairs) == 0 {
			continue
		}
		listed, isOwn := j.scoutOf(e), func(r MetricResult) bool { return r.Case == e.paired.Name }
		own := slices.DeleteFunc(slices.Clone(j.Metrics), func(r MetricResult) bool { return !isOwn(r) })
		switch flawless := len(e.flaws) == 0; {
		case flawless && len(own) == 0:
			listed.State, listed.Why = ScoutLeftOut, "none of its metrics can be judged"
		case flawless && !slices.ContainsFunc(own, func(r MetricResult) bool { return r.Outcome != Pass }):
			listed.State, listed.Metrics = ScoutClear, own
			j.Metrics, j.Shown = slices.DeleteFunc(j.Metrics, isOwn), slices.DeleteFunc(j.Shown, isOwn)
		case len(e.validPairs) < agreeingPairs:
			listed.State = ScoutSuspected
		default:
			listed.State = ScoutPromoted
		}
	}
	if unmeasured := j.unmeasuredScouts(); len(unmeasured) > 0 && j.Outcome == Inconclusive {
		short := slices.DeleteFunc(slices.Clone(unmeasured), j.spec.IsLongCase)
		if len(short) > 0 {
			j.Reasons = append(j.Reasons, Reason{Code: CodeOpen}.Saying("%s had no pair", phrase.Count(len(short), "sampled load")))
		}
		if len(short) < len(unmeasured) {
			j.Reasons = append(j.Reasons, Reason{Code: CodeOpen}.Saying("the long case had no pair, so stalls and drift are not judged"))
		}
		if j.Inconclusive == PassInconclusive {
			j.Inconclusive = Neutral
		}
	}
}

// provedCases returns the cases that are not only scouted.
func (j *judge) provedCases() []examinedCase {
	return slices.DeleteFunc(slices.Clone(j.cases), func(e examinedCase) bool { return e.scouted })
}
