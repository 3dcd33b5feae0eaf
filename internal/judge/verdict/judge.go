package verdict

import (
	"math"
	"slices"

	"felix/internal/judge/evidence"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

// judge holds a verdict on the measured values while it is being made. It keeps no history: its tests are valid at any moment,
// so the pairs that exist are all that it needs.
type judge struct {
	Verdict
	spec   *Spec
	cases  []examinedCase
	ended  bool // no more pairs follow
	failed bool // a regression is shown, even if the looks do not let the gate stop yet

	// comparisons share the level. With more than one, the arms are equals, and a metric must also be shown to be not better.
	comparisons int
}

// newJudge judges all pairs of the cases. The first of these rules that applies decides the outcome:
//
//  1. The trials are not comparable, for example because they ran on different hosts: CannotJudge.
//  2. Base and head were measured by different benchmark code: Inconclusive.
//  3. A case has a flaw that more pairs will not mend, such as too many dropped pairs: CannotJudge.
//  4. A metric is shown to be worse or beyond a limit, or head has more slow trials: Fail.
//  5. Every case has passed: Pass.
//  6. Otherwise: Continue, which finish turns into Inconclusive.
func newJudge(s *Spec, cases []pairing.PairedCase, ended bool, comparisons int) *judge {
	j := &judge{spec: s, ended: ended, comparisons: comparisons}
	_, j.Verdict, _ = newVerdict(*s) // s is resolved already, so there is no error
	if decided := j.examineCases(cases); decided {
		j.cases = nil
		return j
	}
	for i := range j.cases {
		j.testCase(&j.cases[i])
	}
	j.correctPValues()
	j.addWatched()
	j.addLong()
	j.setOutcomes()
	if decided := j.checkFlaws(); decided {
		j.withdrawFindings()
	}
	return j
}

// testCase adds the results of a case, with uncorrected p-values.
func (j *judge) testCase(e *examinedCase) {
	j.Pairs = max(j.Pairs, len(e.pairs))
	if len(e.validPairs) == 0 || e.isLong {
		return
	}
	for _, m := range e.gated {
		if values := valuesOf(e, m); j.isJudgeable(e, &values) {
			j.Metrics = append(j.Metrics, j.spec.testMetric(e, &values))
		}
	}
	if !e.isScout { // limits are meant for ordinary loads, and a short trial is slow too easily
		j.testLimits(e)
		j.Modes = append(j.Modes, j.spec.compareSlowTrials(e, j.comparisons*len(j.provedCases()), j.ended))
	}
}

// correctPValues applies Holm's correction to the tests for a regression, and apart from them to those for an improvement.
func (j *judge) correctPValues() {
	var worse, better []float64
	for i := range j.Metrics {
		worse, better = append(worse, float64(j.Metrics[i].PWorseRaw)), append(better, j.Metrics[i].pBetterRaw)
	}
	for i := range j.Limits {
		worse = append(worse, float64(j.Limits[i].PBeyondRaw))
	}
	corrected := func(raw []float64) (ps []Number) {
		untested := slices.Repeat([]float64{1}, max(0, j.Tests-len(raw))) // or the family would shrink with the results
		for _, p := range stat.Holm(append(raw, untested...)) {
			ps = append(ps, Number(min(1, p*float64(j.comparisons))))
		}
		return ps
	}
	pWorse, pBetter := corrected(worse), corrected(better)
	for i := range j.Metrics {
		r := &j.Metrics[i]
		r.PWorse, r.PBetter = pWorse[i], pBetter[i]
	}
	for i := range j.Limits {
		j.Limits[i].PBeyond = pWorse[len(j.Metrics)+i]
	}
}

// setOutcomes decides the metrics, the limits, the cases and the gate.
func (j *judge) setOutcomes() {
	s := j.spec
	note := func(e *examinedCase, fails, passes bool) Outcome {
		switch {
		case fails:
			j.failed = true
			return Fail
		case passes:
			return Pass
		}
		e.open = true
		return Continue
	}
	for i := range j.Metrics {
		r := &j.Metrics[i]
		e := j.caseNamed(r.Case)
		r.Improved = s.significant(r.PBetter) && r.Harm() < 0
		r.Outcome = note(e, s.significant(r.PWorse) && r.Harm() > 0, j.passes(e, r))
		r.Significant = r.ExceedsMargin()
		// An improvement decides nothing, but one that is nearly proven is worth a few more pairs.
		e.lingers = e.lingers || !r.Improved && r.pBetterRaw <= s.Alpha && !s.hasWaitedFor(e)
	}
	for i := range j.Limits {
		r := &j.Limits[i]
		e := j.caseNamed(r.Case)
		if r.held != nil {
			r.Outcome = note(e, *r.held == evidence.Fail && r.N >= agreeingPairs, *r.held == evidence.Pass)
			continue
		}
		r.Outcome = note(e, s.significant(r.PBeyond), s.provesPass(r.PWithin, r.N, s.isExhausted(e)))
	}
	for i := range j.Modes {
		mode := &j.Modes[i]
		note(j.caseNamed(mode.Case), mode.Regression, !s.suspects(mode))
	}

	allMayStop, allPass, starts := true, len(j.unmeasuredScouts()) == 0, 0
	for _, e := range j.provedCases() {
		starts += len(e.pairs)
	}
	for i := range j.cases {
		e := &j.cases[i]
		j.addDropFlaw(e)
		e.lingers = (e.lingers || len(s.Looks) == 0 && starts < FewestStarts) && !s.isExhausted(e) && !e.scouted || s.awaitsDrops(e)
		e.open = e.open || len(e.flaws) > 0 || len(e.validPairs) == 0 || j.ended && s.awaitsDrops(e)
		allMayStop, allPass = allMayStop && s.mayEnd(e, j.ended), allPass && !e.open && (!e.lingers || j.ended)
	}
	switch {
	case j.failed && (allMayStop || j.ended || slices.ContainsFunc(j.Metrics, failedInLongCase) || slices.ContainsFunc(j.Limits, brokenInLongCase)):
		j.Outcome = Fail
	case allPass && allMayStop:
		j.Outcome = Pass
	default:
		j.Outcome = Continue
	}
}

func failedInLongCase(r MetricResult) bool { return r.IsSoak() && r.Outcome == Fail }

// passes reports whether a metric that has not failed may stop.
func (j *judge) passes(e *examinedCase, r *MetricResult) bool {
	if r.Scouted && !r.looksWorse && (e.scouted || r.Watched || r.Pairs >= stat.FewestPairs) {
		return true
	}
	c := Closeness{
		Margin: Margin{Fail: r.FailMargin, Pass: r.PassMargin},
		P:      r.PLess, Change: r.Harm(), N: r.Pairs, Exhausted: j.spec.isExhausted(e),
	}
	if j.comparisons > 1 {
		if r.Improved {
			return true
		}
		c.P, c.Change = max(c.P, r.pMore), math.Abs(c.Change)
	}
	return j.spec.Passes(c)
}

func (j *judge) caseNamed(name string) *examinedCase {
	return &j.cases[slices.IndexFunc(j.cases, func(e examinedCase) bool { return e.paired.Name == name })]
}

// withdrawFindings keeps the figures of a gate that cannot be judged, but none of its conclusions.
func (j *judge) withdrawFindings() {
	j.cases = nil
	for i := range j.Metrics {
		r := &j.Metrics[i]
		r.Outcome, r.Improved, r.Significant = CannotJudge, false, false
	}
	for i := range j.Limits {
		j.Limits[i].Outcome = CannotJudge
	}
}

// addShownMetrics adds the metrics that are printed but not judged.
func (j *judge) addShownMetrics(e *examinedCase) {
	for _, m := range runrecord.Metrics() {
		unwanted := isMemory(m) && !j.spec.Memory || m == runrecord.AckP50 && !j.spec.Acks || pairing.SoakFloor(m) > 0
		tested := Find(j.Metrics, e.paired.Name, m) != nil
		if slices.Contains(e.gated, m) || tested || unwanted || !m.Info().Meaningful(&e.paired.Case) {
			continue
		}
		if values := valuesOf(e, m); values.N() > 0 {
			j.Shown = append(j.Shown, values.untestedResult())
		}
	}
}
