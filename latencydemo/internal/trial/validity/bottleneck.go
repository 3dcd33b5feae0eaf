package validity

import (
	"felix/internal/judge/causes"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// nameBottleneck names the bottleneck, which follows from all other findings, and warns if it is a limit of our own.
func (j *judgement) nameBottleneck(r *runrecord.Record) {
	suspected := j.verdict
	suspected.LeadLimited = optional.OrZero(optional.OrZero(j.Results.Pubs).Lead).Limited
	j.verdict.Bottleneck = causes.Bottleneck(suspected.Onto(r), &j.OverTime)
	b := optional.OrZero(j.verdict.Bottleneck)
	try := ""
	if b.Try != "" { // the case may take no change that would help
		try = ": try " + b.Try
	}
	switch b.Code {
	case runrecord.BottleneckClientWindow:
		j.Warn(finding.CodeWindowLimited, "window-limited: our clients' window of %s; the system may carry more%s", b.Evidence, try)
	case runrecord.BottleneckLead:
		j.Warn(finding.CodeLeadBound, "lead-bound: the publishers waited for their lead and not for the system, which may carry more%s", try)
	}
	j.verdict.LeadLimited = b.Code == runrecord.BottleneckLead
}
