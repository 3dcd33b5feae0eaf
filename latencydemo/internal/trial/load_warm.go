package trial

import (
	"context"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/role"
)

// warmthWatch ends an automatic warm-up for which more has to settle than the publishers can see: the latency, or the congestion
// windows of both hops.
type warmthWatch struct {
	*clients
	began time.Time

	latency *control.LatencyWatch // nil unless it is watched

	windows          map[string]*control.WindowWatch // by the role of the senders; nil unless they are watched
	nextLook         time.Duration
	windowsUnsettled bool // at the latest look
}

// watchWarmth returns the watch for a part of the warm-up. Only the first part has anything to watch.
func (l *load) watchWarmth() *warmthWatch {
	w := &warmthWatch{clients: l.clients, began: time.Now()}
	if l.warmup != nil {
		return w
	}
	if l.plan.Sizes.WatchLatency {
		w.latency = &control.LatencyWatch{StartsCold: l.plan.Case.System.Traits().ColdTime > 0}
	}
	if link := l.plan.Case.Link; l.plan.Sizes.WatchWindows {
		w.windows = map[string]*control.WindowWatch{runrecord.RolePublisher: {Link: link}, runrecord.RoleBroker: {Link: link}}
	}
	return w
}

// over takes a poll, and reports whether the warm-up is over. If nothing is watched, that is for the publishers to say.
func (w *warmthWatch) over(ctx context.Context, subs []role.SubscriberProgress) bool {
	if w.latency == nil && w.windows == nil {
		return false
	}
	elapsed, pub := time.Since(w.began), w.sides.pubs.Progress()
	latencySettled := w.latency == nil || w.latencySettled(elapsed, subs)
	if w.windows != nil && elapsed >= w.nextLook {
		w.lookAtWindows(ctx, elapsed, pub.Windows)
	}
	if !pub.Warm || !latencySettled || w.windowsUnsettled && elapsed < workload.MaxWarmupTime {
		return false
	}
	if w.latency != nil && w.latency.Falling {
		w.log.Warn(finding.CodeStillFalling, "the latency was still falling after %v of warm-up: give the server more time with --warmup, as 2m",
			workload.MaxWarmupTime)
	}
	w.end()
	return true
}

func (w *warmthWatch) latencySettled(elapsed time.Duration, subs []role.SubscriberProgress) bool {
	var latencies int64
	for _, s := range subs {
		latencies += s.WarmupLatencies
	}
	return w.latency.Settled(elapsed, warmupArrived(subs), latencies)
}

// lookAtWindows asks the broker for its windows. It does so less often if that is slow, and only once if no path is long.
func (w *warmthWatch) lookAtWindows(ctx context.Context, elapsed time.Duration, ofPublishers []role.Window) {
	const timesTheLook = 10
	var ofBroker []role.Window
	mayBeLong := w.nextLook == 0 || len(ofPublishers) > 0 || w.windows[runrecord.RoleBroker].Follows()
	if source, ok := w.sides.broker.(role.WindowSource); ok && mayBeLong {
		ctx, cancel := context.WithTimeout(ctx, role.EndGrace)
		defer cancel()
		ofBroker, _ = source.Windows(ctx) // the rate is then all that shows a window's growth
	}
	publishersSettled := w.windows[runrecord.RolePublisher].Settled(elapsed, ofPublishers)
	brokerSettled := w.windows[runrecord.RoleBroker].Settled(elapsed, ofBroker)
	w.windowsUnsettled = !publishersSettled || !brokerSettled
	w.nextLook = elapsed + max(role.WindowsEvery, timesTheLook*(time.Since(w.began)-elapsed))
}

// end stops the watch, and warns of a window that has not settled. The publishers may have run out of messages before that.
func (w *warmthWatch) end() {
	for _, sender := range []string{runrecord.RolePublisher, runrecord.RoleBroker} {
		if watch := w.windows[sender]; watch != nil && watch.Moving != nil {
			const kB, resolution = 1000, 100 * time.Millisecond
			change := watch.Moving
			w.log.Warn(finding.CodeShortWarmup, "warm-up: after %v, the %s's congestion window limited the rate and had not settled "+
				"(%d to %d kB in %v): give it more time with --warmup, as 2m",
				time.Since(w.began).Round(resolution), sender, change.From/kB, change.To/kB, change.Within.Round(resolution))
		}
	}
	w.latency, w.windows = nil, nil
}
