package verdict

import (
	"fmt"
	"slices"

	"felix/internal/runrecord"
)

// finish completes a verdict whose metrics have been tested and after which no look follows. It adds
// the sentences that explain the outcome, and checks that every waiver was needed.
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
			v.Reasons = append(v.Reasons, inconclusiveMetricReason(r))
		}
	}
	v.addSlowModeReasons()
	if v.Outcome == Pass {
		v.Reasons = append(v.Reasons, fmt.Sprintf(
			"all %d metrics are less than %s worse, or than what their waiver accepts, each at level %.3g, n=%d pairs",
			v.Tests, percent(s.PassMargin), v.Level, v.Pairs))
	}
	v.rejectUnneededWaivers(s)
}

func (v *Verdict) failedMetricReason(r *MetricResult) string {
	return fmt.Sprintf("%s: %s, surely more than %s (p=%.2g, corrected for %d tests, level %.3g)",
		worseWord(r.Metric), r.String(), percent(r.FailMargin), r.PWorse, v.Tests, v.Level)
}

func inconclusiveMetricReason(r *MetricResult) string {
	notFailed := fmt.Sprintf("not surely more than %s worse (p=%.2g)", percent(r.FailMargin), r.PWorse)
	notPassed := fmt.Sprintf("nor surely less than %s (p=%.2g)", percent(r.PassMargin), r.PLess)
	noise := fmt.Sprintf("sd %s, smallest change that the gate can find %s",
		percent3(float64(r.SD)), percent3(float64(r.MDE)))
	return fmt.Sprintf("%s: %s, %s; %s", r.String(), notFailed, notPassed, noise)
}

// worseWord returns the adjective that describes a regression in m.
func worseWord(m runrecord.Metric) string {
	switch m.Info().Kind {
	case runrecord.CostMetric:
		return "costlier"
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

// rejectUnneededWaivers sets CannotJudge if a waiver accepts a regression that does not exist. A failed
// gate keeps its outcome and only gets a note, because the regression matters more.
func (v *Verdict) rejectUnneededWaivers(s *Spec) {
	var unneeded []string
	for i := range s.Waivers {
		if reason := v.whyUnneeded(&s.Waivers[i]); reason != "" {
			unneeded = append(unneeded, reason)
		}
	}
	if len(unneeded) == 0 {
		return
	}
	if v.Outcome == Fail {
		v.Notes = append(v.Notes, unneeded...)
		return
	}
	v.cannotJudge(unneeded...)
}

// whyUnneeded returns the reason why the waiver is not needed, or "" if it is.
func (v *Verdict) whyUnneeded(w *Waiver) string {
	name := CellMetric(w.Cell, w.Metric)
	i := slices.IndexFunc(v.Metrics, func(r MetricResult) bool {
		return r.Cell == w.Cell && r.Metric == w.Metric
	})
	switch {
	case i < 0:
		return fmt.Sprintf("waiver of %s: the gate does not judge this metric", name)
	case v.Metrics[i].Unneeded:
		return fmt.Sprintf("waiver of %s is not needed, because the metric passes without it: remove the waiver", name)
	}
	return ""
}
