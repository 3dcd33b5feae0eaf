package verdict

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

// pairedValues is the input to the regression test: the values of one metric in one case.
//
// The test works on changes, logarithms of ratios in which positive always means worse. A latency
// that doubles and a rate that halves are both a change of log(2).
type pairedValues struct {
	pairing.Values
	caseName string
	key      string // of the case
	metric   runrecord.Metric
	main     bool // see MetricResult.Main
}

// valuesOf reads a metric from the valid pairs of a case.
func valuesOf(e *examinedCase, m runrecord.Metric) pairedValues {
	read := pairing.Judged
	if e.isScout {
		read = scoutValues
	}
	figure := m
	if e.leavesFilesOut(m) {
		figure = runrecord.PeakDataBytes
	}
	return pairedValues{read(e.validPairs, figure), e.paired.Name, e.paired.Case.Key, m, m == e.mainMetric()}
}

// isJudgeable reports whether enough valid pairs of a case have the metric. If not, it adds a flaw to the case, or only a note if
// s.AllowMissing names the metric or the server does not allow to measure it.
func (j *judge) isJudgeable(e *examinedCase, pv *pairedValues) bool {
	if e.isScout {
		return j.isSeen(e, pv)
	}
	m, info := pv.metric, pv.metric.Info()
	about := Reason{Code: CodeNotJudged, Case: pv.caseName, Metric: m}
	missing, hopeless := j.spec.weigh(e, pv.Losses)
	unfair := whyPeakIsUnfair(e, m)
	unobtainable := missing && slices.ContainsFunc(e.validPairs, func(p *pairing.Pair) bool {
		kept := stat.Positive(m.Judged(p.Base)) && stat.Positive(m.Judged(p.Head))
		return !kept && (m.Unobtainable(p.Base) || m.Unobtainable(p.Head))
	})
	switch {
	case !missing && unfair == "":
		return true
	case !missing:
		j.Notes = append(j.Notes, about.Saying("%s: %s", m, unfair))
	case slices.ContainsFunc(e.validPairs, func(p *pairing.Pair) bool { return m.MixesOrigins(p.Base, p.Head) }):
		j.Notes = append(j.Notes, about.Saying("%s: %s", m, runrecord.OriginsDiffer))
	case unobtainable && info.Kind == runrecord.MemoryMetric:
		j.Notes = append(j.Notes, about.Saying("%s: the server's memory is unknown", m))
	case unobtainable && info.NeedsServerCPU:
		j.Notes = append(j.Notes, about.Saying("%s: the server's CPU time is unknown", m))
	default:
		var obscured obscuredPairs
		for _, p := range e.validPairs {
			obscured.add(m.Obscured(p.Base), m.Obscured(p.Head))
		}
		if 2*obscured.n > pv.Lost {
			j.leaveOut(e, about.Saying("%s: %s", m, obscured.text(pv.Offered)), true, hopeless)
		} else {
			j.leaveOut(e, pv.whyMissing(about), false, hopeless)
		}
	}
	j.NotJudged++
	return false
}

// leaveOut tells of a metric or a limit that too many pairs lack.
func (j *judge) leaveOut(e *examinedCase, problem Reason, obscured, hopeless bool) {
	switch {
	case j.spec.mayBeMissing(e.paired.Name, problem.Metric.Plain()):
		j.Notes = append(j.Notes, problem.Saying(problem.format+" (allowed by allow_missing)", problem.args...))
	case obscured && hopeless:
		j.Obscured = append(j.Obscured, Obscured{Case: e.paired.Name, Metric: problem.Metric, Reason: problem})
	default:
		e.flaws, e.hopeless = append(e.flaws, problem), e.hopeless || hopeless
	}
}

// whyMissing says why too few of a case's valid pairs have the metric.
func (pv *pairedValues) whyMissing(about Reason) Reason {
	m := pv.Losses
	switch noneInBase, noneInHead := m.InBase == m.Offered, m.InHead == m.Offered; {
	case noneInBase && noneInHead:
		return about.Saying("%s: no trial measured it", pv.metric)
	case noneInBase || noneInHead:
		return about.Saying("%s: only %s measured it", pv.metric, Role(noneInBase))
	}
	return about.Saying("%s: missing in %d of %d pairs (%s %d, %s %d)", pv.metric, m.Lost, m.Offered, BaseSide, m.InBase, HeadSide, m.InHead)
}

// mayBeMissing reports whether s.AllowMissing names the metric, for all cases or for this one.
func (s *Spec) mayBeMissing(caseName string, m runrecord.Metric) bool {
	return slices.Contains(s.AllowMissing, string(m)) ||
		slices.Contains(s.AllowMissing, CaseMetric(caseName, m))
}

// Margins and results are fractions: 0.05 means 5 % worse. The statistics work on pairing.Values.Changes,
// which are logarithms of ratios. math.Log1p converts a fraction to that scale, and math.Expm1 back.

// testMetric returns a result with margins and p-values. The caller must then correct these for the number of tests.
func (s *Spec) testMetric(e *examinedCase, pv *pairedValues) MetricResult {
	r := pv.untestedResult()
	r.Reported = slices.ContainsFunc(e.validPairs, func(p *pairing.Pair) bool { return pv.metric.Reported(p.Base) && pv.metric.Reported(p.Head) })
	r.WithoutFiles = e.leavesFilesOut(pv.metric)
	guard := !e.isScout && s.isGuard(pv.key, pv.metric.Plain())
	r.Watched = !slices.Contains(e.gated, pv.metric)
	r.Scouted = r.Watched || e.scouted || s.Scouting && (guard || pv.metric != pv.metric.Plain())
	r.Guard, r.quieter = guard && !r.Scouted, pairing.SustainedByBusyTime(e.validPairs, pv.metric)
	forPass := cmp.Or(r.quieter, &r.sample)
	// A noise floor is the noise of one pair. It raises only the fail margin, and the less the more pairs there are.
	margin, floor := s.marginOf(e, pv.metric), s.NoiseFloor.At(pv.caseName, pv.metric)
	if r.Watched {
		margin = margin.AtLeast(watchedMargin)
	}
	if margin.Floor > 0 { // in place of ours
		margin = margin.forResult(&r)
	} else if r.Watched {
		margin = margin.aboveFloor(pv.metric.Info().Floor, min(r.Base, r.Head))
	} else if pv.metric == runrecord.PeakRSSBytes && !r.WithoutFiles && r.Pairs > 0 {
		margin = margin.aboveFloor(RSSFloorBytes, r.Base)
	}
	test := func(margin Margin) {
		r.FailMargin, r.PassMargin = margin.Fail, margin.Pass
		r.PWorseRaw, r.PLess = Number(r.sample.PWorse(math.Log1p(margin.Fail))), Number(forPass.PNotWorse(math.Log1p(margin.Pass)))
	}
	test(Margin{Fail: max(margin.Fail, floor/math.Sqrt(float64(r.Pairs))), Pass: margin.Pass})
	r.pBetterRaw, r.pMore = r.sample.PBetter(math.Log1p(r.FailMargin)), Number(r.sample.PNotBetter(math.Log1p(r.PassMargin)))
	w := waiverOf(s, pv.caseName, pv.metric.Plain())
	if s.Accepted != "" && (!r.Scouted || r.Harm() > math.Log1p(r.FailMargin) || looksWorse(pv.Changes(), r.FailMargin, r.PassMargin)) {
		w = &Waiver{Ceiling: maxCeiling(pv.metric)}
	}
	if w != nil {
		r.Unneeded = s.provesPass(r.PLess, r.Pairs, s.isExhausted(e)) && r.Harm() < math.Log1p(r.FailMargin)
		if r.Waived = !r.Unneeded; r.Waived {
			test(w.widen(margin))
		}
	}
	r.looksWorse = r.Scouted && looksWorse(pv.Changes(), r.FailMargin, r.PassMargin)
	return r
}

// setIntervals gives every figure its cell in the table of the gate.
func (j *judge) setIntervals() {
	var results []*MetricResult
	var figures []compare.Figure
	for _, list := range [][]MetricResult{j.Metrics, j.Shown, j.SideEffects} {
		for i := range list {
			results, figures = append(results, &list[i]), append(figures, j.figureOf(&list[i]))
		}
	}
	all := max(j.Tests, len(j.Metrics)) + len(j.Shown) + len(j.SideEffects)
	planned := map[compare.Role]int{compare.Main: len(j.Modes), compare.Other: all - len(j.Modes)}
	table := compare.Build(compare.Method{Risk: j.Alpha, Sequential: true, Tables: j.comparisons, Planned: planned}, figures)
	for i, r := range results {
		cell := table.Cells[i]
		if twin := j.Twin(r); twin != nil && !r.IsJudged() { // which comes earlier
			cell = twin.Cell
			cell.Base, cell.Head, cell.Unit = r.Base, r.Head, r.Unit
		}
		r.Cell = cell
	}
}

// figureOf returns the sample of a result, with all that its tests have shown.
func (j *judge) figureOf(r *MetricResult) compare.Figure {
	f := compare.Figure{Sample: r.finalSample(), Role: compare.Other, Margins: compare.Margins{Quieter: r.quieter}}
	if slices.ContainsFunc(j.Modes, func(m SlowModeResult) bool { return m.Case == r.Case && m.Metric == r.Metric }) {
		f.Role = compare.Main
	}
	switch {
	case r.Outcome == Fail:
		f.Margins.ExceededAt = j.levelOf(float64(r.PWorseRaw), r.PWorse)
	case r.Improved:
		f.Margins.ExceededAt = j.levelOf(r.pBetterRaw, r.PBetter)
	default:
		f.Margins.Open = r.FailMargin
	}
	if r.Outcome == Pass {
		f.Margins.Kept = RatioOf(r.Metric, r.PassMargin)
	}
	return f
}

// Twin returns the judged result of which m is the same change in another unit, as the two delivered rates are, or nil.
func (v *Verdict) Twin(m *MetricResult) *MetricResult {
	const rounding = 1e-6
	for i := range v.Metrics {
		r := &v.Metrics[i]
		if r.Case == m.Case && r.Metric != m.Metric && r.Metric.Label() == m.Metric.Label() && math.Abs(r.Ratio/m.Ratio-1) < rounding {
			return r
		}
	}
	return nil
}

// setMDE sets r.MDE. A regression fails half of the time if it exceeds the margin by as much as the estimate exceeds the lower bound.
func (j *judge) setMDE(r *MetricResult) {
	const errorsForPower = 0.84 // so many standard errors more, and it fails 80 % of the time
	uncertainty := r.Harm() - r.sample.LeastHarm(j.strictestLevelOf(r))
	r.MDE = Number(math.Expm1(math.Log1p(r.FailMargin) + uncertainty + errorsForPower*float64(r.SD)/math.Sqrt(float64(r.Pairs))))
}

// levelOf returns the level that the correction has demanded of a significant test.
func (j *judge) levelOf(raw float64, corrected Number) float64 {
	if corrected == 0 {
		return j.strictestLevel()
	}
	return j.Level * raw / float64(corrected)
}

// untestedResult returns a result with the medians and the ratio, but without an interval, margins or p-values.
func (pv *pairedValues) untestedResult() MetricResult {
	r := MetricResult{
		Case: pv.caseName, Metric: pv.metric, Main: pv.main, SD: Number(stat.StandardDeviation(pv.Changes())),
		MDE: unknown, PWorse: unknown, PWorseRaw: unknown, PBetter: unknown, PLess: unknown, sample: pv.Sample(compare.Pairs),
	}
	r.Cell = r.sample.Estimate()
	r.Change = r.withTerms(r.Change)
	return r
}
