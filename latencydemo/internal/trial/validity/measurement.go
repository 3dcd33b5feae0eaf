package validity

import (
	"slices"
	"time"

	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/measure"
)

// judgeMeasurePhase judges a trial that has got beyond its warm-up.
func (j *judgement) judgeMeasurePhase(r *runrecord.Record) {
	j.judgeGaps()
	if j.Results.Pubs == nil {
		j.Warn(finding.CodeUnobserved, "the publishers' process is gone: only messages that reached a subscriber are counted as published")
	}
	if j.MergeErr != nil {
		j.Invalidate(finding.CodeBenchFailed, "the results of the processes do not fit together: %v", j.MergeErr)
		return
	}
	j.judgeLedger(r)
	if j.Description.Buffers != nil { // the size of the run depends on the sockets
		j.judgeSockets()
	}
	j.judgeRates(r, j.Merged)
	j.judgeMeasurement(j.AsMeasured, *j.Merged)
	if read := optional.OrZero(r.Backlog).Read; read != nil {
		j.judgeConsuming(read, j.AsMeasured.Counts.Lost > 0)
	} else if r.Backlog != nil {
		j.judgeBacklog()
	}
	j.judgeFault(r)
	j.judgeFinalRead(r)
	if j.OneWayRemoved {
		j.explainMissingOneWay()
	}
	j.judgeStages()
}

// judgeLedger judges what has become of the measured messages.
func (j *judgement) judgeLedger(r *runrecord.Record) {
	j.Add(j.refusals(&j.AsMeasured.Counts)...)
	j.Add(j.Ledger.Faults(j.PromisesLossless())...)
	j.Add(j.undelivered(j.Ledger, j.GaveUp)...)
	for i, a := range j.Ledger.Subscribers {
		if excess := len(a.Missing) - len(r.Subscribers[i].Missing); excess > 0 && !j.Excused(j.Plan).Missing { // otherwise a file has them
			j.Warn(finding.CodeRangesLeftOut, "%s: the record leaves out %d more ranges of missing messages", a.Name(), excess)
		}
	}
	for _, err := range j.TenantErrs {
		j.Invalidate(finding.CodeBenchFailed, "%v", err)
	}
}

// judgeMeasurement applies the rules that need the counts, rates and latencies in r.
func (j *judgement) judgeMeasurement(r *runrecord.Record, merged measure.Merged) {
	if merged.Delivered == 0 && !j.Findings.Has(finding.CodeSessionExpired) {
		j.Invalidate(finding.CodeNothingArrived, "nothing was %s", j.Case.Outcome())
	}
	j.judgeClosedLoop(r, merged.Window)
	j.judgeLoneMessages(r)
	j.judgeNagle(r, merged)
	j.judgeOpenLoop(r, &merged)
	j.judgeFall(&merged)
	j.warnAboutFigures(r, merged.Window)
}

// warnAboutFigures warns about conditions that could mislead a reader of the results.
func (j *judgement) warnAboutFigures(r *runrecord.Record, w measure.Window) {
	if r.Counts.Lost > 0 && r.Counts.Expected > 0 && !j.Excused(j.Plan).Missing {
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

// judgeFall warns if the median latency at a fixed rate has fallen through the measurement.
func (j *judgement) judgeFall(m *measure.Merged) {
	const parts, fewestInPart, shortestRun = measure.TrendSlices, 10, time.Second
	c, n := &j.Case, len(m.Intervals)
	undisturbed := c.FixedRate() && workload.KindOf(c).Length == nil && !c.Uneven() && len(c.Stall) == 0
	if !undisturbed || n < parts || time.Duration(m.Window.LastPublishAt-m.Window.FirstPublishAt) < shortestRun {
		return
	}
	medians := make([]float64, parts)
	first := min(slices.IndexFunc(m.Intervals, func(i measure.Interval) bool { return i.Delivered > 0 }), n-parts)
	if first < 0 {
		return
	}
	for i := range medians {
		part := m.Joined(first+i*(n-first)/parts, first+(i+1)*(n-first)/parts)
		if part.P50Ns == nil || part.Delivered < fewestInPart {
			return
		}
		medians[i] = float64(*part.P50Ns)
	}
	if measure.Falls(medians) {
		j.Warn(finding.CodeStillFalling, "the latency was still falling: its median was %s in the first half of the measurement, and %s "+
			"in the second; give the server more time with --warmup, as 1m",
			phrase.Duration(int64(stat.UpperMedian(medians[:parts/2]))), phrase.Duration(int64(stat.UpperMedian(medians[parts/2:]))))
	}
}
