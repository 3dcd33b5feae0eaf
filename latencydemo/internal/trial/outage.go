package trial

import (
	"cmp"
	"fmt"
	"time"

	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/role"
)

// followOutages takes a poll of a measurement that reconnects. It reports whether the trial has given up on its server.
func (t *trial) followOutages(p *polled, stalled bool) (gaveUp bool) {
	w, now := t.Outages, t.proc.Clock.Now()
	if t.Aborted {
		return true
	}
	t.updateOutages(control.Flow{
		Pubs: p.pub.Cuts, Subs: t.subCuts, ConnectedAt: p.pub.ConnectedAt, Arrived: arrived(p.subs), Stalled: stalled,
		MayRest: t.Struck() && !t.FaultPassed(),
	})
	if !w.Hopeless(now) {
		return false
	}
	f := finding.CodeNotRecovered.Reason("not-recovered: the run ended after %v without a steady flow of messages",
		time.Duration(now-w.Current().From).Round(time.Second))
	if retry := cmp.Or(p.pub.Cuts.RetryError, t.subCuts.RetryError); retry != "" && p.pub.Cuts.Away+t.subCuts.Away > 0 {
		f.Text += "; the clients could not connect again: " + retry
	} else if first := w.Current().Error; first != "" {
		f.Text += "; the first error: " + first
	}
	t.Add(f)
	t.Aborted, t.ClientCutOff, t.GaveUp = true, true, "the outage had not ended"
	return true
}

// followOutagesInDrain takes a poll after the load. The publishers are done, and may lose their connections unless they wait for replies.
func (t *trial) followOutagesInDrain(subs []role.SubscriberProgress) {
	if t.Outages == nil {
		return
	}
	pubs := t.measuredPublished.Cuts
	if since := t.pubs.Progress(); since.Cuts.Count == pubs.Count || len(since.Replies) > 0 {
		pubs = since.Cuts
	}
	flow := control.Flow{Pubs: pubs, Subs: t.subCuts, Arrived: arrived(subs), MayRest: true}
	if t.Case.Alone() {
		flow.Arrived = arrived(t.arrivals())
	}
	t.updateOutages(flow)
}

// updateOutages tells the user at once when an outage begins, and when it is over for good.
func (t *trial) updateOutages(flow control.Flow) {
	w, now := t.Outages, t.proc.Clock.Now()
	flow.FaultPassed = t.FaultPassed()
	w.Update(now, flow)
	for ; t.Live != nil && t.outageLines < 2*len(w.All); t.outageLines++ {
		o := w.All[t.outageLines/2]
		since := o.From - t.MeasureStart
		when := fmt.Sprintf("%s (%s)", phrase.Moment(since), t.MeasureStartTime.Add(time.Duration(since)).Local().Format(time.TimeOnly))
		switch beginning := t.outageLines%2 == 0; {
		case beginning:
			t.Live.Tell(fmt.Sprintf("  outage at %s: waiting for the server, for up to %v", when, t.OutagePatience()))
		case o.Settled(now):
			t.Live.Tell(fmt.Sprintf("  outage at %s was over after %s", when, phrase.Stretch(o.BackAt-o.From)))
		default:
			return
		}
	}
}

// endOutages is called after the drain.
func (t *trial) endOutages(loadEnd int64) {
	if !t.Aborted {
		t.Outages.End(loadEnd)
	}
	t.Heard.Outages = t.Outages.Spans(t.DrainEnd)
}

// endByClient adds f, which is about a client whose error ends the trial, with the time and with why the trial does not go on.
func (t *trial) endByClient(f finding.Finding) {
	if f.Code == finding.CodePublishFailed || f.Code == finding.CodeSubscriberEnded {
		if t.clientEndedAt.IsZero() { // each poll repeats the finding, and only equal ones are merged
			t.clientEndedAt = time.Now()
		}
		f.Text += " (at " + t.clientEndedAt.Format(time.TimeOnly) + ")"
		if why := cmp.Or(t.WhyNoReconnect(), phrase.Either(t.ReachedMeasuring(), "", "the warm-up was not over")); why != "" {
			f.Hint += "; the clients did not connect again, because " + why
		}
	}
	t.Add(f)
}
