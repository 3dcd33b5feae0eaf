package recorder

import (
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/lag"
)

// Lagging tells how an open loop has kept its schedule.
type Lagging struct {
	Lag      *lag.Course   // nil unless the trial is an open loop without a ramp
	LeastLag time.Duration // up to which a growth of it may be chance
	// LastBatchWait is the lag that our clients' settings explain, if no more than their unfilled batches outlasted the load.
	LastBatchWait time.Duration
	LateEnd       time.Duration // by which a stall or a burst has delayed the last message; 0 if the lag has grown
}

func (j *job) lagging() Lagging {
	c, m := &j.Case, j.Merged
	if m == nil || !c.FixedRate() || m.Window.FirstPublishAt == 0 {
		return Lagging{}
	}
	l := Lagging{Lag: lag.Follow(m, c, j.Sizes.IdleTimeout), LeastLag: lag.MinGrowth + 2*c.Link.RTT, LastBatchWait: j.lastBatchWait(m)}
	if c.Arrival == workload.ArrivalPoisson {
		const queuedByChance = 10 // batches, at a server that is busy most of the time
		l.LeastLag += min(c.Due(int64(queuedByChance*c.Batch))-c.Due(0), j.Sizes.IdleTimeout)
	}
	// A system that sheds load ends with a full queue. That is no stall, and without its time the rates would be too high.
	sheds := j.ByClients.Delivered < j.ByClients.Expected || m.Published < m.Offered
	undisturbed := workload.KindOf(c).Length == nil && !j.WasCutShort() && !sheds
	if late := l.Lag.Deliveries.LateEnd(); undisturbed && late >= measure.MinWait && l.DeliveryGrowth() == nil {
		l.LateEnd = late
	}
	return l
}

// lastBatchWait returns Lagging.LastBatchWait. A system that has fallen behind has more to deliver after the load.
func (j *job) lastBatchWait(m *measure.Merged) (wait time.Duration) {
	const sizeIsOffBy, timerSlack = 2, 1.1
	var room, outlasting int64
	for _, w := range j.Description.Windows {
		if w.FullAt > 1 {
			wait, room = wait+w.Linger, room+sizeIsOffBy*w.FullAt*int64(j.Case.Subscribers())
		}
	}
	for _, interval := range m.Intervals {
		if interval.AtNs-m.IntervalNs() >= m.Window.LastPublishAt-m.Window.FirstPublishAt {
			outlasting += int64(interval.Delivered)
		}
	}
	if outlasting == 0 || outlasting > room {
		return 0
	}
	return time.Duration(timerSlack * float64(wait))
}

// DeliveryGrowth returns nil unless the deliveries fell further and further behind the schedule. It needs Lag.
func (l *Lagging) DeliveryGrowth() *lag.Growth {
	growth := l.Lag.Deliveries.Growth(l.LeastLag)
	if growth != nil && growth.To < l.LastBatchWait {
		return nil
	}
	return growth
}

// withoutLateEnd turns a mean rate, from the start of w until end, into the one that the system would have had without a stall at the
// end. A stall in the middle does not lower it either.
func (j *job) withoutLateEnd(rate throughput, w measure.Window, end int64) throughput {
	if all, late := end-w.FirstPublishAt, j.lateNs(w, end); late > 0 {
		return rate.times(float64(all), float64(all-late))
	}
	return rate
}

// lateNs returns the part of w up to end that is due to such a stall.
func (j *job) lateNs(w measure.Window, end int64) int64 {
	scheduleEnd := w.LastDueAt
	if j.has(workload.CyclingRate) { // its last step may be silent
		scheduleEnd = max(scheduleEnd, w.FirstPublishAt+int64(j.MeasureLimits().Duration))
	}
	late := min(int64(j.LateEnd), end-scheduleEnd)
	if late <= 0 || time.Duration(end-w.FirstPublishAt-late) < measure.MinWait {
		return 0
	}
	return late
}
