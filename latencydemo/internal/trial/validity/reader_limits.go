package validity

import (
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// nameReaderLimits adds the server's limits for slow subscribers to the finding that they may explain.
func (j *judgement) nameReaderLimits(r *runrecord.Record) {
	if r.Promise == nil || j.verdict.Findings.Has(finding.CodeCrash) {
		return
	}
	j.amend(j.verdict.Findings.First(j.subscriberCuts()...), func(f *finding.Finding) { j.explainCut(r, f) })
	if r.Promise.SlowReader == runrecord.SlowDrops {
		lost := j.verdict.Findings.First(finding.CodeLost, finding.CodeUnaccounted, finding.CodeSurvivorsOnly)
		j.amend(lost, func(f *finding.Finding) { nameLimits(f, j.Description.ReaderLimits[runrecord.SlowDrops]) })
		j.nameReadAhead(r)
	}
}

// amend edits a finding with its repetitions, which are merged only while they are equal.
func (j *judgement) amend(found finding.Finding, edit func(*finding.Finding)) {
	for i, f := range j.verdict.Findings {
		if f == found {
			edit(&j.verdict.Findings[i])
		}
	}
}

func nameLimits(f *finding.Finding, limits []string) {
	if len(limits) > 0 {
		f.Text += "; the server limits slow readers with " + strings.Join(limits, " and ")
	}
}

// explainCut adds to f, which says that subscribers were cut off, the limits that their backlog can have reached. If that was small,
// it also names a known defect.
func (j *judgement) explainCut(r *runrecord.Record, f *finding.Finding) {
	// A server has nothing to keep for a subscriber while the sockets take all.
	const socketBytes = 64 << 10
	d, unlimited := &j.Description, r.Promise.SlowReader == runrecord.SlowCatchUp
	keptUp := j.ReachedMeasuring() && r.Rates.PeakBacklogBytes < socketBytes
	limits, hint := d.AnyBacklogLimits[runrecord.SlowCutOff], "look for the client in the server's log"
	switch {
	case keptUp, unlimited:
		limits = nil
	case !j.backlogWasSafe(r):
		nameLimits(f, d.ReaderLimits[runrecord.SlowCutOff])
		return
	}
	nameLimits(f, limits)
	switch {
	case d.CutsOff.Text != "" && !keptUp:
		f.Text += "; its backlog was within the server's limits, but " + d.CutsOff.Text
		hint = d.CutsOff.Hint
	case len(limits) > 0, len(d.ReaderLimits[runrecord.SlowCutOff]) == 0, f.Code != finding.CodeSubscriberEnded:
		return
	}
	f.Hint = hint + strings.TrimPrefix(f.Hint, f.Code.Info().Hint)
}

// backlogWasSafe reports whether no subscriber can have reached a limit of the server on its backlog. The peak also has what was
// published after a cut, but the automatic lead of a saturating load keeps within those limits by itself.
func (j *judgement) backlogWasSafe(r *runrecord.Record) bool {
	c, safe := &j.Case, j.Description.MaxBacklog.AtFirst().Least()
	byLead := c.Load == workload.LoadSaturate && c.Lead == 0 && len(c.Slow)+len(c.Stall) == 0
	return safe > 0 && (byLead || j.ReachedMeasuring() && r.Rates.PeakBacklogBytes*int64(max(1, c.Streams)) <= safe)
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
