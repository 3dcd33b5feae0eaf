package validity

import (
	"fmt"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/recorder"
)

// judgeRates decides whether the rates of r can be relied on.
func (j *judgement) judgeRates(r *runrecord.Record, m *measure.Merged) {
	if m.Delivered < recorder.MinRateDeliveries {
		j.Warn(finding.CodeTooShort, "no rates: %d deliveries, want at least %d", m.Delivered, recorder.MinRateDeliveries)
	}
	j.judgeKinds(ofRates, r)
	if r.Slices != nil { // each slice begins and ends with empty buffers, so they add nothing to the rate
		j.verdict.SizeGrade = runsize.GradeSized
	} else if j.Case.MeasuresThroughput() {
		flow := m.Flow()
		j.judgeFlow(flow, time.Duration(r.Rates.WindowNs))
		j.judgeSize(r, j.Sizing(j.StreamsUsed), int64(m.Offered), flow.Level(measure.LevelTolerance, 0))
	}
}

// judgeFlow warns if no single rate describes the flow, and if the warm-up has missed a climb.
func (j *judgement) judgeFlow(f measure.Flow, window time.Duration) {
	if c, found := f.Unsteady(measure.SteadyTolerance); found {
		j.Warn(finding.CodeUnsteadyFlow, "the flow was not steady: %s MB/s were %s in its first half, and %s MB/s in the second",
			phrase.InMB(c.From), j.Case.Outcome(), phrase.InMB(c.To))
	}
	if c, found := f.Climb(measure.SteadyTolerance); found && window >= runsize.MinThroughputTime {
		j.Warn(finding.CodeShortWarmup, "warm-up: the rate still climbed during the measurement, from %s to %s MB/s: "+
			"give the system more time with --warmup, as 30s", phrase.InMB(c.From), phrase.InMB(c.To))
	}
}

// judgeSize grades the size of a throughput trial, and invalidates one so small that its rate only shows how fast buffers fill.
func (j *judgement) judgeSize(r *runrecord.Record, sizing runsize.Sizing, offered int64, level bool) {
	reached := runsize.RunProgress{
		RunBytes:    r.Rates.RunBytes,
		PeakBacklog: r.Rates.PeakBacklogBytes,
		Deliveries:  offered * int64(max(1, j.Case.Fanout)),
		Elapsed:     time.Duration(r.Rates.WindowNs),
		Level:       level,
	}
	grade, reason := sizing.Grade(reached)
	j.verdict.SizeGrade = grade
	undersized := grade == runsize.GradeUndersized // any buffer absorbs it, which is no fault of the server
	if text := sizing.BacklogProblem(reached); text != "" && !undersized {
		if j.EndsBySize() && sizing.AtCap(reached) && !sizing.UnlimitedQueues {
			text += "; the run ended " + capText(sizing, reached)
		}
		j.Add(j.advise(finding.CodeBufferAbsorbed.Reason("%s", text), j.smallerBacklog()...))
	}
	switch {
	case undersized && !j.Sizes.AllowUndersized:
		j.Add(j.advise(finding.CodeUndersized.Reason("%s", reason), j.largerRun(r, sizing, reached)...))
	case undersized:
		j.Warn(finding.CodeUndersized, "%s (allowed by --allow-undersized)", reason)
	case grade == runsize.GradeCapped:
		j.Warn(finding.CodeCapped, "capped: before %s were published, the run ended %s", workload.MB(sizing.NeedBytes()), capText(sizing, reached))
	}
}

// capText says what has ended a run at its cap, and how to get further.
func capText(sizing runsize.Sizing, reached runsize.RunProgress) string {
	switch {
	case sizing.Given:
		return "at the length that it was given: leave out --total and --duration"
	case sizing.ReachedMaxDeliveries(reached):
		return fmt.Sprintf("after %d deliveries: raise --max-deliveries", sizing.MaxDeliveries)
	}
	return fmt.Sprintf("after %.0f minutes: give a longer --duration", runsize.MaxAutoTime.Minutes())
}
