package validity

import (
	"slices"

	"felix/internal/judge/causes"
	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// judgeWork names our own subscribers if the time that they take for each message is why the run fell behind. Their finding
// replaces those that would blame the server for that. It needs the findings of all other rules.
func (j *judgement) judgeWork(r *runrecord.Record) {
	w := causes.WorkOf(r)
	if w == nil || j.has(workload.PlannedOverrun) { // a ramp is meant to find this limit
		return
	}
	follows, load := j.answersToOverload(r), "the load"
	if !w.Limits() {
		// The subscribers may work a burst off, but a sound server need not keep it for them.
		if w, load = w.InBurst(), "the highest step"; w == nil || !j.verdict.Findings.Has(follows...) {
			return
		}
	}
	fellBehind := func(f finding.Finding) bool {
		return f.Code.Info().Cause == finding.CauseBehind && f.Code != finding.CodeCrowdBehind ||
			f.Code == finding.CodeLongDrain || f.Code == finding.CodeAcksAhead
	}
	if !w.Swamped && !slices.ContainsFunc(j.verdict.Findings, fellBehind) && !j.verdict.Findings.Has(follows...) {
		return
	}
	f := finding.CodeSubscribersBusy.Warning("subscribers-busy: %s", w.Evidence())
	f.Invalidates = w.Swamped && !j.Excused(j.Plan).Lag || slices.ContainsFunc(j.verdict.Findings.Reasons(), fellBehind)
	switch j.Case.Load {
	case workload.LoadOpen:
		f.Text += ", and " + load + " brings " + phrase.Thousands(w.Offered) + " msg/s"
		f = j.advise(f, append(advice.Advice{j.atShareOfRate(w.Capacity / w.Offered / 2)}, w.Remedy()...)...)
	case workload.LoadSaturate:
		f.Text += ", so over a quarter of the run waited in buffers"
		f = j.advise(f, j.smallerBacklog()...)
	default:
		f.Text += ", and the publishers ran ahead"
		f = j.advise(f, saturated)
	}
	j.verdict.Findings = slices.DeleteFunc(j.verdict.Findings, fellBehind)
	for i, other := range j.verdict.Findings {
		if other.IsFault() && slices.Contains(follows, other.Code) {
			j.verdict.Findings[i].Blame, f.Invalidates = f.Blame, true
			j.verdict.Findings[i].Text += " (our subscribers had fallen behind)"
		}
	}
	j.verdict.Findings = slices.Insert(j.verdict.Findings, 0, f)
}

// answersToOverload returns the findings with which a sound server may answer subscribers that do not keep up. There are none unless
// messages have piled up. A saturating load stays within the server's limits.
func (j *judgement) answersToOverload(r *runrecord.Record) []finding.Code {
	const leastPile = 16 // messages
	piledUp := r.Rates.PeakBacklogBytes >= int64(leastPile*j.Case.MessageBytes())
	if !piledUp || j.Case.Load == workload.LoadSaturate || j.verdict.Findings.Has(finding.CodeCrash) {
		return nil
	}
	codes := append(j.subscriberCuts(), finding.CodeRefused)
	switch {
	case j.verdict.Findings.Has(j.subscriberCuts()...): // which takes the messages in its buffers with it
		return append(codes, finding.CodeLost, finding.CodeUnaccounted, finding.CodeNotDelivered)
	case r.Promise != nil && r.Promise.SlowReader == runrecord.SlowDrops:
		return append(codes, finding.CodeLost)
	}
	return codes
}
