package judge

import (
	"time"

	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/measure"
)

// JudgeOverdue finds the losses that the fault does not explain, because those messages should have arrived long before it.
func (j *Judgement) JudgeOverdue(m *measure.Merged, l measure.Ledger) {
	if l.Lost == 0 || j.Results.Pubs == nil || j.Results.Subs == nil {
		return
	}
	const grace = time.Second // enough for two retransmissions of TCP
	j.overdue = m.Overdue(j.Results.Pubs.Senders, l, j.Fault.StruckAt, grace+j.LongestPause())
	knownByOrder := j.Findings.Has(finding.CodeLostBeforeFault) || j.Findings.Has(finding.CodeSkippedBeforeFault)
	if j.overdue == 0 || knownByOrder {
		return
	}
	found := finding.CodeSkippedBeforeFault.Reason("%s overdue before the fault, and never arrived",
		phrase.Plural(j.overdue, "delivery was", "deliveries were")).Counting(j.overdue, l.Expected)
	if !j.PromisesLossless() {
		found = found.Allowed()
	}
	j.Add(found)
}
