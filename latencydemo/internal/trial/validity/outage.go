package validity

import (
	"slices"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained/episodetext"
	"felix/latencydemo/internal/trial/control"
)

// judgeOutages puts the outages before all findings but harm to others and the end of a process. They excuse only their own losses.
func (j *judgement) judgeOutages(r *runrecord.Record) {
	o := r.Outages
	if o == nil {
		return
	}
	graver := slices.IndexFunc(j.verdict.Findings, func(f finding.Finding) bool {
		return f.Cause() == finding.CauseCrash || f.Code == finding.CodeBenchProcessLost || f.Code == finding.CodeHarmed
	})
	j.verdict.Findings = slices.Insert(j.verdict.Findings, graver+1,
		finding.CodeOutage.Reason("outage: %s", episodetext.Outages(o)).Counting(int64(o.Count), 0))
	if n := r.Counts.Lost - o.Lost; n > 0 && j.Ledger.MayLose && !j.Struck() {
		f := finding.CodeLost.Reason("%d of the %d lost deliveries were not published around an outage", n, r.Counts.Lost)
		f.Invalidates = j.PromisesLossless() && !j.Interleaved() // a member that is behind takes older messages with it
		j.Add(f.Counting(n, r.Counts.Expected))
	}
}

// subscriberCuts returns the codes that say in this trial that the server has cut subscribers off, as it may if they are slow.
func (j *judgement) subscriberCuts() []finding.Code {
	codes := []finding.Code{finding.CodeSubscriberEnded}
	if j.HadOutage() && !slices.ContainsFunc(j.Outages.All, func(o control.Outage) bool { return o.Publishers || !o.Subscribers }) {
		codes = append(codes, finding.CodeOutage, finding.CodeNotRecovered)
	}
	return codes
}
