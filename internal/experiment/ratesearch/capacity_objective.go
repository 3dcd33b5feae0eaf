package ratesearch

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"felix/internal/judge/absolute"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Objective is what a search for the capacity tests at each rate, such as a p99 of at most 5 ms. It also requires that no
// message is lost or refused.
type Objective struct {
	Metric runrecord.Metric // a percentile of the end-to-end latency
	Limit  time.Duration    // its highest value
}

// WorkloadObjective is the limit for a workload file that asks for a search. It is loose, because the OpenMessaging Benchmark
// asks only whether the consumers keep up.
const WorkloadObjective = "p99=250ms"

// ObjectiveOf returns the objective for which a limit stands, or false if no search can test the limit.
func ObjectiveOf(l absolute.Limit) (Objective, bool) {
	info := l.Metric.Info()
	isPercentile := 0 < info.Percentile && info.Percentile < 100 // the maximum grows with the length of a trial
	return Objective{Metric: l.Metric, Limit: time.Duration(l.Bound)}, isPercentile && !info.OfAcks && len(l.Where) == 0
}

// The lower the rate, the longer a trial takes to send enough messages for a percentile. The search
// skips rates that would need more than maxTrialDuration, or more than maxFillTime to store a backlog.
const (
	minTrialDuration = 1500 * time.Millisecond
	maxTrialDuration = 10 * time.Second
	maxFillTime      = time.Minute
)

// FirstRate is the rate at which a search begins, in messages/s, unless its percentile needs more.
const FirstRate = 1000

// MessagesFor returns how many messages a trial must send to have enough samples beyond a percentile. For p99, one message in
// 100 lies beyond, so 10 samples take 1,000 messages, or 1,100 with the safety factor.
func MessagesFor(percentile runrecord.Metric) float64 {
	const safetyFactor = 1.1
	return math.Round(safetyFactor * runrecord.MinSamplesBeyond / (1 - percentile.Info().Percentile/100))
}

// Rates returns the first and the lowest rate of a search in the case, in messages/s.
func (o Objective) Rates(c *workload.Case) (first, lowest float64) {
	backlog := float64(c.Backlog) / float64(c.MessageBytes()) // in messages
	lowest = max(MessagesFor(o.Metric)/maxTrialDuration.Seconds(), backlog/maxFillTime.Seconds())
	return max(FirstRate, lowest, backlog/maxTrialDuration.Seconds()), lowest
}

// TrialAt returns a trial of the given, resolved case at the rate. Unless given has a length, it is just long enough.
func (o Objective) TrialAt(given workload.PlannedCase, rate float64) workload.PlannedCase {
	planned := workload.PlannedCase{Name: phrase.Thousands(rate) + " messages/s", Case: given.Case, Sizes: given.Sizes}
	planned.Case.Rate = rate
	if planned.Sizes.Duration == 0 && planned.Sizes.Total == 0 {
		planned.Sizes.Duration = max(minTrialDuration, time.Duration(MessagesFor(o.Metric)/rate*float64(time.Second)))
	}
	return planned
}

// Search returns the search for the capacity of the arm in the resolved case.
func (o Objective) Search(a *session.Arm, c *workload.Case) *Capacity {
	first, lowest := o.Rates(c)
	unjudged := func(r *runrecord.Record) bool { return o.ObscuredMiss(r) != nil || LackedRoom(r) }
	return &Capacity{Arm: a, First: first, Lowest: lowest, Kept: o.KeptBy, Unjudged: unjudged}
}

// Result returns what a search in the case has found with these trials. It has neither a session nor a limiting cause.
func (o Objective) Result(c workload.Case, found CapacityFound, trials []*runrecord.Record) *store.Capacity {
	c.Rate = 0
	result := &store.Capacity{
		Schema:         store.CapacitySchema,
		Case:           c.Key(),
		Metric:         o.Metric,
		LatencyLimitNs: int64(o.Limit),
		MsgsPerSec:     optional.NonZero(found.Rate),
		Low:            optional.NonZero(found.Low),
		High:           optional.NonZero(found.High),
		Exact:          found.Exact,
		ConfirmedNs:    int64(found.ConfirmedBy),
		Unconfirmed:    found.Unconfirmed,
		Trials:         found.Trials,
		Disturbed:      found.Disturbed,
	}
	absolute.WeighSearch(result, trials, o.KeptBy)
	if found.OutOfRoom || result.AtLeast && slices.ContainsFunc(trials, LackedRoom) { // that bound would be the room's
		result.High = nil
	}
	for _, r := range trials {
		if r.Promise != nil { // what the measured system itself guarantees
			result.SystemPromise = r.Promise
		}
	}
	result.Bottleneck, result.BottleneckAt = o.bottleneckAbove(found.Rate, trials)
	return result
}

// bottleneckAbove returns the bottleneck that keeps the capacity from being higher, and the rate of the trial that shows it.
func (o Objective) bottleneckAbove(capacity float64, trials []*runrecord.Record) (*runrecord.Bottleneck, float64) {
	const near = 2 // what is used up only at more than so many times the capacity has not set it
	missed := slices.DeleteFunc(slices.Clone(trials), func(r *runrecord.Record) bool {
		return r.Interrupted || r.Case.Rate <= capacity || capacity > 0 && r.Case.Rate > near*capacity || o.KeptBy(r)
	})
	slices.SortStableFunc(missed, func(a, b *runrecord.Record) int { return cmp.Compare(a.Case.Rate, b.Case.Rate) })
	i := slices.IndexFunc(missed, func(r *runrecord.Record) bool { return r.Bottleneck.Known() })
	if i < 0 {
		i = slices.IndexFunc(missed, func(r *runrecord.Record) bool { return r.Bottleneck != nil })
	}
	switch {
	case i >= 0:
		return missed[i].Bottleneck, missed[i].Case.Rate
	case slices.ContainsFunc(missed, func(r *runrecord.Record) bool { return r.Activity != nil }):
		return &runrecord.Bottleneck{
			Code: runrecord.BottleneckUnknown, Evidence: "the limit is broken before anything is seen to be used up",
			Try: "a single run above that rate, for its episodes",
		}, 0
	}
	return nil, 0
}

// Describe says whether a trial has kept the objective, and with what figure or why not.
func (o Objective) Describe(r *runrecord.Record) string {
	if share := o.ObscuredMiss(r); share != nil {
		return "not judged: " + share.String()
	}
	if LackedRoom(r) {
		return "not judged: " + r.AllFindings().Reasons().First(finding.CodeNoRoom).Text
	}
	if violation := o.Violation(r); violation != "" {
		return "broken: " + violation
	}
	return "kept: " + o.measuredText(r)
}

// measuredText returns the percentile that a trial measured, such as "p99 480 us".
func (o Objective) measuredText(r *runrecord.Record) string {
	value := o.Metric.Value(r)
	if math.IsNaN(value) {
		return o.Metric.Label() + " unknown"
	}
	return o.Metric.Label() + " " + phrase.Duration(int64(value))
}

// KeptBy reports whether a trial kept the objective.
func (o Objective) KeptBy(r *runrecord.Record) bool { return r.Valid && o.Violation(r) == "" }

// Violation describes the first way in which a trial broke the objective. It returns "" if the trial kept it.
func (o Objective) Violation(r *runrecord.Record) string {
	if !r.Valid {
		return strings.Join(r.Reasons, "; ")
	}
	if r.Counts.Lost > 0 {
		return fmt.Sprintf("%d of %d deliveries lost", r.Counts.Lost, r.Counts.Expected)
	}
	if n := runrecord.OfAllCauses(r.Counts.Refused) + runrecord.OfAllCauses(r.Counts.Failed); n > 0 {
		return fmt.Sprintf("%d messages refused", n)
	}
	if missed := r.AllFindings().First(finding.CodeRateNotAchieved, finding.CodeGeneratorBound, finding.CodeSubscribersBusy); missed.Found() {
		return missed.Text
	}
	if share := o.ObscuredMiss(r); share != nil {
		return share.String()
	}
	latencyNs := o.Metric.Value(r)
	if math.IsNaN(latencyNs) || latencyNs > float64(o.Limit) { // NaN if the percentile is unknown
		return o.measuredText(r)
	}
	if r.Backlog != nil && r.Backlog.CatchUpNs == nil {
		return "the subscribers do not catch up with the backlog"
	}
	return FallsBehind(r)
}

// ObscuredMiss returns nil unless the bench's own delays may be why the trial broke the objective.
func (o Objective) ObscuredMiss(r *runrecord.Record) *runrecord.OwnShare {
	return absolute.ObscuredMiss(&absolute.Limit{Metric: o.Metric, Bound: float64(o.Limit)}, r)
}

// maxLagShare is the share of the measured time by which the deliveries may lag. So a trial of any length can keep the objective
// at a rate that is this much too high.
const maxLagShare = 0.01

// FallsBehind describes a backlog that grew during the trial, or returns "". A slow growth needs this check, because the latency
// would exceed the limit only after the short trial has ended.
func FallsBehind(r *runrecord.Record) string {
	if growth := r.AllFindings().First(finding.CodeRateNotSustained); growth.Found() {
		return growth.Text
	}
	maxLag := time.Duration(maxLagShare * float64(r.Rates.WindowNs))
	if lag := lagAtEnd(r); lag > maxLag && lagHasLasted(r, maxLag/2) {
		return fmt.Sprintf("falls behind: by %s at the end", phrase.Duration(int64(lag)))
	}
	return ""
}

// lagAtEnd estimates the backlog at the end of a trial: the time from the last publish to the last
// delivery, minus the median latency and what a stall explains. The result is about 0 if no queue was growing.
func lagAtEnd(r *runrecord.Record) time.Duration {
	if r.Rates.DrainShare == nil {
		return 0
	}
	drainNs := *r.Rates.DrainShare * float64(r.Rates.WindowNs)
	medianNs := runrecord.P50.Value(r)
	// A stall below the median may be a part of it. A brief one is hard to tell from a slow growth, which lagHasLasted does better.
	const briefStall = 50 * time.Millisecond
	if stallNs := float64(r.Rates.LateEndNs); stallNs > max(medianNs, float64(briefStall)) {
		drainNs -= stallNs
	}
	return time.Duration(drainNs - medianNs)
}

// longestPause is the longest pause of a machine or a server that must not pass for a growing queue.
const longestPause = 300 * time.Millisecond

// lagHasLasted reports whether the deliveries were further behind than at the start, by more than least, throughout the
// last longestPause of the publishing. A pause that strikes the last messages makes the end late too, but leaves no trace
// before it. If the time series is too short to tell, the end decides.
func lagHasLasted(r *runrecord.Record, least time.Duration) bool {
	if r.Counts.Published == 0 || r.Case.Rate <= 0 {
		return true
	}
	publishing := time.Duration((1 - *r.Rates.DrainShare) * float64(r.Rates.WindowNs))
	span := longestPause + time.Duration(r.IntervalNs)
	deliveriesPerMessage := float64(max(1, r.Case.Fanout))
	var behind float64 // in messages
	var atStart, atEnd []float64
	for _, interval := range r.Intervals {
		behind += float64(interval.Published) - float64(interval.Delivered)/deliveriesPerMessage
		switch at := time.Duration(interval.AtNs); {
		case at <= span:
			atStart = append(atStart, behind)
		case at > publishing-span && at <= publishing:
			atEnd = append(atEnd, behind)
		}
	}
	if len(atStart) == 0 || len(atEnd) == 0 {
		return true
	}
	return slices.Min(atEnd)-slices.Min(atStart) > least.Seconds()*r.Case.Rate
}
