package validity

import (
	"slices"
	"strings"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// judgeBacklog judges how the subscribers have caught up.
func (j *judgement) judgeBacklog(r *runrecord.Record) {
	if r.Backlog == nil {
		return
	}
	j.explainResends()
	b := &j.Backlog.Result
	const resolution = 50 * time.Millisecond // of the clients' reports and the polls together
	switch found := j.Backlog.Finding; {
	case found.Found() && j.Case.Overload && b.ResumedAtNs != nil:
		j.Add(found.Allowed())
	case found.Found():
		j.Add(found)
	case b.CatchUpNs != nil && time.Duration(*b.CatchUpNs) < 20*resolution:
		j.Add(j.adviseOnBacklog(b.MissingBytes > 0, finding.CodeTooShort.Warning("backlog: the drain took %v and is timed only to within %v",
			time.Duration(*b.CatchUpNs).Round(time.Millisecond), resolution)))
	}
}

// adviseOnBacklog adds to f how to get a longer drain. A larger backlog is of no use if the server has dropped a part of this one.
func (j *judgement) adviseOnBacklog(dropped bool, f finding.Finding) finding.Finding {
	f.Hint = "raise --backlog"
	if dropped {
		f.Hint = "let the server keep all of it"
		if limits := j.Description.ReaderLimits[runrecord.SlowDrops]; len(limits) > 0 {
			f.Hint += ", by raising " + strings.Join(limits, " and ")
		}
	}
	f.Text += ": " + f.Hint
	return f
}

// explainResends names a known cause if an unknown server has not given its devices all messages in order. Under a load, some are
// always under way when a device leaves. They are due first when it returns, so a server that waits for a timer is still at fault.
func (j *judgement) explainResends() {
	fits := func(f finding.Finding) bool {
		return f.Code == finding.CodeUnaccounted || f.Code == finding.CodeReordered
	}
	i := slices.IndexFunc(j.verdict.Findings, fits)
	if i >= 0 && !j.WasCutShort() && j.Case.System.Traits().Sessions && j.Plan.Promise().SlowReader == runrecord.SlowUnknown {
		j.verdict.Findings[i].Text += "; the server may resend what was under way at the pause only after a timeout, such as " +
			"ack_wait of nats-server: without --rate and --duration, nothing is under way"
	}
}

// judgeConsuming judges whether the drain tells how fast a full store is read.
func (j *judgement) judgeConsuming(r *runrecord.Record) {
	const (
		shortestRead  = time.Second
		leastUnpaused = 128 << 20 // for each subscription that cannot pause: many times what clients and sockets buffer
	)
	read, dropped := optional.OrZero(r.Backlog).Read, r.Counts.Lost > 0
	if read == nil {
		return
	}
	undersized := j.Invalidate
	if j.Sizes.AllowUndersized {
		undersized = j.Warn
	}
	bytesEach := int64(j.Case.Backlog) / int64(max(1, j.Case.AllStreams()*j.Case.Members()))
	switch took := time.Duration(read.Ns); {
	case j.WasCutShort():
	case read.EarlyDeliveries > read.Deliveries:
		undersized(finding.CodeUndersized, "undersized: %d of %d deliveries arrived although the subscribers had paused: raise --backlog",
			read.EarlyDeliveries, read.EarlyDeliveries+read.Deliveries)
	case j.Results.Subs.Warn.Has(finding.CodePrefetched) && bytesEach < leastUnpaused:
		undersized(finding.CodeUndersized, "undersized: the %s of a subscription may have waited in its client: raise --backlog to %s for each",
			workload.MB(bytesEach), workload.MB(leastUnpaused))
	case read.Deliveries > 0 && took < shortestRead:
		j.Add(j.adviseOnBacklog(dropped, finding.CodeTooShort.Warning("backlog: it was read in %v, so the start weighs on the rate",
			took.Round(time.Millisecond))))
	}
	if j.Case.Acks == workload.AcksNone {
		j.Warn(finding.CodeUnobserved, "backlog: without acks, the server may still have been storing when the reading began")
	}
}
