package validity

import (
	"slices"
	"strconv"
	"time"

	"felix/internal/plan/advice"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Advised lists the codes whose findings can carry a change of the case. A test follows that of each.
var Advised = []finding.Code{
	finding.CodeUndersized, finding.CodeBufferAbsorbed, finding.CodeSubscribersBusy, finding.CodeRateNotAchieved,
	finding.CodeRateNotSustained, finding.CodeGeneratorBound, finding.CodeSubscriberEnded,
	finding.CodeRampLate, finding.CodeRampTooShort, finding.CodeDrainTooSlow, finding.CodeOutOfTime,
	finding.CodeBacklogTooSmall, finding.CodeBacklogNotStored, finding.CodeBacklogNotDrained,
	finding.CodeCrowdBehind, finding.CodeCrowdLate,
}

var (
	untilLargeEnough = advice.Without("total", "duration", "max_deliveries")
	// saturated is the fastest load that cannot run away from the subscribers.
	saturated = untilLargeEnough.Set("load", workload.LoadSaturate).Without("rate", "arrival", "inflight", "lead")
)

// advise gives f those of the ways that are open to the case. If there is no change among them, f keeps the hint of its code.
func (j *judgement) advise(f finding.Finding, ways ...advice.Way) finding.Finding {
	if !slices.Contains(Advised, f.Code) {
		return f
	}
	asked := new(j.CaseRecord()).AsAsked()
	if limit := j.Sizes.MaxDeliveries; limit != workload.DefaultMaxDeliveries {
		asked.Sizes.MaxDeliveries = limit
	}
	return f.Advising(advice.Advice(ways).For(asked), advice.AsFlags)
}

// largerRun returns the ways out of an undersized run. Before queues without a limit, subscribers that fall behind do so for as long
// as the run lasts, so that no length is enough.
func (j *judgement) largerRun(r *runrecord.Record, sizing runsize.Sizing, reached runsize.RunProgress) advice.Advice {
	const fewMessages, leisurely = 30_000, 1000 // half a minute of messages, and their highest rate
	total := j.WithAllStreams(sizing).SufficientTotal(reached, optional.OrZero(r.Rates.AbsorptionBytes))
	ways := advice.Advice{untilLargeEnough, advice.Set("total", total).Without("duration")}
	switch {
	case sizing.UnlimitedQueues && !sizing.Saturating && !sizing.Alone:
		ways = advice.Advice{saturated}
	case sizing.Saturating && sizing.BacklogProblem(reached) != "":
		ways = j.smallerBacklog()
	}
	if n := j.Sizes.Total; 0 < n && n <= fewMessages {
		rate := min(leisurely, float64(n)/reached.Elapsed.Seconds()/4)
		paced := advice.Set("rate", roundRate(rate)).Without("load", "lead", "inflight")
		ways = append(ways, paced.Noting("for the latency of so few messages"))
		if j.Case.Acks == workload.AcksNone && !j.has(workload.NoDeliveries) {
			ways = append(ways, advice.Set("burst", n).Without("total", "duration", "load", "lead").Noting("to send them at once"))
		}
	}
	return ways
}

// smallerBacklog returns the ways out of a run of which too much has waited in buffers.
func (j *judgement) smallerBacklog() advice.Advice {
	if j.Case.Load != workload.LoadSaturate {
		return advice.Advice{saturated}
	}
	if j.EndsBySize() && j.Case.Lead == 0 {
		return advice.Advice{advice.Set("batch", max(1, j.Case.Batch/8))}
	}
	return advice.Advice{untilLargeEnough.Without("lead")}
}

// adviseOnLoad adds a load that the system can carry to the reasons that a load too high explains. It needs all findings.
func (j *judgement) adviseOnLoad(r *runrecord.Record) {
	const rampFactor = 10
	c, carried := &j.Case, j.carriedShare(r)
	// A rate that was reached with full queues is no rate to be kept with empty ones.
	lower := j.atShareOfRate(carried / 2)
	gentler := lower
	if lower.Change == nil {
		gentler = saturated
	}
	for i, f := range j.verdict.Findings {
		var ways advice.Advice
		switch f.Code {
		case finding.CodeRateNotAchieved, finding.CodeRateNotSustained, finding.CodeGeneratorBound:
			if j.verdict.Findings.Has(finding.CodeBacklogNotStored) {
				ways = j.storableBacklog(r, lower)
			} else if !j.has(workload.PlannedOverrun) {
				ways = advice.Advice{lower, saturated.Noting("for the highest rate")}
			}
		case finding.CodeDrainTooSlow:
			ways = advice.Advice{gentler}
		case finding.CodeOutOfTime:
			if j.ReachedMeasuring() && !c.FixedRate() {
				ways = advice.Advice{advice.Set("duration", "10s").Without("total")}
			}
		case finding.CodeBacklogTooSmall:
			ways = advice.Advice{lower}
			if carried >= minShareOfRate { // the lag is that of the way, and not of a queue that grows
				ways = advice.Advice{advice.Set("backlog", workload.Backlog(twoDigits(10*float64(r.Backlog.UsualLagBytes))))}
			}
		case finding.CodeBacklogNotStored:
			ways = j.storableBacklog(r, lower)
		case finding.CodeBacklogNotDrained:
			ways = advice.Advice{lower}
		case finding.CodeCrowdBehind, finding.CodeCrowdLate:
			ways = advice.Advice{j.slowerCrowd()}
		case finding.CodeSubscriberEnded:
			if j.outranSubscribers(r, f) {
				ways = advice.Advice{gentler}
			}
		case finding.CodeRampLate:
			if j.Case.Link.RTT < maxMedianLatency { // or else it is late at any rate
				ways = advice.Advice{j.atShareOfRate(min(carried, 1.0/rampFactor) / 2)}
			}
		case finding.CodeRampTooShort:
			ways = advice.Advice{untilLargeEnough, untilLargeEnough.Set("rate", roundRate(c.RateAt(time.Duration(r.Rates.WindowNs))/2))}
		}
		if f.Invalidates {
			j.verdict.Findings[i] = j.advise(f, ways...)
		}
	}
}

// storableBacklog returns the ways out of a run in which the system has not taken the whole backlog. If it has stopped taking
// messages, its store is full, and a lower rate would only take longer to get there.
func (j *judgement) storableBacklog(r *runrecord.Record, lowerRate advice.Way) advice.Advice {
	if j.Backlog.StoreFull {
		lowerRate = advice.Way{}
	}
	return advice.Advice{lowerRate.Set("backlog", workload.Backlog(twoDigits(float64(r.Backlog.StoredBytes)/2)))}
}

// slowerCrowd returns the way that lets clients come at a quarter of the rate at which they have got through. That leaves room
// for the load, which they have held up.
func (j *judgement) slowerCrowd() advice.Way {
	seen := optional.OrZero(optional.OrZero(j.Results.Crowd).Crowd)
	factor, rate, came := "churn", j.Case.Churn, &seen.Churn
	if !j.has(workload.PassingClients) {
		factor, rate, came = "connect_rate", j.Case.ConnectRate, &seen.Idle
	}
	if came.Done == 0 {
		return advice.Way{}
	}
	return advice.Set(factor, roundRate(rate*float64(came.Done)/float64(came.Tried)/4))
}

// outranSubscribers reports whether the load, and no planned hindrance or defect, explains that the server cut a subscriber off.
func (j *judgement) outranSubscribers(r *runrecord.Record, cut finding.Finding) bool {
	c := &j.Case
	piledUp := r.Rates.PeakBacklogBytes > 0 && len(j.Description.ReaderLimits[runrecord.SlowCutOff]) > 0 && !j.backlogWasSafe(r)
	flooded := c.Load == workload.LoadFlood && j.Traits.UnlimitedQueues && (piledUp || j.Description.CutsOff.Text == "")
	return cut.IsFault() && (flooded || c.FixedRate() && piledUp) && len(c.Stall) == 0 && !j.has(workload.PlannedOutage|workload.PausedSubscribers)
}

// carriedShare returns the share of the highest rate of the load that has got through, at most 1. It is 0 if that is unknown.
func (j *judgement) carriedShare(r *runrecord.Record) float64 {
	if j.Case.Load != workload.LoadOpen || r.Rates.WindowNs <= 0 {
		return 0
	}
	carried := float64(r.Completed()) / float64(max(1, j.Case.Fanout)) / time.Duration(r.Rates.WindowNs).Seconds()
	return min(1, carried/j.Case.PeakRate())
}

// atShareOfRate returns the way that multiplies the rate, or each of its steps. It is no way if the share is unknown.
func (j *judgement) atShareOfRate(share float64) advice.Way {
	if !(share > 0 && share < 1) || len(j.Case.Tenants) > 0 {
		return advice.Way{}
	}
	steps := slices.Clone(j.Case.RateProfile)
	if len(steps) == 0 {
		const patience = 30 // seconds
		lower := advice.Set("rate", roundRate(share*j.Case.Rate))
		if float64(j.Sizes.Total) > patience*share*j.Case.Rate { // the total was meant for the higher rate
			return lower.Without("total")
		}
		return lower
	}
	for i := range steps {
		steps[i].Rate = twoDigits(share * steps[i].Rate)
	}
	return advice.Set("rate", steps)
}

func roundRate(rate float64) string { return strconv.FormatFloat(twoDigits(rate), 'f', -1, 64) }

func twoDigits(v float64) float64 {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'e', 1, 64), 64) // cannot fail: it is a number
	return rounded
}
