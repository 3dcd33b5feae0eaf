package recorder

import (
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

// leftUnderWay reports whether the trial has stopped waiting for deliveries of the phase that may still have come.
func (j *job) leftUnderWay(phase stamped.Phase) bool {
	isLast := phase == stamped.PhaseMeasure || !j.ReachedMeasuring()
	return j.OutOfTime && isLast && j.Case.Subscribers() > 0
}

// setAsideUnawaited takes out of the losses of a trial that ran out of time what may still have been on its way.
func setAsideUnawaited(j *job, accounts []measure.SubscriberAccount) {
	inOrder := j.PromisesOrder() && !j.Case.Interleaved() && j.Plan.Promise().Order == runrecord.OrderPerPublisher
	var dropped int64 // by a server that tells only the total, which no longer needs to equal what is missing
	if j.Traits.DropsAsTotal && j.WarmupCounters != nil {
		dropped = max(0, j.Results.Counters.DroppedDeliveries(j.Case.Fanout)-j.WarmupCounters.DroppedDeliveries(j.Case.Fanout))
	}
	for i := range accounts {
		a := &accounts[i]
		if a.FinalRead != nil { // which has settled the rest
			a.NotAwaited, a.FinalRead.Unknown = a.FinalRead.Unknown, 0
			continue
		}
		discarded := optional.OrZero(a.Discarded) // because the bench has left
		a.NotAwaited = min(a.Lost, a.Unaccounted+discarded)
		if inOrder {
			a.NotAwaited = min(a.NotAwaited, max(0, a.Lost-overtaken(a)))
		}
		if discarded = min(discarded, a.NotAwaited); discarded > 0 {
			*a.Discarded -= discarded
		}
		a.Lost, a.Unaccounted = a.Lost-a.NotAwaited, a.Unaccounted-(a.NotAwaited-discarded)
		if explained := min(dropped, a.Unaccounted); explained > 0 {
			a.Dropped.Subscriber = new(optional.OrZero(a.Dropped.Subscriber) + explained)
			a.Unaccounted, dropped = a.Unaccounted-explained, dropped-explained
		}
	}
}

// overtaken returns how many messages are missing although a later one of their publisher has arrived.
func overtaken(a *measure.SubscriberAccount) (n int64) {
	heads := map[int]uint64{}
	for _, got := range a.Result.Publishers {
		heads[int(got.Publisher)] = got.Head
	}
	for _, m := range a.Missing {
		if m.LastSeq < heads[m.Publisher] {
			n += int64(m.LastSeq - m.FirstSeq + 1)
		}
	}
	return n
}
