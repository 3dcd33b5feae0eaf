package judge

import (
	"time"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
)

// JudgeMeasurement applies the rules that need the counts, rates and latencies in r.
func (j *Judgement) JudgeMeasurement(r *runrecord.Record, merged measure.Merged) {
	if merged.Delivered == 0 && !j.Findings.Has(finding.CodeSessionExpired) {
		j.Invalidate(finding.CodeNothingArrived, "nothing was %s", j.Case.Outcome())
	}
	j.judgeClosedLoop(r, merged.Window)
	j.judgeNagle(r, merged)
	j.judgeOpenLoop(r, merged)
	j.judgeFall(&merged)
	j.warnAboutFigures(r, merged.Window)
}

// warnAboutFigures warns about conditions that could mislead a reader of the results.
func (j *Judgement) warnAboutFigures(r *runrecord.Record, w measure.Window) {
	if r.Counts.Lost > 0 && r.Counts.Expected > 0 && !j.Excused().Missing {
		j.Add(finding.CodeSurvivorsOnly.Warning("latencies cover only delivered messages: %.1f %% of the expected deliveries were lost",
			100*float64(r.Counts.Lost)/float64(r.Counts.Expected)).Counting(r.Counts.Lost, r.Counts.Expected))
	}
	lasted := time.Duration(max(w.LastPublishAt, w.LastDeliveryAt) - w.FirstPublishAt)
	for _, s := range j.Case.Stall { // deliberate subscriber pauses
		if s.At >= lasted {
			j.Warn(finding.CodeNoEffect, "--stall %v had no effect: the run was over %v after its first publish", s, lasted.Round(time.Millisecond))
		}
	}
	if r.Counts.LateWarmup > 0 {
		j.Add(finding.CodeLateWarmup.Warning("%d warm-up deliveries arrived after the measurement had begun", r.Counts.LateWarmup).Counting(r.Counts.LateWarmup, 0))
	}
}

// WarmupFaults returns the findings about the deliveries of the warm-up.
func (j *Judgement) WarmupFaults(l measure.Ledger) finding.Findings {
	found := append(l.TotalFaults(j.PromisesLossless()), j.Undelivered(l, "")...)
	if l.MayLose && l.Lost > 0 && j.PromisesLossless() { // a later failure of the server excuses nothing
		found = append(found, finding.CodeLostBeforeFault.Reason("%d of %d deliveries were lost before the fault",
			l.Lost, l.Expected).Counting(l.Lost, l.Expected))
	}
	return found
}
