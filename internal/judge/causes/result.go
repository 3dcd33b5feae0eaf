package causes

import (
	"cmp"
	"math"
	"slices"
	"time"

	"felix/internal/judge/bycase/hist"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// result is the headline figure of a run, which a cause must explain. Its unit of work is a batch of messages, or a login.
type result struct {
	length
	scope         scope
	ofRate        bool // the rate is the result, or has fallen short of the load
	paced         bool // the schedule of the load has set the rate, so that nothing else has
	batchesPerSec float64
	medianNs      float64 // of the latency; 0 if unknown
	meanNs        float64 // the same, with stalls cut off
	occupied      float64 // the share of the time in which one was under way
	apart         bool    // they seldom meet
}

// shortest is the time below which the start and the end of a load outweigh the rest.
const shortest = 200 * ms

// ofResult returns the stretch that made the result of a run, or nil if it has no result to explain.
func ofResult(r *runrecord.Record, o *Observed) *stretch {
	if r.Error != nil || r.Completed() == 0 || r.Rates.WindowNs <= 0 || r.Case.Burst > 0 {
		return nil
	}
	kind := r.Case.RunKind()
	if kind.OfCrowd {
		return ofLogins(r, o)
	}
	t := stretchOf(r, o, resultSpan(r), r.Rates.WindowNs)
	batchesPerSec := length(r.Rates.WindowNs).perSec(r.Counts.Published) / float64(max(1, r.Case.Batch))
	t.scope = loaded
	t.setResult(r.Case.MeasuresRate() || fellBehind(r), batchesPerSec, cmp.Or(r.Latency.EndToEnd, r.Latency.OneWay, r.Latency.AckRTT))
	switch {
	case t.span.Length() < shortest || kind.Outage || workload.Has(&r.Case.Case, workload.CyclingRate):
		t.scope = unsteady
	case !t.ofRate && t.medianNs == 0:
		return nil
	case t.apart:
		t.scope = lone
	}
	return t
}

// resultSpan returns the drain of a backlog, the end of a ramp in which it offered more than the capacity, or else the whole run.
func resultSpan(r *runrecord.Record) Span {
	span := Span{0, r.Rates.WindowNs}
	switch b := r.Backlog; {
	case b != nil:
		span.From = optional.Or(b.ResumedAtNs, span.To)
		span.To = min(span.To, span.From+optional.Or(b.CatchUpNs, span.To))
	case workload.Has(&r.Case.Case, workload.PlannedOverrun):
		doublings := math.Log2(optional.Or(r.Rates.CapacityMsgsPerSec, r.Case.Rate) / r.Case.Rate)
		span.From = max(0, min(times(int64(r.Case.Ramp), doublings), span.To-2*shortest))
	}
	return span
}

// ofLogins is ofResult for a run that times how its clients connect. They may go on long after the last message.
func ofLogins(r *runrecord.Record, o *Observed) *stretch {
	logins := optional.OrZero(r.Crowd).Idle
	if logins == nil || logins.Measured() == 0 {
		return nil
	}
	ns := max(r.Rates.WindowNs, optional.OrZero(r.CostNs))
	t := stretchOf(r, o, Span{0, ns}, ns)
	t.scope, t.senders = connecting, nil // the connections in the record are those of the messages
	t.setResult(!logins.NearlyAllDone(), t.perSec(logins.Measured()), logins.Latency)
	return t
}

func (t *stretch) setResult(ofRate bool, batchesPerSec float64, latency *runrecord.Distribution) {
	const queued = 4 // batches under way
	t.ofRate, t.batchesPerSec, t.occupied = ofRate, batchesPerSec, 1
	t.paced = !ofRate && (t.Case.Load == workload.LoadOpen || t.scope == connecting)
	t.stalls = stallsOf(t.Record, t.span, ofRate)
	if latency != nil && latency.P50Ns != nil {
		t.medianNs = float64(*latency.P50Ns)
		t.meanNs = max(t.medianNs, hist.CappedMean(latency, max(int64(LongWait), 2**latency.P50Ns)))
	} else if latency != nil && t.scope == connecting { // slow logins are often too few for a median
		t.medianNs = float64(optional.OrZero(latency.MaxNs))
		t.meanNs = t.medianNs
	}
	if t.apart = !ofRate && t.medianNs > 0 && t.underWay(t.medianNs) < queued; t.apart {
		t.occupied = min(1, t.underWay(t.meanNs))
	}
}

// fellBehind reports whether the system has not carried the load, be that allowed or not.
func fellBehind(r *runrecord.Record) bool {
	return slices.ContainsFunc(r.AllFindings(), func(f finding.Finding) bool {
		return f.Code.Info().Cause == finding.CauseBehind || f.Code == finding.CodeGeneratorBound || f.Code == finding.CodeAcksAhead ||
			f.Code == finding.CodeSubscribersBusy
	})
}

// underWay returns how many batches are in a place in which each stays for so long, by Little's law.
func (res result) underWay(ns float64) float64 { return res.batchesPerSec * ns / float64(time.Second) }

// explains reports whether stops that take a share of the time account for the result. They move a median only if most messages
// meet one, which a median of less than 2 ms has not.
func (res result) explains(share float64) bool {
	if res.ofRate {
		return share >= worthAThird
	}
	return res.paced && share >= most && res.medianNs >= float64(2*ms)
}

// partOfResult turns a share of the time into the least part of the result that it explains. Of a median latency, that is what
// remains if it has also caused all by which the mean is higher.
func (res result) partOfResult(share float64) float64 {
	if !res.apart {
		return share
	}
	return 1 - (1-share/res.occupied)*res.meanNs/res.medianNs
}

// howLong words a share of the time. Lone messages that leave the system idle are better told by the time for each.
func (res result) howLong(share float64) string {
	if res.occupied >= spare {
		return percent(share) + " of the time"
	}
	each := duration(min(res.meanNs, share/res.occupied*res.meanNs))
	if res.scope == connecting {
		return each + " a login"
	}
	return each + " a message"
}
