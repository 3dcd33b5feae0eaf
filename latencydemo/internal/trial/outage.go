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
	flow := t.flow(p.pub, p.subs)
	flow.Stalled, flow.MayRest = stalled, t.Struck() && !t.FaultPassed()
	t.updateOutages(flow)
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
	pub := t.pubs.Progress()
	flow := t.flow(pub, subs)
	if atEnd := t.measuredPublished.Cuts; pub.Cuts.Count != atEnd.Count && len(pub.Replies) == 0 {
		flow.Pubs = atEnd
	}
	flow.MayRest = true
	t.updateOutages(flow)
}

// flow returns the state of the clients, of which the subscribers have just been polled.
func (t *trial) flow(pub role.Progress, subs []role.SubscriberProgress) control.Flow {
	f := control.Flow{Pubs: pub.Cuts, Subs: t.subCuts, ReportedAt: [2]int64{pub.At, t.subsAt}, Beats: t.subBeats, Subscribers: subs}
	if endAtPublishers := t.Case.Alone() || len(pub.Replies) > 0; endAtPublishers {
		f.Beats = pub.Beats
	}
	if t.Case.Alone() { // nobody polls the side of the subscribers
		f.ReportedAt[1] = pub.At
	}
	return f
}

// doubt tells each side when it must try new connections, and when no longer.
func (t *trial) doubt(publishers, subscribers bool) {
	if publishers != t.doubted[0] {
		t.pubs.Doubt(publishers)
	}
	if subscribers != t.doubted[1] {
		t.subs.Doubt(subscribers)
	}
	t.doubted = [2]bool{publishers, subscribers}
}

// updateOutages tells the user at once when an outage begins, and when it is over for good.
func (t *trial) updateOutages(flow control.Flow) {
	w, now := t.Outages, t.proc.Clock.Now()
	flow.FaultPassed = t.FaultPassed()
	w.Update(now, flow)
	t.doubt(w.Doubts())
	for ; t.Live != nil && t.outageLines < 2*len(w.All); t.outageLines++ {
		o := w.All[t.outageLines/2]
		since := o.From - t.MeasureStart
		when := fmt.Sprintf("%s (%s)", phrase.Moment(since), t.MeasureStartTime.Add(time.Duration(since)).Local().Format(time.TimeOnly))
		switch beginning := t.outageLines%2 == 0; {
		case beginning:
			t.Live.Tell(fmt.Sprintf("  outage at %s: waiting for the server, for up to %v", when, t.OutagePatience()))
		case w.Settled(o, now):
			t.Live.Tell(fmt.Sprintf("  outage at %s was over after %s", when, phrase.Stretch(o.Ns)))
		default:
			return
		}
	}
}

// endOutages is called after the drain.
func (t *trial) endOutages(loadEnd int64) {
	t.doubt(false, false)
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
