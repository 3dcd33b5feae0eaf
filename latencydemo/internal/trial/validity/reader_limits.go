package validity

import (
	"slices"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// nameReaderLimits adds the server's limits for slow subscribers to the finding that they may explain.
func (j *judgement) nameReaderLimits(r *runrecord.Record) {
	// A server has nothing to keep for a subscriber while the sockets take all.
	const socketBytes = 64 << 10
	if r.Promise == nil || j.verdict.Findings.Has(finding.CodeCrash) {
		return
	}
	name := func(consequence string, codes ...finding.Code) {
		limits := j.Description.ReaderLimits[consequence]
		i := slices.IndexFunc(j.verdict.Findings, func(f finding.Finding) bool { return slices.Contains(codes, f.Code) })
		if i >= 0 && len(limits) > 0 {
			j.verdict.Findings[i].Text += "; the server limits slow readers with " + strings.Join(limits, " and ")
		}
	}
	keptUp := j.ReachedMeasuring() && r.Rates.PeakBacklogBytes < socketBytes
	if r.Promise.SlowReader != runrecord.SlowCatchUp && !keptUp {
		name(runrecord.SlowCutOff, j.subscriberCuts()...)
	}
	if r.Promise.SlowReader == runrecord.SlowDrops {
		name(runrecord.SlowDrops, finding.CodeLost, finding.CodeUnaccounted, finding.CodeSurvivorsOnly)
		j.nameReadAhead(r)
	}
}

// nameReadAhead warns if our subscribers have taken a backlog for which the server's queue is too short. Unless they are held back on
// purpose, the backlog may have been anywhere on the way.
func (j *judgement) nameReadAhead(r *runrecord.Record) {
	c, ahead := &j.Case, j.Description.ReadAhead
	if len(c.Slow)+len(c.Stall) == 0 || j.has(workload.PausedSubscribers) || ahead.Messages <= ahead.Usual {
		return
	}
	if behind := r.Rates.PeakBacklogBytes / int64(c.MessageBytes()*c.Members()); behind > ahead.Usual+ahead.ServerQueue {
		j.Warn(finding.CodeServerSetting, "our %s of %d held up to %d messages of a backlog that is too long for the server's queue of %d%s; "+
			"to see what other clients lose, add --system-set %s=%d", ahead.Name, ahead.Messages, min(behind, ahead.Messages),
			ahead.ServerQueue, phrase.Either(r.Promise.SlowReaderAssumed, " (assumed)", ""), ahead.Setting, ahead.Usual)
	}
}
