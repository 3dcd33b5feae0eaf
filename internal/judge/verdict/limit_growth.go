package verdict

import (
	"math"
	"slices"

	"felix/internal/judge/absolute"
	"felix/internal/judge/compare"
	"felix/internal/judge/evidence"
	"felix/internal/record/runrecord"
)

func isOnGrowth(l absolute.Limit) bool { return l.Metric.Info().Kind == runrecord.GrowthMetric }

// A limit is tested on the logarithm of a value's ratio to its bound, but a growth can be 0 or negative. So the test sees a figure that
// keeps the order of the values, equals them at the bound, and is always positive.

func positiveFigure(value, bound float64) float64 {
	return bound * math.Exp(math.Asinh(value/bound-1))
}

func valueOfFigure(figure, bound Number) Number {
	return bound * Number(1+math.Sinh(math.Log(float64(figure/bound))))
}

// figureOf returns the figure of one part of a trial's slope. A trial whose end was not seen can only break the limit.
func figureOf(l *absolute.Limit, part func(*runrecord.Slope) float64) func(*runrecord.Record) float64 {
	return func(r *runrecord.Record) float64 {
		if t := l.Metric.Trend(r); t != nil && t.Slope != nil && (t.Doubt != runrecord.DoubtUnseen || t.Slope.Least > l.Bound) {
			return positiveFigure(part(t.Slope), l.Bound)
		}
		return math.NaN()
	}
}

// limitedValue returns what a limit's test sees of a trial.
func limitedValue(l *absolute.Limit) func(*runrecord.Record) float64 {
	if !isOnGrowth(*l) {
		return l.Metric.Value
	}
	return figureOf(l, func(s *runrecord.Slope) float64 { return s.PerMinute })
}

// asGrowth amends the result of a limit on growth. Head fails only by what its trials have proved, and passes only if they have ruled
// out more than the bound.
func (r *LimitResult) asGrowth(e *examinedCase) {
	testOf := func(part func(*runrecord.Slope) float64) compare.Sample {
		values, _ := limitValues(&r.Limit, e, figureOf(&r.Limit, part))
		return values.Sample(compare.Pairs)
	}
	proved, possible := testOf(func(s *runrecord.Slope) float64 { return s.Least }), testOf(func(s *runrecord.Slope) float64 { return s.Most })
	r.PBeyondRaw, r.PWithin = Number(proved.PWorse(0)), Number(possible.PNotWorse(0))
	bound := Number(r.Bound)
	r.Head, r.Low, r.High = valueOfFigure(r.Head, bound), valueOfFigure(r.Low, bound), valueOfFigure(r.High, bound)
}

// specSoFar returns the spec without the limits that wait for the first pair of a long case.
func (j *judge) specSoFar() Spec {
	s := *j.spec
	if slices.ContainsFunc(j.unmeasuredScouts(), func(name string) bool { return s.longLoad(name) != nil }) {
		s.Limits = slices.DeleteFunc(slices.Clone(s.Limits), isOnGrowth)
	}
	return s
}

// holdLimitsOfLong adds the limits on growth of a long case. It has too few pairs for a test, but each trial bounds its own slope.
func (j *judge) holdLimitsOfLong(e *examinedCase) {
	var heads []*runrecord.Record
	for _, p := range e.validPairs {
		heads = append(heads, p.Head)
	}
	for _, l := range j.spec.Limits {
		if !isOnGrowth(l) || !l.AppliesTo(&e.paired.Case) {
			continue
		}
		held, shown := l.Hold(heads)
		if held == evidence.CannotJudge {
			about := Reason{Code: CodeNotJudged, Case: e.paired.Name, Metric: l.Metric}
			j.leaveOut(e, about.Saying("limit %s: %s", l.Text, shown), false, len(heads) > agreeingPairs)
			continue
		}
		slope := l.MedianSlope(heads)
		j.Limits = append(j.Limits, LimitResult{
			Limit: l, Case: e.paired.Name, Unit: l.Metric.Unit(), N: len(heads), held: &held,
			Head: Number(slope.PerMinute), Low: Number(slope.Least), High: Number(slope.Most), PBeyond: unknown, PBeyondRaw: unknown, PWithin: unknown,
		})
	}
}

func brokenInLongCase(r LimitResult) bool { return r.held != nil && r.Outcome == Fail }
