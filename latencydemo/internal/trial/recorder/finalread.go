package recorder

import (
	"strconv"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/finalread"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Accounts are those of one subscriber.
type Accounts struct{ Warmup, Measured measure.SubscriberAccount }

// NewSearch returns a search for what is missing in both phases.
func (both *Accounts) NewSearch(tag uint32, fillers []*stamped.Filler) *finalread.Search {
	s := finalread.NewSearch(&both.Measured, tag, fillers)
	s.AddWarmup(&both.Warmup)
	return s
}

// Unexplained returns the accounts that miss messages which nobody has reported as dropped, by their index in the order of
// streams and groups. It needs the results of the clients, and returns nil if it is unknown what they have published.
func Unexplained(p *runplan.Plan, o observe.Observed) map[int]Accounts {
	if o.Results.Pubs == nil {
		return nil
	}
	j := newJob(p, o)
	ledger := measuredLedger(j)
	warmup := warmupLedger(j).Subscribers
	accounts := map[int]Accounts{}
	for i, a := range ledger.Subscribers {
		both := Accounts{Measured: a}
		if warmup != nil {
			both.Warmup = warmup[i]
		}
		if needsSearch(j, &a) || needsSearch(j, &both.Warmup) {
			accounts[i] = both
		}
	}
	return accounts
}

// needsSearch reports whether messages are missing without a report, or with one that does not yet excuse them: a server that
// delivers at least once may drop only what a retention limit takes.
func needsSearch(j *job, a *measure.SubscriberAccount) bool {
	guarantee := j.Plan.Promise()
	return a.Unaccounted > 0 || a.Lost > 0 && guarantee.Delivery == runrecord.AtLeastOnce && guarantee.SlowReader == runrecord.SlowDrops
}

// measuredLedger returns the accounts of the measurement before the final read. It needs the results of the publishers.
func measuredLedger(j *job) measure.Ledger {
	if j.has(workload.NoDeliveries) {
		return unreadStreams(j, j.Results.Pubs.Senders)
	}
	receivers := j.receiverResults()
	return measure.Account(j.Results.Pubs.Senders, measured(receivers), j.reportedDrops(receivers))
}

// storedLedger returns Measurement.Stored.
func (j *job) storedLedger() *measure.Ledger {
	if !j.has(workload.NoDeliveries) || j.Searches == nil {
		return nil
	}
	l := afterFinalRead(j, stamped.PhaseMeasure, measuredLedger(j))
	for i := range l.Subscribers {
		l.Subscribers[i].Stored = nil // to be stored is no anomaly here
	}
	return &l
}

// unreadStreams returns a ledger with an account for each stream, in which every message is missing.
func unreadStreams(j *job, senders []measure.SenderResult) measure.Ledger {
	streams := make([]measure.ReceiverResult, j.Case.AllStreams())
	for i := range streams {
		streams[i] = measure.ReceiverResult{ID: strconv.Itoa(i), Stream: uint32(i)}
	}
	return measure.Account(senders, streams, measure.Reported{})
}

// measured returns the results without the clients' own counters.
func measured(receivers []role.ReceiverResult) []measure.ReceiverResult {
	results := make([]measure.ReceiverResult, len(receivers))
	for i := range receivers {
		results[i] = receivers[i].ReceiverResult
	}
	return results
}

// afterFinalRead returns the ledger of a phase in which only what the server does not hold is lost, with the guarantee.
func afterFinalRead(j *job, phase stamped.Phase, ledger measure.Ledger) measure.Ledger {
	for i := range ledger.Subscribers {
		a := &ledger.Subscribers[i]
		if s := j.Searches[a.ID].Of(phase); s != nil && needsSearch(j, a) {
			if s.ApplyTo(a); j.Case.Subscribers() == 0 { // then nobody has missed them
				a.Lost -= a.FinalRead.Removed
			}
		}
	}
	if j.leftUnderWay(phase) {
		setAsideUnawaited(j, ledger.Subscribers)
	} else if phase == stamped.PhaseMeasure {
		setAsideOwed(j.Owed, ledger.Subscribers)
	}
	addReplies(j, phase, ledger.Subscribers)
	ledger = measure.LedgerOf(ledger.Subscribers)
	guarantee := j.Plan.Promise()
	ledger.AtLeastOnce, ledger.MayResend = guarantee.Delivery == runrecord.AtLeastOnce, guarantee.MayResend
	ledger.Acknowledged = j.Case.Acks != workload.AcksNone && guarantee.Ack != runrecord.AckNone
	excused := j.Excused(j.Plan)
	if ledger.MayLose = excused.Losses; excused.Resends && j.Traits.Stores {
		ledger.MayResend = true
		for i := range ledger.Subscribers {
			got := &ledger.Subscribers[i].Result
			got.OrderPromised = got.OrderPromised && j.Case.Members() == 1
		}
	}
	return ledger
}

// readAnomalies returns what the final read has seen of the messages of a phase, or nil if there was none. l comes from
// afterFinalRead. If the server was not read to its end, only the counts above 0 are known.
func readAnomalies(j *job, phase stamped.Phase, l measure.Ledger) *runrecord.PhaseAnomalies {
	if j.Searches == nil || l.ExpectedUnknown {
		return nil
	}
	var flaws finalread.Flaws
	var expected, lost int64
	complete := true
	for i := range l.Subscribers {
		a := &l.Subscribers[i]
		if s := j.Searches[a.ID].Of(phase); s != nil {
			flaws, complete = flaws.Plus(s.Flaws()), complete && s.Complete
			expected, lost = expected+a.Expected, lost+a.Lost
		}
	}
	counted := func(n int64, sawAll bool) *int64 {
		if sawAll {
			return &n
		}
		return optional.NonZero(n)
	}
	unknown := optional.OrZero(l.FinalRead).Unknown
	p := &runrecord.PhaseAnomalies{
		Published: expected, Expected: expected, Lost: counted(lost, unknown+l.NotAwaited == 0), InDoubt: &unknown,
		Corrupt: counted(flaws.Corrupt, complete), Misaddressed: counted(flaws.Misaddressed, complete),
	}
	if j.ReadExactly {
		p.Doubled = counted(flaws.Doubled, complete)
		// The read does not tell partitions apart, and a queue may put back anywhere what its consumers have held.
		if j.Case.PartitionCount() == 1 && j.has(workload.NoDeliveries) {
			p.Reordered = counted(flaws.Reordered, complete)
		}
	}
	return p
}
