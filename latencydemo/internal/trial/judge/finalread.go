package judge

import (
	"cmp"

	"felix/internal/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/role"
)

// Unexplained returns the accounts that miss messages which nobody has reported as dropped, by their index in the order of
// streams and groups. It needs the results of the clients, and returns nil if it is unknown what they have published.
func Unexplained(p *plan.Plan, o Observed) map[int]measure.SubscriberAccount {
	if o.Results.Pubs == nil {
		return nil
	}
	j := &judgement{Plan: p, Observed: o}
	receivers := j.receiverResults()
	ledger := measure.Account(o.Results.Pubs.Senders, measured(receivers), j.reportedDrops(receivers))
	if p.Case.Alone() {
		ledger = unreadStreams(j)
	}
	accounts := map[int]measure.SubscriberAccount{}
	for i, a := range ledger.Subscribers {
		if a.NeedsSearch() {
			accounts[i] = a
		}
	}
	return accounts
}

// measured returns the results without the clients' own counters.
func measured(receivers []role.ReceiverResult) []measure.ReceiverResult {
	results := make([]measure.ReceiverResult, len(receivers))
	for i := range receivers {
		results[i] = receivers[i].ReceiverResult
	}
	return results
}

// afterFinalRead returns the ledger in which only what the server does not hold is lost.
func afterFinalRead(j *judgement, ledger measure.Ledger) measure.Ledger {
	for i := range ledger.Subscribers {
		if a := &ledger.Subscribers[i]; j.Searches[a.ID] != nil && a.NeedsSearch() {
			a.Apply(j.Searches[a.ID])
		}
	}
	return measure.LedgerOf(ledger.Subscribers)
}

// judgeFinalRead invalidates a trial with missing messages that are not lost. Neither kind accuses the server of a loss.
func judgeFinalRead(j *judgement, l measure.Ledger) {
	if l.FinalRead == nil || l.ExpectedUnknown {
		return
	}
	if n := l.FinalRead.Stored; n > 0 {
		j.Add(runrecord.CodeNotDelivered.Reason("not-delivered: %d of %d deliveries are stored in the server, but %s",
			n, l.Expected, cmp.Or(j.GaveUp, "the run ended without them")).Counting(n, l.Expected))
	}
	if n := l.FinalRead.Unknown; n > 0 {
		j.Add(runrecord.CodeNotVerified.Reason("not-verified: %d of %d deliveries are missing, and the final read could not look for them: %s",
			n, l.Expected, cmp.Or(j.SearchFailure, "the subscribers' lists of them are incomplete")).Counting(n, l.Expected))
	}
}
