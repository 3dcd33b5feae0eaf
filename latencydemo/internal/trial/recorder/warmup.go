package recorder

import (
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

// warmup returns the ledger and the anomalies of the warm-up, or nil if there was none. A message that arrives before the end of the
// trial is not lost.
func (j *job) warmup() (*measure.Ledger, *runrecord.PhaseAnomalies) {
	l := warmupLedger(j)
	if l.Subscribers == nil {
		return nil, nil
	}
	l = afterFinalRead(j, stamped.PhaseWarmup, l)
	addSent(&l.Counts, warmupSenders(j))
	if l.Published == 0 && l.Foreign == 0 && l.Corrupt == 0 {
		return nil, nil
	}
	if !j.ReachedMeasuring() { // messages were under way when the trial ended
		l.Lost, l.Unaccounted, l.Unexpected = 0, 0, 0
	}
	seen := seenAnomalies(j, l.Counts)
	if read := readAnomalies(j, stamped.PhaseWarmup, l); j.has(workload.NoDeliveries) && read != nil {
		read.Published, read.Refused, read.InDoubt = seen.Published, seen.Refused, seen.InDoubt
		seen = read
	}
	if !j.ReachedMeasuring() {
		seen.Lost = nil
	}
	return &l, seen
}

// warmupLedger returns the accounts of the warm-up, in the order of those of the measurement. It has none if the publishers or
// the subscribers have left no result.
func warmupLedger(j *job) measure.Ledger {
	if j.Results.Pubs == nil || j.Results.Subs == nil {
		return measure.Ledger{}
	}
	if j.has(workload.NoDeliveries) {
		return unreadStreams(j, warmupSenders(j))
	}
	results := j.Results.Subs.Receivers
	receivers := make([]measure.ReceiverResult, len(results))
	drops := measure.Reported{Subscribers: map[string]runrecord.Dropped{}, ServerFailed: j.Excused(j.Plan).Counters}
	for i := range results {
		r := &results[i]
		receivers[i] = r.OfWarmup()
		if r.WarmupDropped > 0 {
			drops.Subscribers[r.ID] = runrecord.Dropped{Client: new(int64(r.WarmupDropped))}
		}
	}
	l := measure.Account(warmupSenders(j), receivers, drops)
	// Nobody reads the server's counters before the warm-up, so they may hold earlier drops too.
	dropped := j.WarmupCounters.DroppedDeliveries(j.Case.Fanout)
	for i := range l.Subscribers {
		a := &l.Subscribers[i]
		explained := min(dropped, a.Unaccounted)
		a.Dropped.Subscriber = &explained
		a.Unaccounted, dropped = a.Unaccounted-explained, dropped-explained
	}
	return measure.LedgerOf(l.Subscribers)
}

func warmupSenders(j *job) []measure.SenderResult {
	senders := make([]measure.SenderResult, len(j.Results.Pubs.Senders))
	for i := range senders {
		senders[i] = j.Results.Pubs.Senders[i].OfWarmup()
	}
	return senders
}

// addSent fills in the counts that the publishers know.
func addSent(c *runrecord.Counts, senders []measure.SenderResult) {
	c.Refused, c.Failed = map[string]int64{}, map[string]int64{}
	for i := range senders {
		s := &senders[i]
		c.Published += int64(s.Offered)
		for cause, n := range s.Refused {
			c.Refused[cause] += int64(n)
		}
		for cause, n := range s.Failed {
			c.Failed[cause] += int64(n)
		}
	}
}
