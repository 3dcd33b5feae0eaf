package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/absolute"
	"felix/internal/judge/compare"
	"felix/internal/judge/evidence"
	"felix/internal/judge/pairing"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// countLimits returns the number of tests that the limits need. A limit that would never be judged is an error.
func (s *Spec) countLimits(cases []runrecord.Case) (tests int, err error) {
	limits := s.Limits
	for i := range limits {
		before := tests
		for k := range cases {
			if key := cases[k].Key; limits[i].AppliesTo(&cases[k]) && (!s.isScout(key) || s.isLong(key) && isOnGrowth(limits[i])) {
				tests++
			}
		}
		if tests == before {
			return 0, fmt.Errorf("limit %q applies to no case", limits[i].Text)
		}
	}
	return tests, nil
}

// LimitResult is the result for one limit in one case.
type LimitResult struct {
	absolute.Limit
	Case string `json:"cell"`
	Unit string `json:"unit"`
	N    int    `json:"n"` // trials of head

	Head Number `json:"head"` // Hodges-Lehmann estimate of head's value, in Unit
	Low  Number `json:"low"`  // Low and High bound its confidence interval
	High Number `json:"high"`

	// Incomplete counts the trials that are beyond the limit whatever their value, because not every message arrived.
	Incomplete int `json:"incomplete,omitempty"`

	PBeyond    Number  `json:"p_beyond"`     // "head is beyond Bound", corrected for the number of tests
	PBeyondRaw Number  `json:"p_beyond_raw"` // PBeyond before the correction
	PWithin    Number  `json:"p_within"`     // "head is within Bound", uncorrected
	Outcome    Outcome `json:"outcome"`      // as for a metric

	held *evidence.Outcome // set in a long case, where it stands in for the tests
}

func (r *LimitResult) String() string { return r.Reason(CodeRemark, "").String() }

// Reason returns the figures of the limit, followed by more.
func (r *LimitResult) Reason(code Code, more string) Reason {
	export := r.Metric.Info().Export
	text := func(n Number) string {
		value := float64(n) / export.Divisor
		if value >= 1000 {
			return fmt.Sprintf("%.0f", value)
		}
		return fmt.Sprintf("%.4g", value)
	}
	if r.Incomplete > 0 {
		more = ", but not every message arrived in " + phrase.Count(r.Incomplete, "trial") + more
	}
	return Reason{Code: code, Case: r.Case, Metric: r.Metric}.Saying("%s: %s has %s %s [%s, %s] n=%d%s",
		r.Text, HeadSide, text(r.Head), export.Unit, text(r.Low), text(r.High), r.N, more)
}

// testLimits adds the limits of a case to the verdict, but for the correction and the outcomes.
func (j *judge) testLimits(e *examinedCase) {
	for _, l := range j.spec.Limits {
		if why := l.RuledOut(&e.paired.Case); why != "" {
			j.Notes = append(j.Notes, Reason{Case: e.paired.Name}.Saying("limit %s does not apply: %s", l.Text, why))
		}
		if !l.AppliesTo(&e.paired.Case) {
			continue
		}
		values, obscured := limitValues(&l, e, limitedValue(&l))
		pairs := len(e.validPairs)
		about, missing := Reason{Code: CodeNotJudged, Case: e.paired.Name, Metric: l.Metric}, values.Lost+obscured.n
		switch {
		case !j.spec.exceedsMaxDropped(missing, pairs): // a limit has one side, so its losses are always one-sided
			j.Limits = append(j.Limits, testLimit(&l, e, &values))
		case obscured.n > 0:
			j.leaveOut(e, about.Saying("limit %s: %s", l.Text, obscured.text(pairs)), true, j.spec.hasWaitedFor(e))
		default:
			j.leaveOut(e, about.Saying("limit %s: %d of %d trials of %s lack the metric", l.Text, missing, pairs, HeadSide), false, j.spec.hasWaitedFor(e))
		}
	}
}

// limitValues pairs each value of head with the bound in the place of base.
func limitValues(l *absolute.Limit, e *examinedCase, valueOf func(*runrecord.Record) float64) (values pairing.Values, obscured obscuredPairs) {
	values.Inverted = l.Metric.HigherIsBetter()
	delaysAreHeads := pairing.ClientDelaysIn(e.validPairs, l.Metric).Side == pairing.Head
	for _, p := range e.validPairs {
		if share := l.Obscured(p.Head); share != nil && !delaysAreHeads {
			obscured.add(share)
		} else {
			values.Add(pairing.Value{Figure: l.Bound}, pairing.ValueOf(p.Head, valueOf(p.Head)))
		}
	}
	return values, obscured
}

func testLimit(l *absolute.Limit, e *examinedCase, values *pairing.Values) LimitResult {
	incomplete := 0
	tested, _ := limitValues(l, e, func(r *runrecord.Record) float64 {
		if l.LeavesOut(r) {
			incomplete++
			return math.MaxInt64 // beyond every latency
		}
		if l.Metric.NeverRecovered(r) { // it is at least as long as measured
			return max(l.Metric.Value(r), 2*l.Bound)
		}
		return limitedValue(l)(r)
	})
	c, test := values.Sample(compare.Pairs).ByItself(), tested.Sample(compare.Pairs)
	pBeyond := test.PWorse(0)
	if incomplete > 0 { // such a trial has no size
		pBeyond = test.PNotBetter(0)
	}
	result := LimitResult{
		Limit: *l, Case: e.paired.Name, Unit: l.Metric.Unit(), N: values.N(),
		Head: Number(c.Ratio * l.Bound), Low: Number(c.Low * l.Bound), High: Number(c.High * l.Bound), Incomplete: incomplete,
		PBeyond: unknown, PBeyondRaw: Number(pBeyond), PWithin: Number(test.PNotWorse(0)),
	}
	if isOnGrowth(*l) {
		result.asGrowth(e)
	}
	return result
}

// addLimitReasons adds a reason for each limit that has decided the outcome, and ends those that are undecided.
func (v *Verdict) addLimitReasons() {
	for i := range v.Limits {
		r := &v.Limits[i]
		if r.Outcome == Continue {
			r.Outcome = Inconclusive
		}
		switch {
		case r.Outcome == Fail && r.held != nil:
			v.Reasons = append(v.Reasons, r.Reason(CodeBeyondLimit, ""))
		case r.Outcome == Fail:
			v.Reasons = append(v.Reasons, r.Reason(CodeBeyondLimit, ""))
		case r.Outcome == Inconclusive && v.Outcome == Inconclusive:
			v.Reasons = append(v.Reasons, r.Reason(CodeOpen, ": neither significantly within the limit nor beyond it"))
		case v.Outcome == Pass:
			v.Reasons = append(v.Reasons, r.Reason(CodeWithinLimit, ""))
		}
	}
}

// BrokenLimits returns the limits that head has failed.
func (v *Verdict) BrokenLimits() []LimitResult {
	return slices.DeleteFunc(slices.Clone(v.Limits), func(r LimitResult) bool { return r.Outcome != Fail })
}

// FailsOnlyLimits reports whether head has broken a limit, and is not shown to be worse than base.
func (v *Verdict) FailsOnlyLimits() bool {
	return len(v.BrokenLimits()) > 0 && !v.Faults.BlameHead() &&
		!slices.ContainsFunc(v.Metrics, func(m MetricResult) bool { return m.Outcome == Fail }) &&
		!slices.ContainsFunc(v.Modes, func(m SlowModeResult) bool { return m.Regression })
}
