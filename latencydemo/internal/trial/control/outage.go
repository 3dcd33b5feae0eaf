package control

import (
	"cmp"
	"time"

	"felix/internal/judge/causes"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Outage is a time in which clients were without their server, although no fault was due. Times are those of the trial's clock.
type Outage struct {
	From, To int64 // To is 0 while it lasts
	// BackAt is when the server was back. That is before To if publishers have noticed the cut only with their next messages.
	BackAt int64
	// Who has lost a connection, and the first error. Without any, the messages have only stood still.
	Publishers, Subscribers bool
	Error                   string
}

// Settled reports whether the outage has been over for so long that a further one would not continue it.
func (o Outage) Settled(now int64) bool {
	return o.To != 0 && now-o.To > int64(workload.FaultSettleTime)
}

// OutageWatch finds the outages of a long run. One begins when a client loses its connection, or the messages stand still. It is
// over when all clients are back and a message has arrived.
type OutageWatch struct {
	All []Outage

	usualGap    int64 // between two arrivals, at most
	longSilence int64 // without an arrival, which is an outage even while the publishers' clients take messages; 0 for none
	idle        int64 // the same, if a client library has connected again by itself meanwhile
	patience    int64
	plannedEnd  int64 // of the load; 0 if it does not end by time

	last      Flow
	arrivedAt int64 // when last.Arrived has changed
	backAt    int64 // when clients last came back that had had to wait for the server
}

// Flow is the state of the clients at one moment.
type Flow struct {
	Pubs, Subs  role.Cuts
	ConnectedAt int64 // see role.Progress
	Arrived     int64 // messages that have reached their end
	Stalled     bool  // nothing has moved for the idle timeout
	MayRest     bool  // nothing needs to arrive
	FaultPassed bool  // see FaultWatch.Passed
}

// cutSince reports whether a side has lost a connection between two polls, other than to a planned fault.
func (f Flow) cutSince(before, now role.Cuts) bool {
	if f.FaultPassed {
		return now.Count > before.Count
	}
	return now.Count-now.SinceFault > before.Count-before.SinceFault
}

// briefSilence is how long a server may stay silent while nothing else shows that it is gone, and at the end of the run.
const briefSilence = 30 * time.Second

// NewOutageWatch returns the watch for a measurement that began at start.
func NewOutageWatch(p *runplan.Plan, start int64) *OutageWatch {
	rest := p.LongestGap() + p.LongestPause()
	w := &OutageWatch{usualGap: int64(time.Second + rest), patience: int64(p.OutagePatience()), arrivedAt: start}
	if !p.Case.Overload { // which lets the server refuse everything
		w.longSilence = int64(max(briefSilence, p.Sizes.IdleTimeout) + rest)
		w.idle = int64(time.Second + p.Sizes.IdleTimeout + rest)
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

// Spans returns the time of each outage, with the given end for one that lasts. w may be nil.
func (w *OutageWatch) Spans(end int64) (spans []causes.Span) {
	for _, o := range optional.OrZero(w).All {
		spans = append(spans, causes.Span{From: o.From, To: cmp.Or(o.To, max(end, o.From))})
	}
	return spans
}

// Update takes a poll.
func (w *OutageWatch) Update(now int64, f Flow) {
	if f.cutSince(w.last.Pubs, f.Pubs) {
		w.begin(f.Pubs.LostAt, f.Pubs.Error).Publishers = true
	}
	if f.cutSince(w.last.Subs, f.Subs) {
		w.begin(f.Subs.LostAt, f.Subs.Error).Subscribers = true
	}
	arrives := f.Arrived != w.last.Arrived
	silence := now - w.arrivedAt
	tooSilent := w.longSilence > 0 && (silence > w.longSilence && !arrives || silence > w.idle && f.ConnectedAt > w.arrivedAt)
	if !f.MayRest && (f.Stalled || tooSilent) {
		w.begin(w.arrivedAt, "")
	}
	if arrives || f.MayRest {
		w.arrivedAt = now
	}
	wereBack := f.Pubs == w.last.Pubs && f.Subs == w.last.Subs && !f.anyAway() // or the message may be from before
	w.last = f
	if o := w.Current(); o != nil {
		w.backAt = max(w.backAt, f.Subs.BackAt)
		pubs := &f.Pubs
		if waited := pubs.RetryError != "" || pubs.BackAt-pubs.LostAt > int64(time.Second); waited || w.backAt < o.From {
			w.backAt = max(w.backAt, pubs.BackAt)
		}
		if arrives && wereBack {
			w.finish(o, now)
		}
	}
}

// finish ends the current outage, after which a message has arrived now.
func (w *OutageWatch) finish(o *Outage, now int64) {
	switch continued := o.BackAt != 0; {
	case !w.justBack(now):
		o.BackAt, o.To = now, now
	case continued || now-w.backAt <= w.usualGap:
		o.BackAt, o.To = max(o.BackAt, w.backAt), max(o.BackAt, w.last.backAt())
	default:
		o.BackAt, o.To = w.last.backAt(), w.last.backAt()
	}
}

func (f Flow) anyAway() bool { return f.Pubs.Away+f.Subs.Away > 0 }
func (f Flow) backAt() int64 { return max(f.Pubs.BackAt, f.Subs.BackAt) }

// justBack reports whether all clients have come back from the current outage so lately that no message had to arrive since.
func (w *OutageWatch) justBack(now int64) bool {
	return !w.last.anyAway() && w.last.backAt() >= w.Current().From && now-w.last.backAt() <= w.usualGap
}

// begin returns the outage to which something belongs that was noticed at the given time.
func (w *OutageWatch) begin(at int64, why string) *Outage {
	if w.Current() == nil && at-w.arrivedAt > w.usualGap { // the connection had fallen silent before
		at = w.arrivedAt
	}
	if n := len(w.All); n == 0 || w.All[n-1].Settled(at) {
		w.All = append(w.All, Outage{From: at})
	}
	o := &w.All[len(w.All)-1]
	o.From, o.To, o.Error = min(o.From, at), 0, cmp.Or(o.Error, why)
	return o
}

// Hopeless reports whether the run must stop waiting for its server.
func (w *OutageWatch) Hopeless(now int64) bool {
	o := w.Current()
	if o == nil {
		return false
	}
	lasted, timeIsUp := now-o.From, w.plannedEnd != 0 && now > w.plannedEnd
	if w.justBack(now) {
		lasted = w.last.backAt() - o.From
	}
	return lasted >= w.patience || timeIsUp && lasted >= int64(briefSilence)
}

// End takes the end of the load. An outage is over if the clients were back too late for another message. w may be nil.
func (w *OutageWatch) End(at int64) {
	if o := w.Current(); o != nil && w.justBack(at) {
		w.finish(o, at)
	}
}

// HadOutage reports whether the trial has had an outage that nobody has planned.
func (w *Watched) HadOutage() bool { return w.Outages != nil && len(w.Outages.All) > 0 }

// excuseOutages excuses what follows from an outage, which itself makes the trial invalid.
func excuseOutages(p *runplan.Plan, w *Watched, e *Excuses) {
	if w.HadOutage() {
		e.InDoubt, e.Resends, e.Lag, e.Missing, e.Counters = true, true, true, true, true
		repliesEndWithConn := p.Case.Reply && p.Case.System.Traits().Replies
		e.Losses = mayLoseToFault(&p.Case, p.Promise()) || repliesEndWithConn
		e.Growth = e.Growth || w.Outages.Current() != nil
	}
}
