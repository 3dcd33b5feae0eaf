package judge

import (
	"cmp"
	"strconv"

	"felix/internal/runrecord"
	"felix/latencydemo/internal/measure"
)

// recordAlone completes the record of a trial without subscribers, whose completed publishes have been judged as deliveries.
func recordAlone(j *judgement, r *runrecord.Record) {
	rates := &r.Rates
	rates.PublishedMsgsPerSec, rates.PublishedBytesPerSec = rates.DeliveredMsgsPerSec, rates.DeliveredBytesPerSec
	rates.DeliveredMsgsPerSec, rates.DeliveredBytesPerSec, r.Flow.Delivered = nil, nil, 0
	if j.Case.OnlyWrites() { // a driver need not tell when it has written
		r.Latency.EndToEnd = nil
		removeLatencyBreakdowns(r)
	}
	if j.Searches == nil {
		return
	}
	l, c := afterFinalRead(j, unreadStreams(j)), &r.Counts
	c.Expected, c.Lost, c.Unaccounted, c.FinalRead = l.Expected, l.Lost, l.Unaccounted, l.FinalRead
	if c.Lost > 0 {
		j.Add(runrecord.CodeNotStored.Reason("not-stored: %d of %d %s messages lost: the server was read to its end", c.Lost, c.Expected, j.Case.Outcome()).Counting(c.Lost, c.Expected))
	}
	if n := c.FinalRead.Unknown; n > 0 {
		j.Add(runrecord.CodeNotChecked.Reason("not-checked: the final read could not look for %d of %d messages: %s",
			n, c.Expected, cmp.Or(j.SearchFailure, "the publishers' lists of refused ones are incomplete")).Counting(n, c.Expected))
	}
}

// unreadStreams returns a ledger with an account for each stream, in which every message is missing.
func unreadStreams(j *judgement) measure.Ledger {
	streams := make([]measure.ReceiverResult, j.Case.AllStreams())
	for i := range streams {
		streams[i] = measure.ReceiverResult{ID: strconv.Itoa(i), Stream: uint32(i)}
	}
	return measure.Account(j.Results.Pubs.Senders, streams, measure.Reported{})
}
