package recorder

import (
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/lag"
)

// followLag works out how an open loop has kept its schedule.
func (j *job) followLag(m *measure.Merged, counts *runrecord.Counts) {
	c := &j.Case
	if !c.FixedRate() || m.Window.FirstPublishAt == 0 {
		return
	}
	j.Lag = lag.Follow(m, c, j.Sizes.IdleTimeout)
	j.LeastLag = lag.MinGrowth + 2*c.Link.RTT
	if c.Arrival == workload.ArrivalPoisson {
		const queuedByChance = 10 // batches, at a server that is busy most of the time
		j.LeastLag += min(c.Due(int64(queuedByChance*c.Batch))-c.Due(0), j.Sizes.IdleTimeout)
	}
	j.LastBatchWait = j.lastBatchWait(m)
	// A system that sheds load ends with a full queue. That is no stall, and without its time the rates would be too high.
	sheds := counts.Delivered < counts.Expected || m.Published < m.Offered
	undisturbed := workload.KindOf(c).Length == nil && !j.WasCutShort() && !sheds
	if late := j.Lag.Deliveries.LateEnd(); undisturbed && late >= measure.MinWait && j.DeliveryGrowth() == nil {
		j.LateEnd = late
	}
}

// lastBatchWait returns Evidence.LastBatchWait. A system that has fallen behind has more to deliver after the load.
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
func (e *Evidence) DeliveryGrowth() *lag.Growth {
	growth := e.Lag.Deliveries.Growth(e.LeastLag)
	if growth != nil && growth.To < e.LastBatchWait {
		return nil
	}
	return growth
}

// leaveOutLateEnd turns the mean rates over the window w into those that the system would have had without a stall at the end. A
// stall in the middle does not lower them either.
func (j *job) leaveOutLateEnd(rates *runrecord.Rates, w measure.Window) {
	scheduleEnd := w.LastDueAt
	if j.Case.Uneven() { // its last step may be silent
		scheduleEnd = max(scheduleEnd, w.FirstPublishAt+int64(j.MeasureLimits().Duration))
	}
	shorten := func(end int64, perSec ...**float64) (lateNs int64) {
		lateNs = min(int64(j.LateEnd), end-scheduleEnd)
		all := end - w.FirstPublishAt
		if lateNs <= 0 || time.Duration(all-lateNs) < measure.MinWait {
			return 0
		}
		for _, rate := range perSec {
			if *rate != nil {
				*rate = new(**rate * float64(all) / float64(all-lateNs))
			}
		}
		return lateNs
	}
	shorten(w.LastPublishAt, &rates.PublishedMsgsPerSec, &rates.PublishedBytesPerSec)
	rates.LateEndNs = shorten(w.LastDeliveryAt, &rates.DeliveredMsgsPerSec, &rates.DeliveredBytesPerSec)
}
