package verdict

import (
	"fmt"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// finish completes a verdict whose metrics have been tested and after which no look follows. It adds
// the sentences that explain the outcome, and warns of waivers that were not needed.
func (v *Verdict) finish(s *Spec) {
	for i := range v.Metrics {
		r := &v.Metrics[i]
		if r.Outcome == Continue { // measuring ended before the last look
			r.Outcome = Inconclusive
		}
		switch {
		case r.Outcome == Fail:
			v.Reasons = append(v.Reasons, v.failedMetricReason(r))
		case r.Outcome == Inconclusive && v.Outcome == Inconclusive:
			v.Reasons = append(v.Reasons, inconclusiveMetricReason(r, v.passLevel(s)))
		}
	}
	v.addLimitReasons()
	v.addSlowModeReasons()
	if v.Outcome == Pass {
		reason := fmt.Sprintf("all %d metrics are significantly within their pass margins, each at level %.3g", len(v.Metrics), v.passLevel(s))
		if v.NotJudged > 0 {
			reason += fmt.Sprintf("; %d more could not be judged", v.NotJudged)
		}
		v.Reasons = append(v.Reasons, reason)
	}
	v.Notes = append(v.Notes, unneededWaivers(s, v.Metrics)...)
}

func (v *Verdict) failedMetricReason(r *MetricResult) string {
	return fmt.Sprintf("%s: %s: significantly more than %s (%s)",
		worseWord(r.Metric), r.String(), MarginText(r.Metric, r.FailMargin), pText(r.PWorse))
}

func inconclusiveMetricReason(r *MetricResult, level float64) string {
	if float64(r.PLess) <= level { // measuring ended at an interim analysis
		return fmt.Sprintf("%s: not significantly more than %s, but too high or too uncertain to pass early",
			r.String(), MarginText(r.Metric, r.FailMargin))
	}
	return fmt.Sprintf("%s: not significantly more than %s, nor significantly less than %s; minimum detectable effect: %s",
		r.String(), MarginText(r.Metric, r.FailMargin), MarginText(r.Metric, r.PassMargin), MarginText(r.Metric, float64(r.MDE)))
}

// worseWord returns the words that describe a regression in m.
func worseWord(m runrecord.Metric) string {
	switch m.Info().Kind {
	case runrecord.CostMetric:
		return "costlier"
	case runrecord.MemoryMetric:
		return "more memory"
	case runrecord.RateMetric, runrecord.LatencyMetric:
		return "slower"
	}
	return "worse"
}

// addSlowModeReasons adds a reason for each cell in which head has significantly more slow trials.
func (v *Verdict) addSlowModeReasons() {
	for i := range v.Modes {
		if mode := &v.Modes[i]; mode.Regression {
			v.Reasons = append(v.Reasons, "a new slow mode: "+mode.String())
		}
	}
}

// trialNotes returns warnings about the trials, such as "3 of 24 trials do not name their host". The
// warnings do not affect the outcome.
func trialNotes(trials []armTrial) []string {
	var notes []string
	for _, warning := range trialWarnings {
		affected := 0
		for _, t := range trials {
			if warning.appliesTo(t) {
				affected++
			}
		}
		if affected > 0 {
			notes = append(notes, fmt.Sprintf("%d of %d trials %s", affected, len(trials), warning.text))
		}
	}
	if buildsOf(trials).differIn(pgoFact) {
		notes = append(notes,
			"only one arm was compiled with PGO, which can explain a difference")
	}
	return notes
}

// trialWarnings lists the conditions that make a valid trial less trustworthy, in the order of the notes.
var trialWarnings = []struct {
	text      string // continues "3 of 24 trials ..."
	appliesTo func(armTrial) bool
}{
	{
		text:      "do not name their host",
		appliesTo: func(t armTrial) bool { return t.Host.Fingerprint == "" },
	},
	{
		text:      "do not name the measuring code",
		appliesTo: func(t armTrial) bool { return t.Build.BenchDigest == nil },
	},
	{
		text:      "ran while other programs used the machine",
		appliesTo: func(t armTrial) bool { return t.Host.Noisy() },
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
	grade := workload.Grade(t.SizeGrade)
	return grade == workload.GradeUndersized || grade == workload.GradeBufferAbsorbed
}

// endUndecided makes a verdict of Continue final, because the pairs have run out.
func (v *Verdict) endUndecided(s *Spec, cells []Cell) {
	if v.Look > 0 {
		v.Outcome = Inconclusive
		v.Reasons = append(v.Reasons, fmt.Sprintf("measuring ended after interim analysis %d of %d", v.Look, v.Looks))
		v.finish(s)
		return
	}
	first := s.Looks[0]
	if _, worseProblem := v.examineCells(s, cells, first, s.dropBase(first)); !worseProblem {
		v.cannotJudge(fmt.Sprintf("too few pairs: %d, but the first analysis needs %d", completePairs(v.active(cells)), first))
	}
}
