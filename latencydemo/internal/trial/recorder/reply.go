package recorder

import (
	"slices"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/finalread"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// A trial with replies has two ledgers. That of the requests is the usual one. The replies then take the place of the deliveries
// in it, so that a delivery is a whole round trip, and whatever went wrong on either way is counted.

// replyResults returns what has come back from each group, or nil if the publishers have left no result.
func replyResults(j *job) []measure.ReceiverResult {
	return optional.OrZero(optional.OrZero(j.Results.Pubs).Replies).Receivers
}

// unanswered returns the replies of a group that the server has not accepted.
func unanswered(j *job, group int) role.Unanswered {
	if all := optional.OrZero(j.Results.Subs).Unanswered; group < len(all) {
		return all[group]
	}
	return role.Unanswered{}
}

// roundTrips returns the accounts of the replies of a phase, as if every request had arrived.
func roundTrips(j *job, phase stamped.Phase) []measure.SubscriberAccount {
	replies := slices.Clone(replyResults(j))
	if replies == nil {
		return nil
	}
	senders := j.Results.Pubs.Senders
	if phase == stamped.PhaseWarmup {
		senders = warmupSenders(j)
		for i := range replies {
			replies[i] = replies[i].OfWarmup()
		}
	}
	return measure.Account(senders, replies, measure.Reported{}).Subscribers
}

// storesReplies reports whether a reply that has not arrived may still be in the server.
func storesReplies(j *job) bool {
	return j.Traits.Stores && replyResults(j) != nil && !j.Results.Pubs.Replies.Native
}

// MissingReplies is Unexplained for the replies that the server may hold.
func MissingReplies(p *runplan.Plan, o observe.Observed) map[int]Accounts {
	j := newJob(p, o)
	if !storesReplies(j) || j.Results.Subs == nil || j.OutOfTime {
		return nil
	}
	accounts, warmup := map[int]Accounts{}, roundTrips(j, stamped.PhaseWarmup)
	for i, measured := range roundTrips(j, stamped.PhaseMeasure) {
		asked := &j.Results.Subs.Receivers[i]
		if measured.Result.Delivered < asked.Delivered || warmup[i].Result.Delivered < asked.Warmup.Delivered {
			accounts[i] = Accounts{Warmup: warmup[i], Measured: measured}
		}
	}
	return accounts
}

// notLost returns which of so many missing replies are stored, or could not be looked for. search may be nil.
func notLost(back measure.SubscriberAccount, search *finalread.Search, missing int64) *runrecord.FinalRead {
	if search == nil {
		return &runrecord.FinalRead{Unknown: missing}
	}
	search.ApplyTo(&back)
	stored := min(missing, back.FinalRead.Stored)
	return &runrecord.FinalRead{Stored: stored, Unknown: min(missing-stored, back.FinalRead.Unknown)}
}

// addReplies turns the accounts of the requests of a phase into those of round trips, if the trial has replies.
func addReplies(j *job, phase stamped.Phase, accounts []measure.SubscriberAccount) {
	if replyResults(j) == nil {
		return
	}
	for i, back := range roundTrips(j, phase) {
		a, notTaken := &accounts[i], unanswered(j, i)
		missing := max(0, a.Delivered-back.Delivered)
		unsent := min(missing, notTaken.Refused[phase]+notTaken.Failed[phase])
		a.Expected, missing = a.Expected-unsent, missing-unsent
		if j.HadOutage() { // a publisher that has lost the ack of a request is not owed its reply
			inDoubt := min(missing, max(0, a.InDoubtDelivered-back.InDoubtDelivered))
			a.Expected, a.InDoubtDelivered, missing = a.Expected-inDoubt, a.InDoubtDelivered-inDoubt, missing-inDoubt
		}
		if j.leftUnderWay(phase) {
			a.NotAwaited, missing = a.NotAwaited+missing, 0
		}
		if missing > 0 && storesReplies(j) {
			read := notLost(back, j.ReplySearches[i].Of(phase), missing)
			a.FinalRead, missing = a.FinalRead.Plus(read), missing-read.Stored-read.Unknown
		}
		if missing > 0 && j.HadOutage() {
			a.Gone = back.Gone
		}
		a.Lost, a.Unaccounted = a.Lost+missing, a.Unaccounted+missing
		a.Delivered, a.Missing, a.P50Ns, a.P99Ns = min(a.Delivered, back.Delivered), back.Missing, back.P50Ns, back.P99Ns
		a.Duplicate, a.Duplicated = a.Duplicate+back.Duplicate, append(a.Duplicated, back.Duplicated...)
		a.Result.Foreign += back.Result.Foreign
		a.Result.Corrupt += back.Result.Corrupt
		a.Result.LateWarmup = max(a.Result.LateWarmup, back.Result.LateWarmup)
		if back.Result.Reordered > a.Result.Reordered { // a request that was overtaken has a reply that is overtaken too
			a.Result.Reordered, a.Reordered = back.Result.Reordered, back.Reordered
		}
	}
	explainByAllDrops(j, phase, accounts)
}

// explainByAllDrops excuses what is missing if exactly as much was dropped on both ways together. Not every server tells which
// way a drop has hit.
func explainByAllDrops(j *job, phase stamped.Phase, accounts []measure.SubscriberAccount) {
	dropped := j.WarmupCounters.DroppedDeliveries(j.Case.Fanout)
	if phase == stamped.PhaseMeasure {
		dropped = max(0, j.Results.Counters.DroppedDeliveries(j.Case.Fanout)-dropped)
	}
	dropped += j.Results.Pubs.Replies.Dropped[phase]
	var lost int64
	for i := range accounts {
		lost += accounts[i].Lost - optional.OrZero(accounts[i].Dropped.Client)
	}
	mayHoldEarlier := phase == stamped.PhaseWarmup // nobody reads the counters before it
	if lost != dropped && (lost > dropped || !mayHoldEarlier) {
		return
	}
	for i := range accounts {
		if a := &accounts[i]; a.Unaccounted > 0 {
			a.Dropped.Subscriber, a.Unaccounted = new(optional.OrZero(a.Dropped.Subscriber)+a.Unaccounted), 0
		}
	}
}

// reply says on which way messages have gone missing, and returns Evidence.Replies. Its record is nil without replies.
func (j *job) reply() (_ *runrecord.Reply, sent [stamped.PhaseArrayLen]runrecord.Counts) {
	if replyResults(j) == nil || j.Results.Subs == nil {
		return nil, sent
	}
	r := &runrecord.Reply{Native: j.Results.Pubs.Replies.Native, WrongPublisher: j.Results.Pubs.Replies.WrongPublisher}
	r.Warmup, sent[stamped.PhaseWarmup] = countWays(j, stamped.PhaseWarmup, warmupLedger(j))
	r.Measurement, sent[stamped.PhaseMeasure] = countWays(j, stamped.PhaseMeasure, measuredLedger(j))
	return r, sent
}

// countWays counts both ways of a phase, given the ledger of its requests. sent counts the replies.
func countWays(j *job, phase stamped.Phase, requests measure.Ledger) (ways runrecord.Ways, sent runrecord.Counts) {
	ways = runrecord.Ways{Requests: requests.Expected, MissingRequests: requests.Lost}
	var notTaken role.Unanswered
	for i, back := range roundTrips(j, phase) {
		own, asked := unanswered(j, i), requests.Subscribers[i].Delivered
		notTaken.Add(own)
		missing := max(0, asked-back.Delivered)
		unsent := min(missing, own.Refused[phase]+own.Failed[phase])
		ways.Replies, ways.MissingReplies, ways.UnsentReplies = ways.Replies+asked, ways.MissingReplies+missing-unsent, ways.UnsentReplies+unsent
	}
	return ways, runrecord.Counts{
		Published: ways.Replies,
		Refused:   map[string]int64{notTaken.Cause: notTaken.Refused[phase]},
		Failed:    map[string]int64{notTaken.Cause: notTaken.Failed[phase]},
	}
}
