package recorder

import (
	"cmp"
	"fmt"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// StopTimeouts names the settings of our clients that may have prolonged the stops of a fault. Each is "" if there is none.
type StopTimeouts struct {
	Publish, Delivery string // a timeout that has expired shortly before the end of the stop
	QUICTimer         string // see quicTimerOf
}

// fault returns the results of a fault, or nil if there was none.
func (j *job) fault() (_ *runrecord.Fault, timeouts StopTimeouts) {
	if j.Merged == nil || !j.Struck() {
		return nil, timeouts
	}
	w, firstPublishAt := j.Fault, j.Merged.Window.FirstPublishAt
	f := &runrecord.Fault{AtNs: w.StruckAt - firstPublishAt, MayLose: j.Ledger.MayLose, InDoubtDelivered: j.Ledger.InDoubtDelivered}
	if w.EndedAt != 0 {
		f.EndedAtNs = new(w.EndedAt - firstPublishAt)
	}
	stopOf := func(side *role.Result) (_ *runrecord.Stop, timeout string) {
		if stop := optional.OrZero(side).LongestStop; !w.Disturbed() && stop.Ns > 0 {
			return &runrecord.Stop{AtNs: stop.AtNs - firstPublishAt, Ns: stop.Ns}, j.TimeoutThatEnded(stop)
		}
		return nil, ""
	}
	if f.PublishStop, timeouts.Publish = stopOf(j.Results.Pubs); f.PublishStop != nil {
		f.PublishStop.ClientTimeout = timeouts.Publish
	}
	if f.DeliveryStop, timeouts.Delivery = stopOf(j.Results.Subs); f.DeliveryStop != nil {
		timeouts.QUICTimer = quicTimerOf(j.Plan, f)
		f.DeliveryStop.ClientTimeout = cmp.Or(timeouts.QUICTimer, timeouts.Delivery)
	}
	return f, timeouts
}

// quicTimerOf returns the setting of Felix's subscribers that has decided the length of a delivery stop, or "". A
// subscriber sends nothing but pings, and a restarted broker can only answer.
func quicTimerOf(p *runplan.Plan, f *runrecord.Fault) string {
	if !p.Traits.QUIC || f.EndedAtNs == nil {
		return ""
	}
	stop := time.Duration(f.DeliveryStop.Ns)
	late := time.Duration(f.DeliveryStop.AtNs-*f.EndedAtNs) + stop
	idle := time.Duration(p.Transport.IdleTimeout) * time.Millisecond
	ping := time.Duration(p.Transport.KeepAlive) * time.Millisecond
	if idle > 0 {
		ping = min(ping, idle/2) // as quic-go does
	}
	// A command may end long before the broker is back. Then only a stop of the timer's length points to the timer.
	setBy := func(timer time.Duration) bool {
		return stop > timer*9/10 && late > min(time.Second, timer/2) && (p.Case.Fault.Kills() || stop < timer+time.Second)
	}
	switch {
	case idle > 0 && setBy(ping+idle):
		return fmt.Sprintf("idle_timeout_ms=%d", idle.Milliseconds())
	case ping > 0 && setBy(ping):
		return fmt.Sprintf("keep_alive_ms=%d", ping.Milliseconds())
	}
	return ""
}

// faultRanges returns the lines of runrecord.FaultFile.
func (j *job) faultRanges() (lines []runrecord.FaultRange) {
	if !j.Struck() && !j.HadOutage() {
		return nil
	}
	for _, a := range cmp.Or(j.Stored, &j.Ledger).Subscribers {
		for _, list := range []struct {
			what   string
			ranges []runrecord.Missing
		}{{"lost", a.Gone}, {"stored", a.Stored}, {"unknown", a.Unknown}, {"duplicate", a.Duplicated}, {"reordered", a.Reordered}} {
			for _, messages := range list.ranges {
				lines = append(lines, runrecord.FaultRange{Subscriber: a.ID, What: list.what, Missing: messages})
			}
		}
	}
	return lines
}
