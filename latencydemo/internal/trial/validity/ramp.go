package validity

import (
	"math"
	"slices"
	"time"

	"felix/internal/machine/noise"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
)

// maxMedianLatency is the highest median latency at which the system still counts as keeping up.
const maxMedianLatency = 5 * time.Millisecond

func (j *judgement) judgeRampSeries(*runrecord.Record) {
	j.verdict.Capacity = j.findCapacity(j.Merged.Series(math.MaxInt)) // at full resolution
}

// findCapacity derives the capacity from the time series of a ramp. If there is none, it invalidates the trial and returns nil. It uses
// the last interval that was on time rather than the first that was late, because other programs can cause a brief delay at any
// rate. Beyond the capacity, the delay only grows.
func (j *judgement) findCapacity(series []measure.Interval) (msgsPerSec *float64) {
	lastOnTime := len(series) - 1
	for lastOnTime >= 0 && !j.onTime(&series[lastOnTime]) {
		lastOnTime--
	}
	// With too few messages for any median, no interval is on time, and none is known to be late.
	hasMedian := slices.ContainsFunc(series, func(i measure.Interval) bool { return i.P50Ns != nil })
	if lastOnTime < 0 && (hasMedian || j.FellBehind) {
		j.Invalidate(finding.CodeRampLate, "no capacity: the system was late from the start")
		return nil
	}
	late := series[lastOnTime+1:]
	onTimeAtEnd := len(late) <= 1 // the final interval is partial, so it does not count as late
	// A few late intervals alone do not show a limit: RampWatch must have seen the system fall behind.
	if onTimeAtEnd || !j.FellBehind {
		j.Invalidate(finding.CodeRampTooShort, "no capacity: the system followed until the end")
		return nil
	}
	j.judgeRamp(late)
	crossedAt := crossingTime(&series[lastOnTime], &late[0])
	return new(j.Case.RateAt(crossedAt))
}

// onTime reports whether the system kept up during the interval.
func (j *judgement) onTime(interval *measure.Interval) bool {
	const minDeliveredShare = 0.9
	minDelivered := minDeliveredShare * float64(interval.Published) * float64(max(1, j.Case.Fanout))
	fastEnough := interval.P50Ns != nil && *interval.P50Ns <= int64(maxMedianLatency)
	return fastEnough && float64(interval.Delivered) > minDelivered
}

// crossingTime estimates when the median latency crossed maxMedianLatency, between the last interval that
// was on time and the next one. It interpolates logarithmically, because the latency grows roughly
// exponentially. For example, between medians of 1 ms and 25 ms, 5 ms lies halfway.
func crossingTime(onTime, next *measure.Interval) time.Duration {
	position := 1.0 // from 0 at onTime to 1 at next; stays 1 if next failed only for lack of deliveries
	if next.P50Ns != nil && *next.P50Ns > int64(maxMedianLatency) {
		medianBefore := float64(max(1, *onTime.P50Ns))
		growthToLimit := float64(maxMedianLatency) / medianBefore
		growthToNext := float64(*next.P50Ns) / medianBefore
		position = math.Log(growthToLimit) / math.Log(growthToNext)
	}
	// AtNs is the end of an interval, but the median represents its middle, half an interval earlier.
	intervalNs := float64(next.AtNs - onTime.AtNs)
	offsetNs := (position - 0.5) * intervalNs
	return time.Duration(float64(onTime.AtNs) + offsetNs)
}

// judgeRamp invalidates the trial if the benchmark itself could not publish fast enough. late holds the intervals beyond the
// capacity. In a valid trial, their messages are either published on schedule or blocked by the system.
func (j *judgement) judgeRamp(late []measure.Interval) {
	if j.Sizes.Canary.Rate > 0 {
		return // slow on purpose, to test the benchmark
	}
	const (
		minPublishedShare = 0.8
		blockedOneIn      = 5 // publishers that waited for a fifth of the time count as blocked
	)
	from, to, published := publishedWhileLate(late)
	due := j.Case.OfferedBetween(from, to)
	systemBlocked := j.publishersBlocked() >= (to-from)/blockedOneIn
	if published < minPublishedShare*due && !systemBlocked {
		j.Invalidate(finding.CodeGeneratorBound, "generator-bound: beyond this rate only %.0f of %.0f messages were published, "+
			"although no queue was full: the bench itself is too slow", published, due)
	}
}

// publishedWhileLate returns a period that starts with the second late interval, and the number of
// messages published in it. The period leaves out the last interval with publishes, because the
// publishers were told to stop in the middle of that one.
func publishedWhileLate(late []measure.Interval) (from, to time.Duration, messages float64) {
	from = time.Duration(late[0].AtNs)
	to = from
	for i := 1; i+1 < len(late) && late[i+1].Published > 0; i++ {
		to = time.Duration(late[i].AtNs)
		messages += float64(late[i].Published)
	}
	return from, to, messages
}

// judgeCapacity invalidates a capacity that may be the work of other programs. If they take much of the machine, messages wait
// for a processor and are late at any rate. The sign is that the system went on to deliver far more than its supposed capacity.
func (j *judgement) judgeCapacity(r *runrecord.Record) {
	contaminated := optional.OrZero(r.Host.Noise).Grade == string(noise.Contaminated)
	if j.verdict.Capacity == nil || !contaminated {
		return
	}
	capacity := *j.verdict.Capacity
	laterRate, known := j.deliveredRateBeyond(capacity, r.Intervals)
	const maxExcess = 1.25
	if known && laterRate > maxExcess*capacity {
		j.Invalidate(finding.CodeBusyMachine, "busy machine: messages were late from %.0f messages/s on, "+
			"but the system then delivered %.0f messages/s: "+
			"other programs may have delayed them: run it again on a quiet machine", capacity, laterRate)
	}
}

// deliveredRateBeyond returns the messages per second that a subscriber received, on average, while the
// ramp's rate was at or above capacity. known is false if no interval began at such a rate.
func (j *judgement) deliveredRateBeyond(capacity float64, series []runrecord.Interval) (rate float64, known bool) {
	var deliveries, ns int64
	for i := 1; i < len(series); i++ {
		start, end := series[i-1].AtNs, series[i].AtNs
		if j.Case.RateAt(time.Duration(start)) >= capacity {
			deliveries += series[i].Delivered
			ns += end - start
		}
	}
	if ns == 0 {
		return 0, false
	}
	messages := float64(deliveries) / float64(max(1, j.Case.Fanout))
	return messages / time.Duration(ns).Seconds(), true
}
