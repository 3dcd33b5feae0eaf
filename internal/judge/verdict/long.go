package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// A long case is a scout of minutes, which judges stalls and drift. No gate has the time to prove it, so it is always only scouted,
// by the margins of a watched metric. Every pair is dear. So its tests have a share of Spec.Alpha to themselves, it goes before all
// other cases, and its failure ends the gate whatever the looks are.

// PairsToFailLong is the number of pairs in which a clear regression fails a long case.
const PairsToFailLong = 5

// longLoad returns the long case with the given name, or nil if that is none.
func (s *Spec) longLoad(caseName string) *ScoutLoad {
	if i := slices.IndexFunc(s.Scouts, func(l ScoutLoad) bool { return l.IsLong() && l.Case == caseName }); i >= 0 {
		return &s.Scouts[i]
	}
	return nil
}

// IsLongCase reports whether the case with the given name is a long one. It gets no profiles, which would take a quarter of an hour.
func (s *Spec) IsLongCase(caseName string) bool { return s.longLoad(caseName) != nil }

func (s *Spec) isLong(key string) bool {
	return slices.ContainsFunc(s.Scouts, func(l ScoutLoad) bool { return l.IsLong() && slices.Contains(l.Keys, key) })
}

func (s *Spec) longCases() (n int) {
	for _, l := range s.Scouts {
		if l.IsLong() {
			n++
		}
	}
	return n
}

// longLevel returns the significance level of each test of a long case.
func (s *Spec) longLevel() float64 {
	return compare.LongOfAlpha * s.Alpha / float64(s.longCases()*len(LongMetrics))
}

// addLong adds the results of the long cases. The p-values are scaled to the level of the other metrics.
func (j *judge) addLong() {
	for i := range j.cases {
		e := &j.cases[i]
		if !e.isLong || len(e.validPairs) == 0 {
			continue
		}
		for _, m := range e.gated {
			values := valuesOf(e, m)
			if values.N() == 0 {
				j.addUnseen(e, m)
				continue
			}
			r := j.spec.testMetric(e, &values)
			measured := pairing.SoakIn(e.validPairs, m)
			r.Base, r.Head, r.Denominator, r.AsMeasured = measured.Base, measured.Head, measured.Denominator, true
			r.PWorse, r.pBetterRaw, r.PBetter = min(1, r.PWorseRaw*Number(j.spec.level()/j.spec.longLevel())), 1, 1
			j.Metrics = append(j.Metrics, r)
		}
		j.holdLimitsOfLong(e)
	}
}

// addUnseen tells of a metric that no pair of a long case has. If the machine may have hidden it, the case gets a second pair.
func (j *judge) addUnseen(e *examinedCase, m runrecord.Metric) {
	why, mayComeBack := whyUnseen(e.validPairs[0], m)
	about := Reason{Code: CodeNotJudged, Case: e.paired.Name, Metric: m}
	j.scoutOf(e).Unseen = append(j.scoutOf(e).Unseen, m)
	j.Notes = append(j.Notes, about.Saying("%s: %s", m, why))
	if about.Code = CodeOpen; mayComeBack && len(e.validPairs) < agreeingPairs && !j.spec.mayBeMissing(e.paired.Name, m) {
		e.flaws = append(e.flaws, about.Saying("%s: %s", m, why))
	}
}

func whyUnseen(p *pairing.Pair, m runrecord.Metric) (why string, mayComeBack bool) {
	switch {
	case p.Base.Growth == nil || p.Head.Growth == nil:
		return fmt.Sprintf("it takes a trial of %v, and a latencydemo that records it", runrecord.MinGrowthTime), false
	case m.MixesOrigins(p.Base, p.Head):
		return runrecord.OriginsDiffer, false
	case m == runrecord.RSSGrowth:
		return "the server's memory is unknown", false
	case m == runrecord.Stalls:
		return "stalls of the bench or the machine hide those of the server", true
	case pairing.FallHidesGrowth(p, m):
		return "the latency has fallen, which can hide that it grows on one side", true
	}
	return "a trial could not judge it", true
}

// wantedLong returns the long cases that need a pair, once all other scouts have had their first.
func (j *judge) wantedLong() (cases []string) {
	cases = j.unmeasuredScouts()
	if slices.ContainsFunc(cases, func(name string) bool { return !j.spec.IsLongCase(name) }) {
		return nil
	}
	for i := range j.cases {
		if e := &j.cases[i]; e.isLong && e.open && !j.spec.isExhausted(e) {
			cases = append(cases, e.paired.Name)
		}
	}
	return cases
}

// IsSoak reports whether the result is of a metric that only a long case judges.
func (r *MetricResult) IsSoak() bool { return r.Denominator > 0 }

// soakWords returns what such a metric says of both sides, as the format and the arguments of a Reason.
func (r *MetricResult) soakWords() (format string, args []any) {
	what := map[runrecord.Metric]string{
		runrecord.Stalls:    "the server stalls for",
		runrecord.RSSGrowth: "the server's memory grows by",
		runrecord.P50Growth: "the median latency grows by",
	}[r.Metric]
	unit := phrase.UnitOf(r.Metric.Unit(), max(r.Denominator, r.Head))
	return "%s %s in %s and %s in %s", []any{what, unit.Text(r.Head), HeadSide, unit.Text(r.Base), BaseSide}
}

// SoakReason returns the figures of a metric that IsSoak, without its case.
func (r *MetricResult) SoakReason() Reason {
	format, args := r.soakWords()
	return Reason{}.Saying(format, args...)
}

// worseAnywhere returns the share by which head is worse, or what a quiet machine would make of a metric that IsSoak, if that is more.
func (r *MetricResult) worseAnywhere() float64 {
	if !r.IsSoak() {
		return math.Expm1(r.Harm())
	}
	base := max(0, r.Base)
	return max(math.Expm1(r.Harm()), (r.Head-base)/max(base, pairing.SoakFloor(r.Metric)))
}

// failsBeyond words the fail margin.
func (r *MetricResult) failsBeyond() string {
	if r.IsSoak() {
		return phrase.Quantity(r.Metric.Unit(), r.FailMargin*r.Denominator) + " apart"
	}
	return MarginText(r.Metric, r.FailMargin)
}
