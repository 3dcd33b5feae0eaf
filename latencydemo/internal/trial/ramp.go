package trial

import (
	"math"
	"time"

	"felix/internal/host"
	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
)

// A ramp finds the capacity of a system: the highest message rate that the system can keep up with. The publishers send faster
// and faster, doubling their rate every Case.Ramp, until the system falls behind.

const (
	// maxMedianLatency is the highest median latency at which the system still counts as keeping up.
	maxMedianLatency = 5 * time.Millisecond
	// The trial ends once all messages have been more than maxLateness late for a period of maxTimeBehind.
	maxLateness   = 100 * time.Millisecond
	maxTimeBehind = 500 * time.Millisecond
)

// rampWatch detects when the system no longer keeps up with the ramp.
type rampWatch struct {
	c          *workload.Case
	lastOnTime time.Duration // when deliveries were last on time, relative to the first message
}

// fellBehind reports whether the system has been behind for long enough to end the trial. It must be called frequently. elapsed
// is the time since the first message. delivered is the number of messages that have reached all their subscribers.
func (w *rampWatch) fellBehind(elapsed time.Duration, delivered int64) bool {
	if w.c.Ramp == 0 {
		return false
	}
	nextDue := w.c.Due(delivered + int64(w.c.Batch*w.c.AllPublishers())) // allows for one more batch per publisher
	if elapsed < nextDue+maxLateness {
		w.lastOnTime = elapsed
	}
	return elapsed > w.lastOnTime+maxTimeBehind
}

// recordCapacity derives the capacity from the time series of the trial. It uses the last interval that was on time rather than
// the first that was late, because other programs can cause a brief delay at any rate. Beyond the capacity, the delay only
// grows.
func (t *trial) recordCapacity(r *runrecord.Record, series []measure.Interval) {
	lastOnTime := len(series) - 1
	for lastOnTime >= 0 && !t.onTime(&series[lastOnTime]) {
		lastOnTime--
	}
	onTimeAtEnd := lastOnTime >= len(series)-2 // the final interval is partial, so it does not count as late
	switch {
	case lastOnTime < 0:
		t.invalidate("no capacity: the system was late from the start: begin the ramp with a lower --rate")
		return
	case onTimeAtEnd || !t.fellBehind: // a few late intervals alone do not show a limit: other programs cause them too
		t.invalidate("no capacity: the system followed until the end: give the ramp more time, " +
			"or begin it with a higher --rate")
		return
	}
	t.judgeRamp(series[lastOnTime+1:])
	r.Rates.CapacityMsgsPerSec = new(t.Case.RateAt(crossingTime(&series[lastOnTime], &series[lastOnTime+1])))
}

// onTime reports whether the system kept up during interval i.
func (t *trial) onTime(i *measure.Interval) bool {
	const minDeliveredShare = 0.9
	fastEnough := i.P50Ns != nil && *i.P50Ns <= int64(maxMedianLatency)
	return fastEnough && float64(i.Delivered) > minDeliveredShare*float64(i.Published)*float64(t.Case.Fanout)
}

// crossingTime estimates when the median latency crossed maxMedianLatency, between the last interval that was on time and the
// next interval. It interpolates logarithmically, because the latency grows roughly exponentially.
func crossingTime(onTime, next *measure.Interval) time.Duration {
	part := 1.0 // position between the two intervals; stays 1 if next failed only for lack of deliveries
	if next.P50Ns != nil && *next.P50Ns > int64(maxMedianLatency) {
		before := float64(max(1, *onTime.P50Ns))
		part = math.Log(float64(maxMedianLatency)/before) / math.Log(float64(*next.P50Ns)/before)
	}
	// AtNs is the end of an interval, but the median represents its middle. Hence the shift by half an interval.
	return time.Duration(float64(onTime.AtNs) + (part-0.5)*float64(next.AtNs-onTime.AtNs))
}

// judgeRamp invalidates the trial if the benchmark itself could not publish fast enough. late holds the intervals beyond the
// capacity. In a valid trial, their messages are either published on schedule or blocked by the system.
func (t *trial) judgeRamp(late []measure.Interval) {
	if t.Sizes.Canary.Rate > 0 {
		return // slow on purpose, to test the benchmark
	}
	from := time.Duration(late[0].AtNs) // the start of the second late interval
	to, published := from, 0.0
	// The last interval with publishes is left out, because the publishers were told to stop in the middle of it.
	for i := 1; i+1 < len(late) && late[i+1].Published > 0; i++ {
		to = time.Duration(late[i].AtNs)
		published += float64(late[i].Published)
	}
	// The number of messages due is the integral of the exponentially growing rate.
	due := (t.Case.RateAt(to) - t.Case.RateAt(from)) * time.Duration(t.Case.Ramp).Seconds() / math.Ln2
	const minPublishedShare = 0.8
	systemBlocked := t.publishersBlocked() >= (to-from)/5 // for at least 20 % of the time
	if published < minPublishedShare*due && !systemBlocked {
		t.invalidate("generator-bound: beyond this rate only %.0f of %.0f messages were published, "+
			"although no queue was full: the bench itself is too slow", published, due)
	}
}

// judgeCapacity invalidates a capacity that may be the work of other programs. If they take much of the machine, messages wait
// for a processor and are late at any rate. The sign is that the system went on to deliver far more than its supposed capacity.
func (t *trial) judgeCapacity(r *runrecord.Record) {
	contaminated := r.Host.Noise != nil && r.Host.Noise.Grade == string(host.Contaminated)
	if r.Rates.CapacityMsgsPerSec == nil || !contaminated {
		return
	}
	capacity := *r.Rates.CapacityMsgsPerSec
	var deliveries, ns int64 // while the ramp was beyond the capacity
	for i := 1; i < len(r.Intervals); i++ {
		start, end := r.Intervals[i-1].AtNs, r.Intervals[i].AtNs
		if t.Case.RateAt(time.Duration(start)) >= capacity {
			deliveries += r.Intervals[i].Delivered
			ns += end - start
		}
	}
	if ns == 0 {
		return
	}
	laterRate := float64(deliveries) / float64(t.Case.Fanout) / time.Duration(ns).Seconds()
	const maxExcess = 1.25
	if laterRate > maxExcess*capacity {
		t.invalidate("busy machine: messages were late from %.0f a second on, but the system then delivered %.0f a second: "+
			"other programs may have delayed them: run it again on a quiet machine", capacity, laterRate)
	}
}
