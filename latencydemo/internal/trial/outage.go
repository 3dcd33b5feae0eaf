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

// outageFollower finds the outages that nobody has planned, tells the user of them, and has the clients connect again.
type outageFollower struct {
	*clients
	watch   *control.OutageWatch // nil until begin
	doubted [2]bool              // the connections of publishers and subscribers
	lines   int                  // that the user has got: two for each outage
}

// begin makes any further gap in the deliveries an outage.
func (o *outageFollower) begin() { o.watch = control.NewOutageWatch(o.plan, o.log.ClientsStart()) }

// follow takes a poll of the measurement, and what its hook has seen. It reports whether the trial has given up on its server.
func (o *outageFollower) follow(p *polled, stalled bool, kind control.Watched) (gaveUp bool) {
	w, now := o.watch, o.now()
	if o.log.Aborted {
		return true
	}
	flow := o.flow(p.pub, p.subs)
	flow.Stalled, flow.MayRest = stalled, kind.Struck() && !kind.FaultPassed()
	o.update(flow, kind)
	if !w.Hopeless(now) {
		return false
	}
	f := finding.CodeNotRecovered.Reason("not-recovered: the run ended after %v without a steady flow of messages",
		time.Duration(now-w.Current().From).Round(time.Second))
	if retry := cmp.Or(p.pub.Cuts.RetryError, o.latest.Cuts.RetryError); retry != "" && p.pub.Cuts.Away+o.latest.Cuts.Away > 0 {
		f.Text += "; the clients could not connect again: " + retry
	} else if first := w.Current().Error; first != "" {
		f.Text += "; the first error: " + first
	}
	o.log.Add(f)
	o.log.cutOff()
	o.log.GaveUp = "the outage had not ended"
	return true
}

// followDrain takes a poll after the load. The publishers are done, and may lose their connections unless they wait for replies. atEnd
// are their cuts at that time.
func (o *outageFollower) followDrain(subs []role.SubscriberProgress, atEnd role.Cuts, kind control.Watched) {
	if o.watch == nil {
		return
	}
	pub := o.sides.pubs.Progress()
	flow := o.flow(pub, subs)
	if pub.Cuts.Count != atEnd.Count && len(pub.Replies) == 0 {
		flow.Pubs = atEnd
	}
	flow.MayRest = true
	o.update(flow, kind)
}

// doubt tells each side when it must try new connections, and when no longer.
func (o *outageFollower) doubt(publishers, subscribers bool) {
	if publishers != o.doubted[0] {
		o.sides.pubs.Doubt(publishers)
	}
	if subscribers != o.doubted[1] {
		o.sides.subs.Doubt(subscribers)
	}
	o.doubted = [2]bool{publishers, subscribers}
}

// update tells the user at once when an outage begins, and when it is over for good.
func (o *outageFollower) update(flow control.Flow, kind control.Watched) {
	w, now := o.watch, o.now()
	flow.FaultPassed = kind.FaultPassed()
	w.Update(now, flow)
	o.doubt(w.Doubts())
	for ; o.plan.Live != nil && o.lines < 2*len(w.All); o.lines++ {
		outage := w.All[o.lines/2]
		since := outage.From - o.log.MeasureStart
		when := fmt.Sprintf("%s (%s)", phrase.Moment(since), o.log.MeasureStartTime.Add(time.Duration(since)).Local().Format(time.TimeOnly))
		switch beginning := o.lines%2 == 0; {
		case beginning:
			o.plan.Live.Tell(fmt.Sprintf("  outage at %s: waiting for the server, for up to %v", when, o.plan.OutagePatience()))
		case w.Settled(outage, now):
			o.plan.Live.Tell(fmt.Sprintf("  outage at %s was over after %s", when, phrase.Stretch(outage.Ns)))
		default:
			return
		}
	}
}

// end is called after the drain.
func (o *outageFollower) end(loadEnd int64) {
	o.doubt(false, false)
	if !o.log.Aborted {
		o.watch.End(loadEnd)
	}
}
