package causes

import (
	"slices"

	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// A subscriber that the run holds back fills every queue and window before it, as a slow server or a slow link would.

// holdsSubscribers reports whether the case keeps any subscriber from reading at full speed.
func holdsSubscribers(c *workload.Case) bool { return len(c.Slow)+len(c.Stall) > 0 }

// about reports whether a rate is as near to a limit as the start and the end of a load let it come.
func about(rate, limit float64) bool {
	return limit > 0 && rate >= usedUp*limit && rate*usedUp <= limit
}

// slowSubscribers names a rate in --slow that has made the result.
func slowSubscribers(res result, r *runrecord.Record, rates boundedRates) *evidence {
	c := &r.Case.Case
	for _, slow := range c.Slow {
		limit := float64(slow.BytesPerSec)
		// Where nothing is dropped, the slowest subscriber sets the rate of all.
		setsAll := res.ofRate && about(optional.OrZero(r.Rates.DeliveredBytesPerSec)/float64(max(1, c.Subscribers())), limit)
		// Otherwise its queue may be why a paced load fell behind, or have the median latency.
		lagsAlone := rates.onlySubscribersLag(c) && slices.ContainsFunc(r.Subscribers, func(s runrecord.Subscriber) bool {
			madeResult := res.ofRate || res.medianNs >= most*float64(optional.OrZero(s.P50Ns))
			return s.Lost > 0 && madeResult && about(res.perSec(s.Delivered*int64(c.MessageBytes()))/float64(c.Members()), limit)
		})
		if setsAll || lagsAlone {
			return seen("--slow lets a subscriber read %s MB/s", phrase.InMB(limit)).advising(advice.Without("slow"))
		}
	}
	return nil
}

// stalledSubscribers names --stall if it has held all subscribers up for much of the run, or if only they have fallen behind.
func stalledSubscribers(res result, span Span, episodes []runrecord.Episode, onlyTheyLag bool) *evidence {
	var share float64
	for i := range episodes {
		e := &episodes[i]
		hit := optional.OrZero(e.Hit)
		heldAll := hit.Count == hit.Of || float64(optional.OrZero(hit.OthersMaxNs)) >= most*float64(e.DurationNs)
		if e.Evidence.Planned == "--stall" && (heldAll || onlyTheyLag) {
			share += res.share(span.Overlap(Span{e.AtNs, e.AtNs + e.DurationNs}))
		}
	}
	if !res.explains(share) {
		return nil
	}
	return seen("--stall holds messages up for %s of the time", percent(share)).advising(advice.Without("stall"))
}
