package verdict

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/plan/crowded"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// finish completes a verdict after which no pair follows. It adds the reasons, and the figures that decide nothing.
func (j *judge) finish() {
	s := j.spec
	j.Wanted = nil
	if j.cases == nil { // a check has decided, and said why
		return
	}
	if j.Outcome == Continue {
		j.endUndecided()
	}
	j.setSideEffectsAside()
	for i := range j.cases {
		e := &j.cases[i]
		j.addShownMetrics(e)
		j.noteClientDelays(e)
		j.addUnwatched(e)
		if apart, ratio := pairing.TwoSpeeds(e.validPairs, e.mainMetric()); apart > 0 {
			j.Notes = append(j.Notes, Reason{Case: e.paired.Name, Metric: e.mainMetric()}.Saying(
				"the server has two speeds: in %d of %d pairs, %s is about %s on one side or the other, at less CPU time for each message",
				apart, len(e.validPairs), e.mainMetric(), contrast.By(ratio).Words()))
		}
	}
	j.setIntervals()
	j.addMetricReasons()
	j.addLimitReasons()
	j.addSlowModeReasons()
	j.concludeObscured()
	j.concludeScouts()
	onlyLong := len(j.Metrics) == 0 && slices.ContainsFunc(j.Scouts, func(s Scout) bool { return s.Lasts > 0 && s.State == ScoutClear })
	if j.Outcome == Pass && onlyLong {
		j.Reasons = append(j.Reasons, Reason{Code: CodePassed}.Saying("nothing is proved, but the long case does not look worse"))
	} else if j.Outcome == Pass && len(j.Metrics) == 0 {
		j.cannotJudge(Reason{Code: CodeUnusable}.Saying("nothing to judge: %s and %s have no judged metric in common", BaseSide, HeadSide))
	}
	if j.Outcome == Pass && !onlyLong {
		j.Covered, j.ServerCPUs = coveredBy(j.provedCases()), serverCPUsIn(j.provedCases())
		proved := slices.DeleteFunc(slices.Clone(j.Metrics), func(r MetricResult) bool { return r.Scouted })
		text := fmt.Sprintf("all %d metrics are significantly within their pass margins, each at level %.3g", len(proved), s.Alpha)
		if scouted := len(j.Metrics) - len(proved); scouted > 0 {
			text += fmt.Sprintf("; of %d more, none looks worse", scouted)
		}
		if j.NotJudged > 0 {
			text += fmt.Sprintf("; %d more could not be judged", j.NotJudged)
		}
		j.Reasons = append(j.Reasons, Reason{Code: CodePassed}.Saying("%s", text))
		j.Reasons = append(j.Reasons, j.BlindSpot()...)
	}
	j.Notes = append(j.Notes, unneededWaivers(s, slices.Concat(j.Metrics, j.SideEffects))...)
}

// endUndecided makes a verdict of Continue final, because the pairs have run out.
func (j *judge) endUndecided() {
	j.Outcome, j.Rest = Inconclusive, j.rest()
	if !slices.ContainsFunc(j.cases, func(e examinedCase) bool { return len(e.validPairs) > 0 }) {
		j.cannotJudge(Unusable(errors.New("measuring ended before the first valid pair")))
	} else if j.Rest != nil {
		j.Reasons = append(j.Reasons, Reason{Code: CodeEnded}.Saying("measuring ended with %d of %s still open",
			len(j.Rest.Cases), phrase.Count(len(j.cases)+len(j.unmeasuredScouts()), "case")))
	}
	for i := range j.cases {
		e := &j.cases[i]
		j.Reasons = append(j.Reasons, e.flaws...)
		couldHaveFailed := len(e.flaws) == 0 && !e.isLong && valuesOf(e, e.gated[0]).N() >= min(j.spec.MinPairs(j.Tests), j.spec.MaxPairs)
		if e.open && !couldHaveFailed && j.Inconclusive == PassInconclusive {
			j.Inconclusive = Neutral
			j.Notes = append(j.Notes, Reason{Case: e.paired.Name}.Saying("too few valid pairs to have failed, so on_inconclusive: pass does not apply"))
		}
	}
}

// strictestLevel is the lowest level that the correction can demand of a test for a regression.
func (j *judge) strictestLevel() float64 { return j.Level / float64(j.Tests*j.comparisons) }

func (j *judge) strictestLevelOf(r *MetricResult) float64 {
	if r.IsSoak() {
		return j.spec.longLevel()
	}
	return j.strictestLevel()
}

// addMetricReasons tells of the metrics that have failed, or else of those that are open, the most worrying first.
func (j *judge) addMetricReasons() {
	var open []*MetricResult
	for i := range j.Metrics {
		r := &j.Metrics[i]
		j.setMDE(r)
		switch r.Outcome {
		case Fail:
			j.Reasons = append(j.Reasons, r.why(CodeWorse))
		case Continue:
			r.Outcome, open = Inconclusive, append(open, r)
		}
		if _, own := j.spec.Margins[r.Metric]; (own || j.spec.adds(r.Metric)) && !r.Watched {
			j.Margins = j.Margins.with(r.Metric, j.spec.margin(r.Metric))
		}
	}
	if j.Outcome != Inconclusive {
		return
	}
	worry := func(r *MetricResult) float64 { return math.Expm1(r.Harm()) / r.PassMargin }
	slices.SortStableFunc(open, func(a, b *MetricResult) int { return cmp.Compare(worry(b), worry(a)) })
	for _, r := range open {
		j.Reasons = append(j.Reasons, r.why(CodeUndecided))
	}
}

// why returns the sentence on a metric that has failed, is open, or else has improved.
func (r *MetricResult) why(code Code) Reason {
	if code == CodeWorse {
		return r.reason(code, fmt.Sprintf(": significantly more than %s (%s)", r.failsBeyond(), pText(r.PWorse)))
	} else if code == CodeUndecided {
		return r.reason(code, ": "+r.whyOpen())
	}
	return r.reason(code, fmt.Sprintf(" (significant: %s)", pText(r.PBetter)))
}

// whyOpen says what an undecided metric lacks.
func (r *MetricResult) whyOpen() string {
	switch _, most := r.HarmBounds(); {
	case r.looksWorse:
		return "it looks worse, and the pairs are too few to fail or to clear it"
	case !r.HasInterval():
		return "too few pairs to show a bound"
	case r.Pairs < stat.FewestPairs:
		return fmt.Sprintf("a pass needs %d pairs", stat.FewestPairs)
	case most > math.Log1p(r.PassMargin):
		return "a pass has to rule out " + MarginText(r.Metric, r.PassMargin)
	}
	return "more pairs may still prove a change of over " + percent(r.FailMargin)
}

// addSlowModeReasons tells of each case in which head has more slow trials, whatever the outcome is.
func (j *judge) addSlowModeReasons() {
	for i := range j.Modes {
		switch mode := &j.Modes[i]; {
		case mode.Regression:
			j.Reasons = append(j.Reasons, mode.reason(CodeSlowMode))
		case j.Outcome == Inconclusive && j.spec.suspects(mode):
			r := mode.reason(CodeOpen)
			j.Reasons = append(j.Reasons, r.Saying(r.format+": too few to fail, but too many for a pass", r.args...))
		case mode.meaningful && mode.Excess() > 0:
			j.Seen = append(j.Seen, mode.reason(CodeRemark))
		}
	}
}

// trialNotes returns warnings about the trials, such as "3 of 24 trials do not name their host". The
// warnings do not affect the outcome.
func trialNotes(trials []armTrial) (notes []Reason) {
	for _, warning := range trialWarnings {
		affected := 0
		for _, t := range trials {
			if warning.appliesTo(t) {
				affected++
			}
		}
		if affected > 0 && (warning.unless == nil || !warning.unless(trials)) {
			notes = append(notes, Reason{Code: warning.code}.Saying("%d of %d trials %s", affected, len(trials), warning.text))
		}
	}
	return notes
}

// shareBench reports whether one and the same program has measured all trials.
func shareBench(trials []armTrial) bool {
	sums := phrase.Distinct(phrase.Each(trials, func(t armTrial) string { return optional.OrZero(cmp.Or(t.BenchBuild, &t.Build).BinarySHA256) }))
	return len(sums) == 1 && sums[0] != ""
}

// trialWarnings lists the conditions that make a valid trial less trustworthy, in the order of the notes.
var trialWarnings = []struct {
	text      string // continues "3 of 24 trials ..."
	appliesTo func(armTrial) bool
	unless    func([]armTrial) bool // may be nil
	code      Code
}{
	{
		text:      "do not name their host",
		appliesTo: func(t armTrial) bool { return t.Host.Fingerprint == "" },
	},
	{
		text:      "do not record the version of the benchmark harness",
		appliesTo: func(t armTrial) bool { return t.Build.BenchDigest == nil },
		unless:    shareBench,
	},
	{
		text:      "ran while other programs used the machine",
		appliesTo: func(t armTrial) bool { return t.Host.Noisy() },
		code:      CodeMethod, // both trials of a pair share the noise
	},
	{
		text:      "were too short for a rate: they show how fast buffers fill",
		appliesTo: tooShortForRate,
	},
	{
		text:      "had a latency too low or a rate too high for the bench, according to its calibration",
		appliesTo: func(t armTrial) bool { return t.Uncalibrated },
	},
	{
		text:      "overloaded the emulated link, so it delayed or dropped more than --link says",
		appliesTo: func(t armTrial) bool { return t.LinkWasSlow() },
	},
}

func tooShortForRate(t armTrial) bool {
	grade := runsize.Grade(t.SizeGrade)
	shortOnPurpose := t.ofScout
	return grade == runsize.GradeUndersized && !shortOnPurpose || grade == runsize.GradeBufferAbsorbed
}

// coveredBy lists what the cases have put a server through: their kinds of run, and the most of each ingredient.
func coveredBy(examined []examinedCase) (covered []string) {
	var cases []*workload.Case
	for i := range examined {
		cases = append(cases, &examined[i].paired.Case.Case)
	}
	for _, c := range cases {
		for _, kind := range workload.KindsOf(c) {
			if !kind.Joins || len(crowded.IngredientsOf(c)) == 0 {
				covered = append(covered, kind.Name)
			}
		}
	}
	slices.Sort(covered)
	for _, ingredient := range crowded.Ingredients {
		if most := ingredient.Most(cases); most != "" {
			covered = append(covered, most)
		}
	}
	return phrase.Distinct(covered)
}

// serverCPUsIn returns the value of Verdict.ServerCPUs.
func serverCPUsIn(examined []examinedCase) (counts []int) {
	for i := range examined {
		for _, p := range examined[i].validPairs {
			for _, r := range []*runrecord.Record{p.Base, p.Head} {
				if n := r.Server().UsableCPUs(); n > 0 {
					counts = append(counts, n)
				}
			}
		}
	}
	slices.Sort(counts)
	return slices.Compact(counts)
}
