package validity

import (
	"fmt"
	"math"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/lag"
)

// An open loop publishes on a fixed schedule, without waiting for answers. Its results describe the requested rate if the lag behind
// that schedule has come back whenever it rose: a stall is latency, wherever it falls. If the lag has kept growing, the latencies tell
// only how long the run lasted. Where the messages have waited, and whether the publishers were blocked, then tells who was too slow.

const (
	minShareOfRate      = 0.98                 // lower limit for the achieved rate divided by the requested rate
	maxGeneratorDelay   = 5 * time.Millisecond // upper limit for the median publish delay
	pauseOfABusyMachine = 250 * time.Millisecond
)

// openLoop is a trial at a fixed rate or with a profile, while it is being judged.
type openLoop struct {
	*judgement
	m          *measure.Merged
	publishing time.Duration // from the first publish to the last
	scheduled  time.Duration // what that should have been
	rate       float64       // at which messages were offered, in messages/s
}

// judgeOpenLoop invalidates the trial if an open loop fell behind its schedule for good, or published late although nothing
// blocked it. If the trial overloads the system on purpose, or has a fault, these findings are only warnings.
func (j *judgement) judgeOpenLoop(r *runrecord.Record, m *measure.Merged) {
	if j.Lag == nil || m.Published < 2 {
		return
	}
	w := m.Window
	publishing := time.Duration(w.LastPublishAt - w.FirstPublishAt)
	// A handful of messages has no rate. That is no excuse if they are so few because the publishers hardly got on.
	farBehind := time.Duration(w.LastLateNs) > max(j.Overtime(), pauseOfABusyMachine)
	if j.AcceptedPerSec == nil && !farBehind {
		return
	}
	published := optional.Or(j.AcceptedPerSec, float64(m.Published-1)/publishing.Seconds())
	o := openLoop{
		judgement: j, m: m, publishing: publishing, scheduled: time.Duration(w.LastDueAt - w.FirstPublishAt),
		rate: published * float64(m.Offered) / float64(m.Published), // a refused message has kept the schedule
	}
	excused := j.Excused(j.Plan)
	if code, text := o.publishersFault(); text != "" {
		j.report(excused.Lag, code, text)
	} else if !excused.Growth && !j.WasCutShort() {
		o.judgeDeliveries(r)
	}
}

// report adds a reason, or a warning if the trial excuses it.
func (j *judgement) report(excused bool, code finding.Code, text string) {
	if excused {
		j.Warn(code, "%s", text)
	} else {
		j.Invalidate(code, "%s", text)
	}
}

// publishersFault describes publishers that have not kept the schedule, or returns no text.
func (o openLoop) publishersFault() (code finding.Code, text string) {
	const tooSlow = "although no queue was full: the bench itself is too slow for this rate"
	blocked, achieved := o.publishersBlocked(), o.achieved()
	behindFor, lastLate := o.publishersBehind(), time.Duration(o.m.Window.LastLateNs)
	// The system is to blame if it has blocked the publishers for a part of that time, and for long enough to explain their lag.
	mostBlocked := max(blocked, time.Duration(optional.OrZero(o.Results.Pubs).MostBlockedNs))
	heldBack := (blocked > behindFor/20 || mostBlocked > behindFor/2) && mostBlocked >= lastLate/2
	median := time.Duration(optional.OrZero(o.m.PublishDelay.Summary().P50Ns))
	switch {
	case behindFor > 0 && heldBack:
		return finding.CodeRateNotAchieved, fmt.Sprintf("rate-not-achieved: %s, because full queues blocked the publishers for %v",
			achieved, mostBlocked.Round(time.Millisecond))
	case behindFor > 0:
		return finding.CodeGeneratorBound, fmt.Sprintf("generator-bound: %s, %s", achieved, tooSlow)
	case o.has(workload.CyclingRate):
		if o.benchMissesBursts() {
			return finding.CodeGeneratorBound, fmt.Sprintf("generator-bound: half of the messages of the step of %.0f messages/s "+
				"were published more than %v late, %s", o.Case.PeakRate(), maxGeneratorDelay, tooSlow)
		}
	case median > maxGeneratorDelay && blocked < o.publishing/20:
		return finding.CodeGeneratorBound, fmt.Sprintf("generator-bound: half of the messages were published at least %v late, "+
			"although no queue was full", median.Round(time.Microsecond))
	}
	return code, ""
}

// achieved says how far the publishers fell short.
func (o openLoop) achieved() string {
	if o.has(workload.CyclingRate) || o.rate >= minShareOfRate*o.Case.Rate { // a mean would say little
		return fmt.Sprintf("the load ended %v behind its schedule", time.Duration(o.m.Window.LastLateNs).Round(time.Millisecond))
	}
	return fmt.Sprintf("only %.0f of %.0f messages/s were published", o.rate, o.Case.Rate)
}

// publishersBehind returns for how long the publishers have fallen further and further behind, or 0 if they have not.
func (o openLoop) publishersBehind() time.Duration {
	tolerated := time.Duration((1 - minShareOfRate) * float64(o.scheduled))
	least := min(o.LeastLag, max(tolerated, maxGeneratorDelay)+o.LeastLag-lag.MinGrowth)
	// Of the two series, only that of the deliveries shows for sure where a stall began.
	deliveriesBehind := o.Excused(o.Plan).Growth || o.Lag.Deliveries.Growth(least) != nil
	if growth := o.Lag.Publishes.Growth(least); growth != nil && deliveriesBehind {
		return min(growth.For, o.publishing)
	}
	unexplained := time.Duration(o.m.Window.LastLateNs) - max(o.Lag.Deliveries.LongestStall(), o.Lag.Publishes.LongestStall())
	overtime := o.Overtime()
	gaveUp := overtime > 0 && unexplained > max(overtime, pauseOfABusyMachine) // and have left messages unsent
	if gaveUp || deliveriesBehind && unexplained > max(tolerated, least) || o.missedRateAtOnce() {
		return o.publishing
	}
	return 0
}

// missedRateAtOnce reports whether a run that is too short for a time series has missed its rate, with most messages late.
func (o openLoop) missedRateAtOnce() bool {
	const shortestSeries = 500 * time.Millisecond
	median := time.Duration(optional.OrZero(o.m.PublishDelay.Summary().P50Ns))
	return o.publishing < shortestSeries && !o.has(workload.CyclingRate) && o.rate < o.minAcceptableRate() && median >= o.publishing/100
}

// minAcceptableRate returns the lowest rate, in messages/s, that counts as the requested rate.
func (o openLoop) minAcceptableRate() float64 {
	minRate := minShareOfRate * o.Case.Rate
	if o.Case.Arrival != workload.ArrivalPoisson {
		return minRate
	}
	// The number of Poisson arrivals varies by chance. For n batches, its standard deviation is 1/sqrt(n)
	// of the mean: 1 % for 10,000 batches.
	const allowedDeviations = 3
	batches := float64(o.m.Published) / float64(o.Case.Batch)
	allowedShare := allowedDeviations / math.Sqrt(batches)
	return minRate - allowedShare*o.Case.Rate
}

// benchMissesBursts reports whether the publishers were late in the highest step of a profile, and were not blocked for long enough
// to explain that. They catch up in the other steps, but their lateness would pass for the server's latency.
func (o openLoop) benchMissesBursts() bool {
	var late int64
	for ns, n := range o.m.PublishDelay.All() {
		if time.Duration(ns) > maxGeneratorDelay {
			late += int64(n)
		}
	}
	bursts := o.Lag.Bursts(maxGeneratorDelay)
	return bursts.Mostly && bursts.Messages > 0 && float64(late) >= bursts.Messages/2 && o.publishersBlocked() < bursts.Lateness/3
}

// judgeDeliveries invalidates an open loop whose queues kept growing. That is only a warning if the case asks for it, or if the
// system sheds load, which other rules judge.
func (o openLoop) judgeDeliveries(r *runrecord.Record) {
	w := o.m.Window
	longPause := pauseOfABusyMachine + 4*o.Case.Link.RTT
	growth := o.throttledBehind(r.ServerLimits, longPause)
	if g := o.DeliveryGrowth(); g != nil {
		growth = fmt.Sprintf("the lag behind the schedule kept growing, to %v", g.To.Round(time.Millisecond))
	}
	stallsLate := o.Case.Stall.Until() > o.publishing/2
	sheds := o.ByClients.Lost > 0 || o.m.Published < o.m.Offered
	drain := time.Duration(w.LastDeliveryAt - w.LastPublishAt)
	unexplained := min(drain-o.LastBatchWait, time.Duration(w.LastDeliveryAt-w.LastDueAt)-o.LateEnd)
	switch {
	case growth != "":
		o.report(o.Excused(o.Plan).Lag || stallsLate || sheds, finding.CodeRateNotSustained,
			"rate-not-sustained: "+growth+", so the latencies depend on the length of the run")
	case unexplained > max(o.publishing/4+4*o.Case.Link.RTT, longPause) && !stallsLate:
		o.Warn(finding.CodeLongDrain, "long drain: after %v of publishing, the last delivery took another %v: "+
			"a longer run tells a slow path from a rate that is too high",
			o.publishing.Round(time.Millisecond), drain.Round(time.Millisecond))
	}
}

// throttledBehind describes a run that missed its rate while the server throttled it, or returns "". A quota may let the first
// seconds pass, and would then look like a late stall. The highest step of a profile may exceed a quota that allows the mean.
func (o openLoop) throttledBehind(limits *runrecord.ServerLimits, least time.Duration) string {
	behind := time.Duration(o.m.Window.LastDeliveryAt - o.m.Window.LastDueAt)
	keptRate := behind <= least || o.scheduled.Seconds() >= minShareOfRate*(o.scheduled+behind).Seconds()
	if limits == nil || keptRate || o.has(workload.CyclingRate) || time.Duration(limits.ThrottledNs) < behind/2 {
		return ""
	}
	return fmt.Sprintf("the server throttled a client for %v, and the run ended %v behind its schedule",
		time.Duration(limits.ThrottledNs).Round(time.Millisecond), behind.Round(time.Millisecond))
}

// publishersBlocked returns the average time for which the system blocked a publisher. The total is divided by the number of
// publishers per tenant, so that unblocked tenants cannot hide a blocked tenant.
func (j *judgement) publishersBlocked() time.Duration {
	p := optional.OrZero(j.Results.Pubs)
	ns := p.BlockedNs
	// The Felix client measures the time more precisely. A probe (the bare transport) has no client queues.
	if p.Publisher != nil && j.Traits.Checkpoints {
		ns = p.Publisher.BlockedAdmissionNs + p.Publisher.BlockedQueueNs
	}
	return time.Duration(ns / int64(max(1, j.Case.Publishers)))
}
