package control

import (
	"cmp"
	"fmt"
	"time"

	"felix/internal/judge/causes"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Outage is a gap in the deliveries for which no fault was due. Times are those of the trial's clock.
type Outage struct {
	From, To int64 // the last delivery before it, and the first after it; To is 0 while it lasts
	Ns       int64 // the time between the two, without steps of rate 0
	// NoticedUntil is after To if clients have noticed the cut only later, as publishers may with their next messages.
	NoticedUntil int64
	Explanation
}

// Explanation is what the clients have said about an outage. If they have said nothing, the messages have only stood still.
type Explanation struct {
	Publishers, Subscribers bool   // who has lost a connection
	Error                   string // the first
	Timeout                 string // the settings of the latest timeout of ours that has expired in the outage
	EndedByTimeout          bool   // the outage has ended soon after that
}

func (e *Explanation) add(more Explanation) {
	e.Publishers, e.Subscribers, e.Error = e.Publishers || more.Publishers, e.Subscribers || more.Subscribers, cmp.Or(e.Error, more.Error)
	if more.Timeout != "" {
		e.Timeout, e.EndedByTimeout = more.Timeout, more.EndedByTimeout
	}
}

// OutageWatch finds the outages of a long run. The messages alone say when one begins and ends. The clients only decide which gaps
// are outages: those in which one has lost its connection, and those that outlast the idle timeout.
//
// A gap is a time in which no message reaches any subscriber, or one that the others of its stream leave behind. While a client has no
// connection, that is a gap for its messages, except in a group, whose other members take them.
type OutageWatch struct {
	All []Outage

	// Lengths of gaps. Each includes the longest rest of the load.
	briefGap int64 // up to which one is nothing special
	usualGap int64 // beyond which one continues an outage that has just ended; it grows with those that a run has anyway
	idle     int64 // beyond which one is an outage by itself; 0 if the server may refuse everything

	idleTimeout time.Duration
	patience    int64
	start       int64
	plannedEnd  int64 // of the load; 0 if it does not end by time
	steps       workload.RateProfile
	grouped     bool

	last      Flow
	polledAt  int64
	reported  [2]int64    // when publishers and subscribers have last reported, by the polls
	silentFor int64       // since the latest delivery, as far as all of the bench was running
	longGap   causes.Span // the latest that was not brief
	laggards  laggards
	incident  *incident
}

// incident is an outage in the making. It is listed in OutageWatch.All as soon as it is known to be one.
type incident struct {
	Explanation
	since     int64 // its first sign
	noticedAt int64
	resumedAt int64  // the first delivery after its latest unusual gap, which may be that of a stray old message
	waited    string // the timeout after which it was noticed, if no client has told of it
	gap       causes.Span
	continued causes.Span // the outage of which it is a further part; zero if it is one of its own
	certain   bool        // it is an outage even if its gap is brief
	listed    bool
}

// Flow is the state of the clients at one moment.
type Flow struct {
	Pubs, Subs  role.Cuts
	ReportedAt  [2]int64                  // role.Progress.At of both
	Beats       measure.Beats             // of the clients at which the messages end
	Subscribers []role.SubscriberProgress // may be nil
	Stalled     bool                      // nothing has moved for the idle timeout
	MayRest     bool                      // nothing needs to arrive
	FaultPassed bool                      // see FaultWatch.Passed
}

// cutSince reports whether a side has lost a connection between two polls, other than to a planned fault.
func (f Flow) cutSince(before, now role.Cuts) bool {
	if f.FaultPassed {
		return now.Count > before.Count
	}
	return now.Count-now.SinceFault > before.Count-before.SinceFault
}

func (f Flow) anyAway() bool { return f.Pubs.Away+f.Subs.Away > 0 }
func (f Flow) backAt() int64 { return max(f.Pubs.BackAt, f.Subs.BackAt) }

const (
	// briefSilence is how long a server may leave a subscriber behind, and how long it may stay silent at the end of the run.
	briefSilence = 30 * time.Second
	// shortestFlow is how long messages must flow between two gaps that are not to be one outage. A few old ones divide none.
	shortestFlow = int64(time.Second)
	// underWay is for how long messages may still arrive after a client has lost its connection.
	underWay = int64(250 * time.Millisecond)
)

// NewOutageWatch returns the watch for a measurement that began at start.
func NewOutageWatch(p *runplan.Plan, start int64) *OutageWatch {
	const hiccup = 100 * time.Millisecond
	rest := p.LongestGap() + p.LongestPause()
	w := &OutageWatch{
		briefGap: int64(hiccup + rest), usualGap: int64(time.Second + rest), idleTimeout: p.Sizes.IdleTimeout, patience: int64(p.OutagePatience()),
		start: start, steps: p.Case.RateProfile, grouped: p.Case.Members() > 1, polledAt: start, last: Flow{Beats: measure.Beats{LastAt: start}},
	}
	if !p.Case.Overload {
		w.idle = int64(p.Sizes.IdleTimeout + rest)
		if p.LongestPause() == 0 { // otherwise some are meant to stay behind
			w.laggards.fanout = p.Case.Fanout
		}
	}
	if length := p.MeasureLimits().Duration; length > 0 {
		w.plannedEnd = start + int64(length)
	}
	return w
}

// Current returns the outage that lasts, or nil. w may be nil.
func (w *OutageWatch) Current() *Outage {
	if w == nil || len(w.All) == 0 || w.All[len(w.All)-1].To != 0 {
		return nil
	}
	return &w.All[len(w.All)-1]
}

// Settled reports whether o has been over for so long that nothing will be added to it.
func (w *OutageWatch) Settled(o Outage, now int64) bool {
	return o.To != 0 && now-max(o.To, o.NoticedUntil) > int64(workload.FaultSettleTime)+w.usualGap
}

// Spans returns the time of each outage until all clients had noticed it, with the given end for one that lasts. w may be nil.
func (w *OutageWatch) Spans(end int64) (spans []causes.Span) {
	for _, o := range optional.OrZero(w).All {
		spans = append(spans, causes.Span{From: o.From, To: max(cmp.Or(o.To, end), o.From, o.NoticedUntil)})
	}
	return spans
}

// Doubts reports whether the connections of publishers and of subscribers may be what keeps an outage going.
func (w *OutageWatch) Doubts() (publishers, subscribers bool) {
	if w.Current() == nil {
		return false, false
	}
	standstill := !w.flowsOn() || w.silentFor > w.briefGap
	return standstill, standstill || w.laggards.since(w.incident.noticedAt) != 0
}

// Update takes a poll.
func (w *OutageWatch) Update(now int64, f Flow) {
	before := w.last
	f.Beats.LastAt = max(f.Beats.LastAt, w.start) // until the clients have reported
	w.laggards.update(now, f.Subscribers)
	w.timeSilence(now, f)
	w.last, w.polledAt = f, now
	gap, newGap := f.Beats.Gap, f.Beats.Gap != before.Beats.Gap && f.Beats.Gap.From >= w.start
	if newGap && gap.Length() > w.briefGap {
		w.longGap = gap
	}
	w.noticeClients(before.Pubs, f.Pubs, Explanation{Publishers: true})
	w.noticeClients(before.Subs, f.Subs, Explanation{Subscribers: true})
	if w.incident == nil && newGap && !f.MayRest {
		w.usualGap = max(w.usualGap, min(2*gap.Length(), w.idle))
	}
	w.noticeSilence()
	if w.incident != nil {
		w.follow(now)
	}
}

// timeSilence leaves out the time in which a process of the bench was stopped, which is no outage of the server.
func (w *OutageWatch) timeSilence(now int64, f Flow) {
	const stopped = int64(500 * time.Millisecond)
	for side, at := range f.ReportedAt {
		if at != w.last.ReportedAt[side] {
			w.reported[side] = now
		}
	}
	switch {
	case f.Beats.LastAt != w.last.Beats.LastAt || f.MayRest:
		w.silentFor = 0
	case now-min(w.polledAt, w.reported[0], w.reported[1]) < stopped:
		w.silentFor += now - w.polledAt
	}
}

// noticeClients takes what one side has to say.
func (w *OutageWatch) noticeClients(before, now role.Cuts, who Explanation) {
	switch {
	case w.last.cutSince(before, now):
		who.Error = now.Error
		in := w.notice(now.LostAt)
		in.add(who)
		in.certain = in.certain || !w.isEcho(now.LostAt, who.Publishers)
	case now.BrokeAt != before.BrokeAt && !w.last.MayRest: // a library that connects again by itself tells of nothing else
		who.Error = now.Break
		w.notice(now.BrokeAt).add(who)
	}
}

// isEcho reports whether a client that fails at the given time may only be noticing the previous outage.
func (w *OutageWatch) isEcho(at int64, publisher bool) bool {
	if len(w.All) == 0 {
		return false
	}
	previous := w.All[len(w.All)-1]
	return w.continues(at) || publisher && !w.Settled(previous, at)
}

// continues reports whether a gap that begins at the given time belongs to the previous outage.
func (w *OutageWatch) continues(from int64) bool {
	return len(w.All) > 0 && from-w.All[len(w.All)-1].To < shortestFlow
}

// noticeSilence takes a gap for an outage, although no client has failed.
func (w *OutageWatch) noticeSilence() {
	f, now := &w.last, w.polledAt
	if f.MayRest || w.Current() != nil {
		return
	}
	behindSince := cmp.Or(w.laggards.since(now), now)
	var in *incident
	switch {
	case f.Stalled || w.idle > 0 && w.silentFor > w.idle:
		in = w.notice(f.Beats.LastAt)
		in.waited = fmt.Sprintf("--idle-timeout %v", w.idleTimeout)
	case w.silentFor > w.usualGap && w.continues(f.Beats.LastAt):
		in = w.notice(f.Beats.LastAt)
	case now-behindSince > max(int64(briefSilence), w.idle) && f.Beats.LastAt > behindSince+int64(briefSilence)/2:
		in = w.notice(behindSince)
		in.waited = fmt.Sprintf("%v without a delivery", max(briefSilence, w.idleTimeout))
	case now-behindSince > w.usualGap && w.continues(behindSince):
		in = w.notice(behindSince)
	default:
		return
	}
	in.certain = true
}

// notice returns the incident to which a sign at the given time belongs.
func (w *OutageWatch) notice(at int64) *incident {
	if w.incident == nil {
		w.incident = &incident{since: at, noticedAt: w.polledAt}
		listed := len(w.All) > 0 && w.longGap.From < w.All[len(w.All)-1].To
		if at-w.longGap.To < shortestFlow && !listed { // a client may learn of a cut from the server that is back
			w.incident.gap = w.longGap
		}
	}
	return w.incident
}

// including returns the gap of an incident, given a further one. Of brief gaps only the longest counts. A server that is catching
// up has such gaps too, and longer ones than usual.
func (w *OutageWatch) including(gap, further causes.Span) causes.Span {
	const catchingUp = int64(500 * time.Millisecond)
	switch {
	case min(gap.Length(), further.Length()) > max(w.briefGap, catchingUp):
		return gap.Including(further)
	case further.Length() > gap.Length():
		return further
	}
	return gap
}

// signsUntil returns when the latest client of the incident has come back, or else when it began.
func (w *OutageWatch) signsUntil() int64 { return max(w.incident.since, w.last.backAt()) }

// flowsOn reports whether more has arrived after the incident than what was under way.
func (w *OutageWatch) flowsOn() bool {
	return w.last.Beats.LastAt > max(w.signsUntil(), w.incident.resumedAt)+underWay
}

// follow adds the gaps of a poll to the incident, and lists or ends it.
func (w *OutageWatch) follow(now int64) {
	f, in := &w.last, w.incident
	if f.Beats.Gap.To > in.since {
		if in.gap = w.including(in.gap, f.Beats.Gap); f.Beats.Gap.Length() > w.usualGap {
			in.resumedAt = f.Beats.Gap.To
		}
	}
	sides := []role.Cuts{f.Pubs, f.Subs}
	if w.grouped {
		sides = sides[:1]
	}
	for _, side := range sides {
		if side.Away == 0 && side.LostAt >= in.since && side.BackAt-side.LostAt > w.briefGap {
			in.gap = w.including(in.gap, causes.Span{From: side.LostAt, To: side.BackAt})
		}
		// However brief, a gap in which the bench has given up a silent connection is no catching up: only old messages came before it.
		gaveUpInGap := f.Beats.Gap.From < side.TimedOutAt && side.TimedOutAt <= f.Beats.Gap.To
		if gaveUpInGap && side.LostAt >= side.TimedOutAt && in.gap.Length() > w.briefGap {
			in.gap = in.gap.Including(f.Beats.Gap)
		}
	}
	behindSince := w.laggards.since(in.noticedAt)
	if behindSince != 0 && now-behindSince > w.briefGap {
		in.gap = w.including(in.gap, causes.Span{From: behindSince, To: now})
	}
	soFar := w.including(in.gap, causes.Span{From: f.Beats.LastAt, To: f.Beats.LastAt + w.silentFor})
	if !in.listed && (in.certain || soFar.Length() > w.briefGap) {
		w.list(min(f.Beats.LastAt, in.since, cmp.Or(soFar.From, now)))
	}
	if in.listed {
		w.Current().add(in.Explanation)
	}
	if !f.anyAway() && behindSince == 0 && w.flowsOn() {
		w.finish()
	}
}

// list makes the incident the current outage.
func (w *OutageWatch) list(from int64) {
	in := w.incident
	if in.listed = true; !w.continues(from) {
		w.All = append(w.All, Outage{From: from})
		return
	}
	previous := &w.All[len(w.All)-1]
	in.continued = causes.Span{From: previous.From, To: previous.To}
	previous.To = 0
}

// finish ends the incident.
func (w *OutageWatch) finish() {
	in, noticedUntil := w.incident, w.signsUntil()
	w.incident = nil
	if !in.listed {
		if w.isEcho(in.since, in.Publishers) {
			previous := &w.All[len(w.All)-1]
			previous.NoticedUntil = noticedUntil
			previous.add(in.Explanation)
		}
		return
	}
	o, gap := w.Current(), cmp.Or(in.gap, causes.Span{From: in.since, To: in.since})
	if in.continued.To != 0 {
		gap = gap.Including(in.continued)
	}
	o.From, o.To, o.NoticedUntil = gap.From, gap.To, noticedUntil
	o.Ns = gap.Length() - int64(w.steps.RestBetween(time.Duration(gap.From-w.start), time.Duration(gap.To-w.start)))
	o.add(w.timeoutIn(in, gap))
}

// timeoutIn names the timeout of ours on which the end of a gap may have waited, or else the latest that has expired in it.
func (w *OutageWatch) timeoutIn(in *incident, gap causes.Span) (e Explanation) {
	const comingBack = int64(2 * time.Second)
	if in.waited != "" && (in.Publishers || in.Subscribers) && gap.To-in.noticedAt < comingBack {
		return Explanation{Timeout: in.waited, EndedByTimeout: true} // only then did the bench try new connections
	}
	latest := gap.From
	for _, side := range []role.Cuts{w.last.Pubs, w.last.Subs} {
		if side.TimedOutAt > latest {
			latest = side.TimedOutAt
			e = Explanation{Timeout: side.Timeout, EndedByTimeout: latest <= gap.To && gap.To-latest < max(comingBack, gap.Length()/4)}
		}
	}
	return e
}

// Hopeless reports whether the run must stop waiting for its server.
func (w *OutageWatch) Hopeless(now int64) bool {
	o := w.Current()
	if o == nil {
		return false
	}
	lasted, timeIsUp := now-o.From, w.plannedEnd != 0 && now > w.plannedEnd
	if w.justBack(now) {
		lasted = w.signsUntil() - o.From
	} else if w.reachesAll() {
		return false
	}
	return lasted >= w.patience || timeIsUp && lasted >= int64(briefSilence)
}

// reachesAll reports whether messages have reached all clients of the incident again.
func (w *OutageWatch) reachesAll() bool {
	return !w.last.anyAway() && w.laggards.since(w.incident.noticedAt) == 0 && w.last.Beats.LastAt > w.signsUntil() && w.silentFor <= w.usualGap
}

// justBack reports whether all clients have come back from the incident so lately that no message had to arrive since.
func (w *OutageWatch) justBack(now int64) bool {
	return !w.last.anyAway() && w.last.backAt() >= w.incident.since && now-w.last.backAt() <= w.usualGap
}

// End takes the end of the load. An outage is over if the clients were back too late for another message. w may be nil.
func (w *OutageWatch) End(at int64) {
	switch {
	case w == nil || w.incident == nil:
	case !w.incident.listed || w.reachesAll():
		w.finish()
	case w.justBack(at):
		w.incident.gap = w.including(w.incident.gap, causes.Span{From: min(w.last.Beats.LastAt, w.incident.since), To: w.last.backAt()})
		w.finish()
	}
}

// HadOutage reports whether the trial has had an outage that nobody has planned.
func (w *Watched) HadOutage() bool { return w.Outages != nil && len(w.Outages.All) > 0 }

// excuseOutages excuses what follows from an outage, which itself makes the trial invalid.
func excuseOutages(p *runplan.Plan, w *Watched, e *Excuses) {
	if w.HadOutage() {
		e.InDoubt, e.Resends, e.Lag, e.Missing, e.Counters = true, true, true, true, true
		repliesEndWithConn := workload.Has(&p.Case, workload.PublishingSubscribers) && p.Case.System.Traits().Replies
		e.Losses = mayLoseToFault(&p.Case, p.Promise()) || repliesEndWithConn
		e.Growth = e.Growth || w.Outages.Current() != nil
	}
}
