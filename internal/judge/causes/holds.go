package causes

import (
	"slices"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// A subscriber that the run holds back fills every queue and window before it, as a slow server or a slow link would.

// holdsSubscribers reports whether the case keeps any subscriber from reading at full speed.
func (t *Signals) holdsSubscribers() bool { return len(t.Case.Slow)+len(t.Case.Stall) > 0 }

// slowSubscribers names a rate in --slow that has made the result.
func slowSubscribers(t *Signals) *evidence {
	for _, slow := range t.Case.Slow {
		atLimit := func(bytesPerSec float64) bool {
			share := bytesPerSec / float64(slow.BytesPerSec)
			return share >= usedUp && share <= 1/usedUp
		}
		// Where nothing is dropped, the slowest subscriber sets the rate of all.
		setsAll := t.ofRate && atLimit(optional.OrZero(t.Rates.DeliveredBytesPerSec)/float64(max(1, t.Case.Subscribers())))
		lagsAlone := slices.ContainsFunc(t.Subscribers, func(s runrecord.Subscriber) bool {
			return atLimit(t.perSec(s.Delivered*int64(t.Case.MessageBytes()))/float64(t.Case.Members())) && t.lagMadeResult(&s)
		})
		if setsAll || lagsAlone {
			return seen("the run without --slow", "--slow lets a subscriber read %s MB/s", phrase.InMB(float64(slow.BytesPerSec)))
		}
	}
	return nil
}

// lagMadeResult reports whether the queue of one subscriber is why a paced load fell behind, or has its median latency.
func (t *Signals) lagMadeResult(s *runrecord.Subscriber) bool {
	ownNs := float64(optional.OrZero(s.P50Ns))
	return !t.Case.MeasuresRate() && t.publishersKeptUp() && s.Lost > 0 && (t.ofRate || t.medianNs >= most*ownNs)
}

func (t *Signals) publishersKeptUp() bool { return t.boundedRate(false) == 0 }

// stalledSubscribers names --stall if it has held all subscribers up for much of the run, or if only they have fallen behind.
func stalledSubscribers(t *Signals) *evidence {
	var share float64
	for i := range t.Episodes {
		e := &t.Episodes[i]
		hit := optional.OrZero(e.Hit)
		heldAll := hit.Count == hit.Of || float64(optional.OrZero(hit.OthersMaxNs)) >= most*float64(e.DurationNs)
		if e.Evidence.Planned == "--stall" && (heldAll || !t.Case.MeasuresRate() && t.publishersKeptUp()) {
			share += t.share(t.span.Overlap(Span{e.AtNs, e.AtNs + e.DurationNs}))
		}
	}
	if !t.explains(share * t.ns) {
		return nil
	}
	return seen("the run without --stall", "--stall holds messages up for %s of the time", percent(share))
}
