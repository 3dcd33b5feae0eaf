package recorder

import (
	"slices"
	"time"

	"felix/internal/machine/cputime"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure/tracing"
	"felix/latencydemo/internal/trial/role"
)

// This file completes the episodes with what the server did meanwhile. Each part is left out unless it is clear.

const (
	// minOfEpisode is the least share of an episode that a delay or a wait must have to be a part of it.
	minOfEpisode = 0.25
	// minStageShare is the least share of the lost time that a stage must have to be named.
	minStageShare = 0.6
	// timesUsual is by how much a checkpoint must hold up more than in the rest of the run.
	timesUsual = 2
)

// addInside reads the stages and the checkpoints in r.
func (j *job) addInside(episodes []runrecord.Episode, r *runrecord.Record) {
	stretches := make([]cputime.Stretch, len(episodes))
	for i, e := range episodes {
		stretches[i].Span = cputime.Span{From: j.zero + e.AtNs, To: j.zero + e.AtNs + e.DurationNs}
		stretches[i].CPU = time.Duration(optional.OrZero(e.Evidence.ServerCPU) * float64(min(e.DurationNs, e.Weight())))
	}
	j.addServerLines(episodes)
	culprits := j.ServerProfile.Culprits(stretches)
	for i := range episodes {
		e, during := &episodes[i], stretches[i].Span
		var inside runrecord.Inside
		mayBeBusy := e.Cause == runrecord.EpisodeServerBusy || e.Cause == runrecord.EpisodeUnknown
		if mayBeBusy {
			inside.Function, inside.FunctionSamples = culprits[i].Function, culprits[i].Samples
			if ns := j.ServerProfile.GapsNs(during); float64(ns) >= minOfEpisode*float64(e.Weight()) {
				inside.ProfilerNs = ns
			}
		}
		if mayBeBusy || e.Cause == runrecord.EpisodeServerStopped { // otherwise a stage would seem to be the cause
			inside.Stage = j.holdingStage(r.Stages, during, e.MaxNs)
		}
		if broker := j.Results.Broker; broker != nil && broker.Work != nil {
			work := workDuring(broker.Work, during)
			inside.Checkpoint = fullCheckpoint(r.Checkpoints, &work, &broker.Work.Total, during)
			if mayBeBusy {
				inside.Collector = collectorWork(&work, during)
			}
		}
		if inside != (runrecord.Inside{}) {
			e.Evidence.Inside = &inside
		}
	}
}

// holdingStage returns the stage in which the slow traced deliveries of a period have exceeded the usual most, or nil. usual has
// an element for each of j.stages. maxNs is the highest latency of the period, or 0.
func (j *job) holdingStage(usual []runrecord.Stage, during cputime.Span, maxNs int64) *runrecord.InsideStage {
	stages := j.stages()
	if len(usual) != len(stages) || slices.ContainsFunc(usual, func(s runrecord.Stage) bool { return s.P50Ns == nil }) {
		return nil
	}
	slowNs := during.Ns()
	if maxNs > 0 {
		slowNs = min(slowNs, maxNs)
	}
	lostNs, ownNs := make([]int64, len(stages)), make([]int64, len(stages))
	var n, allNs int64
	for i := range j.journeys {
		journey := &j.journeys[i]
		if !during.Overlaps(cputime.Span{From: journey.Due, To: journey.Due + journey.EndToEnd()}) {
			continue
		}
		if ns := lostIn(journey, stages, usual, ownNs); float64(ns) >= minOfEpisode*float64(slowNs) {
			n, allNs = n+1, allNs+ns
			for s := range lostNs {
				lostNs[s] += ownNs[s]
			}
		}
	}
	most := slices.Max(lostNs)
	if most == 0 || float64(most) < minStageShare*float64(allNs) {
		return nil
	}
	return &runrecord.InsideStage{Name: stages[slices.Index(lostNs, most)].Name, Share: float64(most) / float64(allNs), N: n}
}

// lostIn sets byStage to the time by which each stage of a journey exceeds its median. It returns the sum, or 0 if a stage is unknown.
func lostIn(journey *tracing.Journey, stages []tracing.Stage, usual []runrecord.Stage, byStage []int64) (sumNs int64) {
	for i, stage := range stages {
		ns, known := journey.Takes(stage)
		if !known {
			return 0
		}
		byStage[i] = max(0, ns-*usual[i].P50Ns)
		sumNs += byStage[i]
	}
	return sumNs
}

// workDuring returns the sum of the broker's periods that overlap during. It covers at least during.
func workDuring(work *role.BrokerWork, during cputime.Span) role.BrokerPeriod {
	sum := role.BrokerPeriod{From: during.From, To: during.To}
	for i := range work.Periods {
		if p := &work.Periods[i]; during.Overlaps(cputime.Span{From: p.From, To: p.To}) {
			sum.Add(p, 1)
			sum.From, sum.To = min(sum.From, p.From), max(sum.To, p.To)
		}
	}
	return sum
}

// fullCheckpoint returns the last checkpoint that has held up far more in work than in the rest of total, or nil. Those before
// it fill because of it.
func fullCheckpoint(checkpoints []runrecord.Checkpoint, work, total *role.BrokerPeriod, during cputime.Span) *runrecord.InsideCheckpoint {
	workNs := work.To - work.From
	restNs := total.To - total.From - workNs
	unusual := func(now, all int64) bool {
		return now > 0 && restNs > 0 && float64(now)/float64(workNs) >= timesUsual*float64(all-now)/float64(restNs)
	}
	for _, c := range slices.Backward(checkpoints) {
		n := c.Number
		if n >= len(work.BlockedNs) {
			continue
		}
		blocked := float64(work.BlockedNs[n]) >= minOfEpisode*float64(during.Ns()) && unusual(work.BlockedNs[n], total.BlockedNs[n])
		if blocked || unusual(work.Dropped[n], total.Dropped[n]) {
			return &runrecord.InsideCheckpoint{Number: n, Name: c.Name, BlockedNs: work.BlockedNs[n], Dropped: work.Dropped[n]}
		}
	}
	return nil
}

// collectorWork returns nil if no collection has ended in work.
func collectorWork(work *role.BrokerPeriod, during cputime.Span) *runrecord.InsideCollector {
	if work.Collections == 0 {
		return nil
	}
	return &runrecord.InsideCollector{
		Cycles: work.Collections, CPUNs: work.CollectorNs, PauseNs: work.CollectPauseNs,
		Share: float64(work.CollectorNs) / float64(max(1, during.Ns())),
	}
}
