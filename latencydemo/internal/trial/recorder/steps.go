package recorder

import (
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/episode"
)

// cycledLoad returns for how long the publishers have followed a profile, or 0 if they have not.
func (j *job) cycledLoad() time.Duration {
	if j.Merged == nil || !j.has(workload.CyclingRate) || j.Merged.Window.FirstPublishAt == 0 {
		return 0
	}
	return time.Duration(max(0, j.Merged.Window.LoadEndAt-j.Merged.Window.FirstPublishAt))
}

// steps returns the rates and latencies of each step of a profile, and the recovery after the highest, or nil without a profile.
func (j *job) steps() *runrecord.Steps {
	m, profile, load := j.Merged, j.Case.RateProfile, j.cycledLoad()
	if load == 0 {
		return nil
	}
	steps := &runrecord.Steps{LoadNs: int64(load)}
	for i, planned := range profile {
		perSec := func(counts []int64) *float64 {
			if spent := profile.TimeIn(i, load); spent > 0 && i < len(counts) {
				return new(float64(counts[i]) / spent.Seconds())
			}
			return nil
		}
		step := runrecord.Step{LengthNs: int64(planned.Length), OfferedMsgsPerSec: planned.Rate}
		step.PublishedMsgsPerSec, step.DeliveredMsgsPerSec = byEnd(j, perSec(m.Steps.Accepted), perSec(m.Steps.Arrived))
		if !j.Case.OnlyWrites() && !j.clocks().Two {
			step.Latency, step.FirstLeftOut = m.Steps.LatencyIn(i, profile.TimeIn(i, load) >= 2*planned.Length)
		}
		steps.Each = append(steps.Each, step)
	}

	allArrived := m.Delivered == m.Offered*uint64(max(1, j.Case.Fanout))
	switch {
	case !allArrived && !j.outagesExplainAll():
		steps.Recovery.Unknown = runrecord.RecoveryMissing
	case j.Case.OnlyWrites() || j.clocks().Untimed:
		steps.Recovery.Unknown = runrecord.RecoveryUntimed
	default:
		steps.Recovery = recoveryOf(profile, load, m.Steps.Lags, m.Window.FirstPublishAt, j.disturbedSpans())
		steps.Recovery.LateNs = m.Steps.LateNs
	}
	return steps
}

// recoveryOf sums up the lags after the highest steps of a load that began at startAt. It leaves out a burst if an outage
// falls into it or into its recovery.
func recoveryOf(
	profile workload.RateProfile, load time.Duration, lags []measure.Lag, startAt int64, outages []episode.Span,
) (rec runrecord.Recovery) {
	end, hasPeak := profile.PeakEndAfter(0)
	if !hasPeak {
		return runrecord.Recovery{Unknown: runrecord.RecoveryLevel}
	}
	var times []time.Duration
	var worst time.Duration
	for ; end+runrecord.RecoveryMargin <= load; end, _ = profile.PeakEndAfter(end) {
		for len(lags) > 0 && lags[0].To-startAt <= int64(end) {
			lags = lags[1:]
		}
		var took time.Duration
		if len(lags) > 0 && lags[0].From-startAt < int64(end) {
			took = time.Duration(lags[0].To-startAt) - end
		}
		_, begin := profile.StepAround(end - 1)
		if burst := (episode.Span{From: startAt + int64(begin), To: startAt + int64(end+took)}); slices.ContainsFunc(outages, burst.Touches) {
			continue
		}
		next, _ := profile.PeakStartAfter(end)
		unrecovered, unfinished := next < min(end+took, load), end+took > load
		if unfinished && next > load && load-end <= worst {
			break // the load has ended too soon to tell anything new
		}
		if unrecovered {
			rec.Unrecovered++
		}
		if unfinished {
			rec.Unfinished++
		}
		if times = append(times, took); took > worst {
			worst, rec.WorstAtNs = took, int64(end)
		}
	}
	if rec.Bursts = len(times); rec.Bursts == 0 {
		return runrecord.Recovery{Unknown: runrecord.RecoveryNoCalm}
	}
	slices.Sort(times)
	rec.MedianNs, rec.WorstNs = new(int64(times[(rec.Bursts-1)/2]+times[rec.Bursts/2])/2), new(int64(worst))
	return rec
}
