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
	j.judgeLoad(r, j.Merged)
	j.judgeKinds(ofMeasured, r)
	j.judgeFinalRead(r)
	if j.OneWayRemoved {
		j.explainMissingOneWay()
	}
	j.judgeStages()
}

// judgeLedger judges what has become of the measured messages.
func (j *judgement) judgeLedger(r *runrecord.Record) {
	j.Add(j.refusals(&j.ByClients)...)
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

// judgeLoad judges how the messages have flowed, as the clients have seen it.
func (j *judgement) judgeLoad(r *runrecord.Record, m *measure.Merged) {
	if m.Delivered == 0 && !j.verdict.Findings.Has(finding.CodeSessionExpired) {
		j.Invalidate(finding.CodeNothingArrived, "nothing was %s", j.Case.Outcome())
	}
	j.judgeClosedLoop(m.Window, time.Duration(optional.OrZero(m.EndToEnd.Summary().P50Ns)))
	j.judgeLoneMessages(&j.ByClients)
	j.judgeNagle(m)
	j.judgeOpenLoop(r, m)
	j.judgeFall(m)
	j.warnAboutFigures(&j.ByClients, m.Window)
}

// warnAboutFigures warns about conditions that could mislead a reader of the results.
func (j *judgement) warnAboutFigures(c *runrecord.Counts, w measure.Window) {
	if c.Lost > 0 && c.Expected > 0 && !j.Excused(j.Plan).Missing {
		j.Add(finding.CodeSurvivorsOnly.Warning("latencies cover only delivered messages: %.1f %% of the expected deliveries were lost",
			100*float64(c.Lost)/float64(c.Expected)).Counting(c.Lost, c.Expected))
	}
	lasted := time.Duration(max(w.LastPublishAt, w.LastDeliveryAt) - w.FirstPublishAt)
	for _, s := range j.Case.Stall { // deliberate subscriber pauses
		if s.At >= lasted {
			j.Warn(finding.CodeNoEffect, "--stall %v had no effect: the run was over %v after its first publish", s, lasted.Round(time.Millisecond))
		}
	}
	if c.LateWarmup > 0 {
		j.Add(finding.CodeLateWarmup.Warning("%d warm-up deliveries arrived after the measurement had begun", c.LateWarmup).Counting(c.LateWarmup, 0))
	}
}

// judgeFall warns if the median latency at a fixed rate has fallen through the measurement.
func (j *judgement) judgeFall(m *measure.Merged) {
	const parts, fewestInPart, shortestRun = measure.TrendSlices, 10, time.Second
	c, n := &j.Case, len(m.Intervals)
	undisturbed := c.FixedRate() && workload.KindOf(c).Length == nil && !j.has(workload.CyclingRate) && len(c.Stall) == 0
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
