package trial

import (
	"math"
	"time"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
)

// In a trial with a ramp, the publishers send faster and faster: the rate doubles in the time Case.Ramp, again and again. The
// capacity is the highest rate that the system follows.

const (
	// A system follows the ramp while half of the messages arrive within maxMedian.
	maxMedian = 5 * time.Millisecond
	// The trial ends when all messages have been later than lateBy for the time lateLong.
	lateBy, lateLong = 100 * time.Millisecond, 500 * time.Millisecond
)

// rampWatch notices when the system no longer follows the ramp.
type rampWatch struct {
	c          *workload.Case
	lastOnTime time.Duration // when a delivery was last on time
}

// fellBehind reports whether the trial can end. Call it often. now is the time since the first message, and done is how many
// messages have arrived at all subscribers of their stream.
func (w *rampWatch) fellBehind(now time.Duration, done int64) bool {
	if w.c.Ramp == 0 {
		return false
	}
	nextDue := w.c.Due(done + int64(w.c.Batch*w.c.AllPublishers())) // after one more batch of each publisher
	if now < nextDue+lateBy {
		w.lastOnTime = now
	}
	return now > w.lastOnTime+lateLong
}

// recordCapacity records the capacity. Other programs can make messages late for a moment at any rate. So the last interval on
// time counts, not the first that is late: beyond the capacity, the messages become ever later.
func (t *trial) recordCapacity(r *runrecord.Record, series []measure.Interval) {
	last := len(series) - 1
	for last >= 0 && !t.onTime(&series[last]) {
		last--
	}
	switch {
	case last < 0:
		t.invalidate("no capacity: the system was late from the start: begin the ramp with a lower --rate")
		return
	case last >= len(series)-2: // the final interval is not whole, so it does not count
		t.invalidate("no capacity: the system followed until the end: give the ramp more time, " +
			"or begin it with a higher --rate")
		return
	}
	t.judgeRamp(series[last+1:])
	r.Rates.CapacityMsgsPerSec = new(t.Case.RateAt(whenTooLate(&series[last], &series[last+1])))
}

// onTime reports whether the system followed the ramp in an interval.
func (t *trial) onTime(i *measure.Interval) bool {
	return i.P50Ns != nil && *i.P50Ns <= int64(maxMedian) &&
		float64(i.Delivered) > 0.9*float64(i.Published)*float64(t.Case.Fanout)
}

// whenTooLate estimates when the median passed maxMedian, from the last interval on time and the next one. Between them, the
// latency grows by about the same factor in equal times.
func whenTooLate(onTime, next *measure.Interval) time.Duration {
	part := 1.0 // of the time between them; stays 1 if next only lacks messages
	if next.P50Ns != nil && *next.P50Ns > int64(maxMedian) {
		before := float64(max(1, *onTime.P50Ns))
		part = math.Log(float64(maxMedian)/before) / math.Log(float64(*next.P50Ns)/before)
	}
	// AtNs is the end of an interval, while the median stands for its middle.
	return time.Duration(float64(onTime.AtNs) + (part-0.5)*float64(next.AtNs-onTime.AtNs))
}

// judgeRamp makes the run invalid if the benchmark itself could not follow the ramp. late has the intervals beyond the
// capacity. In them, either the messages leave on time, or the system makes the publishers wait.
func (t *trial) judgeRamp(late []measure.Interval) {
	if t.Sizes.Canary.Rate > 0 {
		return // slow on purpose, to test the benchmark
	}
	from := time.Duration(late[0].AtNs) // where the second interval begins
	to, published := from, 0.0
	for _, interval := range late[1:] {
		if interval.Published == 0 {
			break
		}
		to = time.Duration(interval.AtNs)
		published += float64(interval.Published)
	}
	// This is the integral of the rate, which doubles with every Ramp.
	due := (t.Case.RateAt(to) - t.Case.RateAt(from)) * time.Duration(t.Case.Ramp).Seconds() / math.Ln2
	systemBlocked := t.publishersBlocked() >= (to-from)/5
	if published < 0.8*due && !systemBlocked {
		t.invalidate("generator-bound: beyond this rate only %.0f of %.0f messages were published, "+
			"although no queue was full: the bench itself is too slow", published, due)
	}
}
