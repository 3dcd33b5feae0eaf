package validity

import (
	"time"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/measure"
)

func (j *judgement) judgeFault(r *runrecord.Record) {
	if r.Fault != nil {
		j.judgeStops()
		j.judgeOverdue(j.Merged, j.Ledger)
		j.warnOfUnlistedRanges(j.Ledger)
	}
}

func (j *judgement) warnOfUnlistedRanges(l measure.Ledger) {
	for _, a := range l.Subscribers {
		if j.Struck() && !a.Listed {
			j.Warn(finding.CodeRangesLeftOut, "%s: %s leaves out some ranges of messages, because there are too many", a.Name(), runrecord.FaultFile)
		}
	}
}

// judgeOverdue finds the losses that the fault does not explain, because those messages should have arrived long before it.
// If there are none, it warns of those that the fault may or may not explain.
func (j *judgement) judgeOverdue(m *measure.Merged, l measure.Ledger) {
	if l.Lost == 0 || j.HadOutage() || j.Results.Pubs == nil || j.Results.Subs == nil {
		return
	}
	const grace = time.Second // enough for two retransmissions of TCP
	early := m.LossesBefore(j.Results.Pubs.Senders, l, j.Fault.StruckAt, grace+j.LongestPause())
	j.overdue = early.Overdue
	deliveries := func(n int64) string { return phrase.Plural(n, "delivery was", "deliveries were") }
	switch {
	case j.verdict.Findings.Has(finding.CodeLostBeforeFault), j.verdict.Findings.Has(finding.CodeSkippedBeforeFault): // known by their order
	case j.Path != nil && j.missingBeforeFault(l.Reordered) > 0: // judgePath tells
	case early.Overdue > 0:
		found := finding.CodeSkippedBeforeFault.Reason("%s overdue before the fault, and never arrived",
			deliveries(early.Overdue)).Counting(early.Overdue, l.Expected)
		if !j.PromisesLossless() {
			found = found.Allowed()
		}
		j.Add(found)
	case early.Late > 0 && (l.MayLose || j.Path != nil): // otherwise it does not matter when they were lost
		j.Add(finding.CodeLateBeforeFault.Warning("%s late before the fault, and never arrived; the fault may not be the cause",
			deliveries(early.Late)).Counting(early.Late, l.Expected))
	}
}
