package verdict

import (
	"maps"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/record/runrecord"
)

// SlowModeResult says whether head has more unusually slow trials than base. A change that makes
// every fifth trial slow hardly moves the median, so such a "slow mode" needs a test of its own.
type SlowModeResult struct {
	Case   string           `json:"cell"`   // name of the benchmark case
	Metric runrecord.Metric `json:"metric"` // by which a trial is slow
	pairing.SlowTrials

	// Fisher's exact test of "head has more slow trials".
	P          Number `json:"p"`          // one-sided p-value
	Judged     bool   `json:"judged"`     // false if there are too few trials, or the metric is not meaningful
	Regression bool   `json:"regression"` // whether Judged is set and P is statistically significant

	meaningful bool // the metric, in this case, and regressions are not accepted
}

func (r *SlowModeResult) reason(code Code) Reason {
	return Reason{Code: code, Case: r.Case}.Saying("slow trials: %s %d of %d, %s %d of %d",
		HeadSide, r.Head, r.N, BaseSide, r.Base, r.N)
}

// suspects reports whether head has so many more slow trials that the case cannot pass.
func (s *Spec) suspects(r *SlowModeResult) bool {
	return r.meaningful && r.HoldOpen() || r.Judged && float64(r.P) <= s.Alpha
}

// compareSlowTrials compares the numbers of slow trials in a case, by its main metric.
//
// What counts as slow changes with every pair, which no bet allows. So the level is divided among the given number of cases, and
// among all numbers of pairs at which the gate may stop.
func (s *Spec) compareSlowTrials(e *examinedCase, cases int, ended bool) SlowModeResult {
	const minPairs = 8 // fewer trials show no pattern
	metric := e.mainMetric()
	values := valuesOf(e, metric)
	slow := s.beyondMargin(e, pairing.CountSlow(&values.Values, metric), metric)
	r := SlowModeResult{
		Case:       e.paired.Name,
		Metric:     metric,
		SlowTrials: slow,
		P:          unknown,
		meaningful: metric.Info().Meaningful(&e.paired.Case) && s.Accepted == "",
	}
	if slow.N > 0 {
		r.P = Number(compare.PMoreOften(slow.Head, slow.N, slow.Base, slow.N))
	}
	r.Judged = slow.N >= minPairs && r.meaningful
	chances := s.MaxPairs - minPairs + 1
	if len(s.Looks) > 0 { // or where measuring ends between two of them, in place of the next
		chances = len(s.Looks) + min(s.Early, 1)
	}
	atStop := s.mayStop(len(e.pairs), ended)
	r.Regression = r.Judged && atStop && float64(r.P)*float64(cases*chances) <= compare.SlowModesOfAlpha*s.Alpha
	return r
}

// beyondMargin leaves out the slow trials that the user tolerates, if the fail margin or its floor is wider than what counts as slow.
func (s *Spec) beyondMargin(e *examinedCase, slow pairing.SlowTrials, m runrecord.Metric) pairing.SlowTrials {
	const slowBy = 0.5 // see pairing.SlowTrials
	margin := s.marginIn(e.paired.Case.Key, m)
	if margin.Fail < slowBy && margin.Floor == 0 {
		return slow
	}
	values := valuesOf(e, m)
	tolerated, base, head := margin.slowest(m, values.Sample(compare.Pairs).Base), 0, 0
	for _, p := range e.validPairs {
		if m.Speed(m.Value(p.Base)) < tolerated {
			base++
		}
		if m.Speed(m.Value(p.Head)) < tolerated {
			head++
		}
	}
	slow.Base, slow.Head = min(slow.Base, base), min(slow.Head, head)
	return slow
}

// BlindSpot says what the case with the fewest starts can have missed. It is empty unless v is a pass that rests on pairs.
func (v *Verdict) BlindSpot() []Reason {
	if v.Outcome != Pass || len(v.Metrics) == 0 {
		return nil
	}
	starts := map[string]int{}
	for i := range v.Metrics {
		r := &v.Metrics[i]
		starts[r.Case] = max(starts[r.Case], r.Pairs)
	}
	return []Reason{Reason{Code: CodePassed}.Saying("a case with %s", CanMiss(slices.Min(slices.Collect(maps.Values(starts)))))}
}
