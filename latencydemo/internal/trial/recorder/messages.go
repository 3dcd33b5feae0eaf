package recorder

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/hist"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/role"
)

// maxIntervals is the maximum length of the time series in a record. The full series is stored in a separate file.
const maxIntervals = 100

// Measurement is what has become of the measured messages.
type Measurement struct {
	Merged   *measure.Merged // nil if nothing was measured, or if the results do not fit together
	MergeErr error           // why they do not
	Ledger   measure.Ledger  // with an account for each subscriber
	// ByClients has the totals of the publishers and of Ledger.
	ByClients runrecord.Counts
	// Stored is the ledger by the final read of a trial without subscribers; otherwise nil.
	Stored *measure.Ledger
}

// measurement merges the results of publishers and subscribers.
func (j *job) measurement() Measurement {
	if !j.ReachedMeasuring() {
		return Measurement{}
	}
	receivers := j.receiverResults()
	senders, received := j.senderResults(receivers), measured(receivers)
	timed := received
	if j.has(workload.PublishingSubscribers) {
		timed = replyResults(j)
	}
	merged, err := measure.Merge(senders, timed)
	if err != nil {
		return Measurement{MergeErr: err}
	}
	ledger := afterFinalRead(j, stamped.PhaseMeasure, j.ledger(senders, received, j.reportedDrops(receivers)))
	// A publish that was cut off may or may not have arrived. So the number of expected messages is unknown.
	cutOffMayHaveArrived := j.WasCutShort() && ledger.Unexpected > 0
	ledger.ExpectedUnknown = j.Results.Pubs == nil || cutOffMayHaveArrived
	return Measurement{Merged: &merged, Ledger: ledger, ByClients: countsRecord(merged, ledger), Stored: j.storedLedger()}
}

// counts returns the counts of the record. Without subscribers, the final read tells what has become of the messages, and read is what
// it has seen.
func (j *job) counts(read *runrecord.PhaseAnomalies) runrecord.Counts {
	c := j.ByClients
	if l := j.Stored; l != nil {
		c.Expected, c.Lost, c.Unaccounted, c.FinalRead = l.Expected, l.Lost, l.Unaccounted, cmp.Or(l.FinalRead, &runrecord.FinalRead{})
		c.Duplicate, c.Reordered = optional.OrZero(read.Doubled), optional.OrZero(read.Reordered)
		c.Corrupt, c.Foreign = optional.OrZero(read.Corrupt), optional.OrZero(read.Misaddressed)
	}
	c.Others = j.countOthers()
	return c
}

// anomalies returns what has gone wrong with the messages of each phase, and the ledger of the warm-up or nil.
func (j *job) anomalies() (warmup *measure.Ledger, all *runrecord.Anomalies) {
	all = &runrecord.Anomalies{}
	warmup, all.Warmup = j.warmup()
	if j.Merged != nil {
		all.Measurement = seenAnomalies(j, j.ByClients)
		all.FinalRead = readAnomalies(j, stamped.PhaseMeasure, *cmp.Or(j.Stored, &j.Ledger))
	}
	return warmup, all
}

// intervals returns the time series of the measurement, and the length of an interval.
func (j *job) intervals() ([]runrecord.Interval, int64) {
	if j.Merged == nil {
		return nil, 0
	}
	return intervalRecords(j.Merged.Series(maxIntervals), j.partsTimed())
}

// intervalRecords leaves out the latencies unless they are timed.
func intervalRecords(series []measure.Interval, timed bool) (records []runrecord.Interval, intervalNs int64) {
	for _, iv := range series {
		record := runrecord.Interval{
			AtNs: iv.AtNs, Published: int64(iv.Published), PublishedBytes: int64(iv.PublishedBytes),
			Delivered: int64(iv.Delivered), DeliveredBytes: int64(iv.DeliveredBytes),
		}
		if timed {
			record.P50Ns, record.P99Ns, record.MaxNs = iv.P50Ns, iv.P99Ns, iv.MaxNs
		}
		records = append(records, record)
	}
	if len(series) > 1 {
		intervalNs = series[1].AtNs - series[0].AtNs
	}
	return records, intervalNs
}

func countsRecord(m measure.Merged, l measure.Ledger) runrecord.Counts {
	c := l.Counts
	c.Published = int64(m.Offered)
	c.Refused = m.Refused
	c.Failed = m.Failed
	if c.ExpectedUnknown {
		c.Expected, c.Lost, c.Unaccounted, c.FinalRead = 0, 0, 0, nil // encoded as null in JSON, which decodes as 0
	}
	return c
}

// seenAnomalies returns the anomalies among the counts of a phase, without those that only a process which has died could tell.
func seenAnomalies(j *job, c runrecord.Counts) *runrecord.PhaseAnomalies {
	p := c.Anomalies(j.Results.Subs != nil && len(j.Results.Subs.Receivers) > 0)
	if j.Results.Pubs == nil {
		p.Refused, p.InDoubt = nil, nil
	}
	if c.Lost == 0 && optional.OrZero(c.FinalRead).Unknown+c.NotAwaited > 0 {
		p.Lost = nil
	}
	return p
}

// flow returns the number of messages that reached each point on the path to the subscribers, excluding the warm-up. The server's counts
// have both ways of a trial with replies, so the ends of the flow have them too. reply may be nil.
func (j *job) flow(reply *runrecord.Reply) runrecord.Flow {
	answered, m := optional.OrZero(reply).Measurement.Replies, j.Merged
	if m == nil {
		return runrecord.Flow{Offered: answered, Delivered: answered}
	}
	f := runrecord.Flow{Offered: int64(m.Offered) + answered}
	if !j.has(workload.NoDeliveries) {
		f.Delivered = int64(m.Delivered) + answered
	}
	if p := j.Results.Pubs; p != nil && p.Publisher != nil && reply == nil { // nobody counts the written replies
		f.Written = new(int64(p.Publisher.Written))
	}
	if final, warmup := j.Results.Counters, j.WarmupCounters; final != nil && warmup != nil {
		f.Received = optional.Minus(final.Flow.Received, warmup.Flow.Received)
		f.Accepted = optional.Minus(final.Flow.Accepted, warmup.Flow.Accepted)
		f.Published = optional.Minus(final.Flow.Published, warmup.Flow.Published)
		f.Queued = optional.Minus(final.Flow.Queued, warmup.Flow.Queued)
		f.Sent = optional.Minus(final.Flow.Sent, warmup.Flow.Sent)
	} else if relay := optional.OrZero(j.Results.Broker).Relay; relay != nil { // it took the place of the broker
		f.Received, f.Sent = new(int64(relay.ReceivedMsgs)), new(int64(relay.SentMsgs))
	}
	return f
}

// maxMissingRanges is the maximum number of ranges of missing messages that the record lists per subscriber.
const maxMissingRanges = 8

func (j *job) subscribers() []runrecord.Subscriber {
	if j.Merged == nil {
		return nil
	}
	return subscriberRecords(j.Ledger, j.partsTimed())
}

// subscriberRecords leaves out the latencies unless they are timed.
func subscriberRecords(l measure.Ledger, timed bool) []runrecord.Subscriber {
	out := make([]runrecord.Subscriber, 0, len(l.Subscribers))
	for _, a := range l.Subscribers {
		a.Missing = a.Missing[:min(len(a.Missing), maxMissingRanges)]
		a.Duplicated = a.Duplicated[:min(len(a.Duplicated), maxMissingRanges)]
		a.Reordered = a.Reordered[:min(len(a.Reordered), maxMissingRanges)]
		if a.Missing == nil {
			a.Missing = []runrecord.Missing{} // encode as [] rather than null
		}
		if !timed {
			a.P50Ns, a.P99Ns = nil, nil
		}
		out = append(out, a.Subscriber)
	}
	return out
}

// ledger reconciles the published messages with the delivered messages. drops holds the drops that
// the broker and the clients reported. A message that was neither delivered nor reported as dropped
// is unaccounted: its loss is unexplained.
func (j *job) ledger(
	senders []measure.SenderResult, receivers []measure.ReceiverResult, drops measure.Reported,
) measure.Ledger {
	ledger := measure.Account(senders, receivers, drops)
	if !j.dropTotalExplains(ledger.Unaccounted) {
		return ledger
	}
	// Count each subscriber's unaccounted messages as dropped by the server, and reconcile again.
	drops.Subscribers = map[string]runrecord.Dropped{}
	for _, account := range ledger.Subscribers {
		dropped := account.Dropped
		dropped.Subscriber = new(account.Unaccounted)
		drops.Subscribers[account.ID] = dropped
	}
	return measure.Account(senders, receivers, drops)
}

// dropTotalExplains reports whether the server's total of drops equals the number of unaccounted
// messages. Some servers report only such a total, without saying which subscriber was affected.
func (j *job) dropTotalExplains(unaccounted int64) bool {
	final, warmup := j.Results.Counters, j.WarmupCounters
	if final == nil || warmup == nil { // the server reports no counters
		return false
	}
	dropped := int64(final.Dropped - warmup.Dropped)
	reportsTotal := dropped != 0 || j.Traits.DropsAsTotal // so that a known 0 differs from unknown
	restIsOfOthers := dropped > unaccounted && j.countOthers() > 0
	return reportsTotal && (dropped == unaccounted || restIsOfOthers)
}

// reportedDrops returns the drops that the broker and the clients counted after the warm-up. They
// are named after the place where a message was dropped:
//
//	Ingress     in the broker, before the message was copied to the subscribers
//	Subscriber  in the broker's queue for one subscriber
//	Writer      in the broker's second queue for that subscriber, from which it writes
//	Client      in the subscriber's client
//	Discarded   still queued in the broker when the subscription ended
func (j *job) reportedDrops(receivers []role.ReceiverResult) measure.Reported {
	all := measure.Reported{Subscribers: map[string]runrecord.Dropped{}, Discarded: map[string]uint64{}, ServerFailed: j.Excused(j.Plan).Counters}
	if final, warmup := j.Results.Counters, j.WarmupCounters; final != nil && warmup != nil {
		all.Ingress = final.IngressDropsSince(warmup)
	}
	seenByBroker, atEnd, atMark := j.seenByBroker(), j.Results.Counters.Index(), j.WarmupCounters.Index()
	for _, r := range receivers {
		drops := runrecord.Dropped{Client: new(int64(r.Counts.Dropped))}
		if j.ReadSystem().Traits().ServerDrops || j.Description.MaxBacklog.Notices {
			own := min(r.Counts.OwnDropped, r.Counts.Dropped)
			drops.Subscriber, drops.Client = new(int64(r.Counts.Dropped-own)), new(int64(own))
		}
		remote := cmp.Or(seenByBroker[r.LocalAddr], r.LocalAddr)
		if final := atEnd.Find(r.Subscription, remote); final != nil {
			warmup := optional.OrZero(atMark.Find(r.Subscription, remote)) // if unknown, nothing to subtract
			drops.Subscriber = new(int64(final.DroppedQueue - warmup.DroppedQueue))
			drops.Writer = new(int64(final.DroppedWriter - warmup.DroppedWriter))
			all.Discarded[r.ID] = final.Discarded - warmup.Discarded
		}
		all.Subscribers[r.ID] = drops
	}
	return all
}

// seenByBroker maps the address of each subscriber socket to the address that the broker sees, where that is known. The two
// differ if there is address translation on the way to an external broker.
func (j *job) seenByBroker() map[string]string {
	if j.Results.Subs == nil || j.Results.Broker == nil {
		return nil
	}
	theirs := j.Results.Broker.Conns
	var index role.EndIndex
	for i := range theirs {
		index.Add(&theirs[i].Final)
	}
	seen := map[string]string{}
	for _, ours := range j.Results.Subs.Conns {
		if i := index.PeerOf(&ours.Final); i >= 0 && seen[ours.Final.Local] == "" {
			seen[ours.Final.Local] = theirs[i].Final.Remote
		}
	}
	return seen
}

// The subscribers and the publishers report their results at the end of a trial. If their process
// has died, the results are reconstructed, so that the messages can still be accounted for.

// receiverResults returns the results of the subscribers. If the subscriber process died, the
// results are reconstructed from its last progress report, and messages delivered after that report
// count as missing.
func (j *job) receiverResults() []role.ReceiverResult {
	if j.Results.Subs != nil {
		return j.Results.Subs.Receivers
	}
	var receivers []role.ReceiverResult
	for i := range j.Case.Groups() {
		receivers = append(receivers, role.ReceiverResult{ReceiverResult: j.reconstructReceiver(i)})
	}
	return receivers
}

// reconstructReceiver returns the result of subscriber i according to its last progress report.
func (j *job) reconstructReceiver(i int) measure.ReceiverResult {
	stream := i / j.Case.Fanout // each stream has Fanout subscribers
	indexInStream := i % j.Case.Fanout
	result := measure.ReceiverResult{
		ID:         fmt.Sprintf("%d.%d", stream, indexInStream),
		Stream:     uint32(stream),
		PayloadLen: j.Case.MessageBytes(),
		EndToEnd:   hist.New(),
		Network:    hist.New(),
	}
	if i >= len(j.LastSubs) {
		return result // no progress was reported
	}
	last := j.LastSubs[i]
	result.Delivered = uint64(last.Measured)
	result.DeliveredBytes = uint64(last.Bytes)
	// Only each publisher's next sequence number is known, so assume that there are no gaps before it.
	result.Publishers = last.Heads
	return result
}

// senderResults returns the results of the publishers. If the publisher process died, the results
// are reconstructed from the delivered messages, which give a lower bound for the published messages.
func (j *job) senderResults(receivers []role.ReceiverResult) []measure.SenderResult {
	if j.Results.Pubs != nil {
		return j.Results.Pubs.Senders
	}
	var senders []measure.SenderResult
	for publisher, perStream := range j.publishedAtLeast(receivers) {
		senders = append(senders, j.reconstructSender(publisher, perStream))
	}
	return senders
}

// publishedAtLeast returns a lower bound for the published messages, indexed by publisher and
// stream: the highest sequence number that reached any subscriber, plus 1.
func (j *job) publishedAtLeast(receivers []role.ReceiverResult) []map[uint32]uint64 {
	counts := make([]map[uint32]uint64, j.Case.AllPublishers())
	for publisher := range counts {
		counts[publisher] = map[uint32]uint64{}
	}
	for _, r := range receivers {
		for _, got := range r.Publishers {
			perStream := counts[got.Publisher]
			perStream[r.Stream] = max(perStream[r.Stream], got.Head)
		}
	}
	return counts
}

// reconstructSender returns the result of a publisher that sent PerStream[i] messages to stream i.
func (j *job) reconstructSender(publisher int, perStream map[uint32]uint64) measure.SenderResult {
	sender := measure.SenderResult{
		Publisher:    uint32(publisher),
		PayloadLen:   j.Case.MessageBytes(),
		PublishDelay: hist.New(),
		AckRTT:       hist.New(),
	}
	for _, stream := range slices.Sorted(maps.Keys(perStream)) {
		n := perStream[stream]
		sender.Offered += n
		sender.Published += n
		sender.PublishedBytes += n * uint64(j.Case.MessageBytes())
		sender.Streams = append(sender.Streams, measure.SentStream{Stream: stream, Offered: n})
	}
	return sender
}

// tenants returns the message counts, rates and latencies per tenant, which show whether one tenant's load affected another. Each has
// its own publishers and streams. A tenant whose results cannot be merged gets an error in place of a record.
func (j *job) tenants() (records []runrecord.Tenant, errs []error) {
	if j.Merged == nil {
		return nil, nil
	}
	for i, tenant := range j.Case.Tenants {
		record, err := j.tenantRecord(tenant, j.sendersOfTenant(i, j.senderResults(j.receiverResults())), j.accountsOfTenant(i, j.Ledger))
		if err != nil {
			errs = append(errs, fmt.Errorf("tenant %s: %w", tenant.Name, err))
			continue
		}
		records = append(records, record)
	}
	return records, errs
}

// sendersOfTenant selects the results of one tenant's publishers. Publishers are numbered tenant by
// tenant: with 3 publishers per tenant, tenant 0 has publishers 0 to 2 and tenant 1 has 3 to 5.
func (j *job) sendersOfTenant(tenant int, all []measure.SenderResult) []measure.SenderResult {
	return slices.DeleteFunc(slices.Clone(all), func(s measure.SenderResult) bool { return int(s.Publisher)/j.Case.Publishers != tenant })
}

// accountsOfTenant selects the accounts of the subscribers to one tenant's streams. An account holds
// a subscriber's expected, delivered and lost messages.
func (j *job) accountsOfTenant(tenant int, ledger measure.Ledger) []measure.SubscriberAccount {
	return slices.DeleteFunc(slices.Clone(ledger.Subscribers), func(a measure.SubscriberAccount) bool {
		return j.Case.TenantOfStream(a.Stream) != tenant
	})
}

// tenantRecord merges the results of one tenant's publishers and subscribers. The measured rates
// are nil if there were too few deliveries for a reliable rate.
func (j *job) tenantRecord(
	tenant workload.Tenant, senders []measure.SenderResult, accounts []measure.SubscriberAccount,
) (runrecord.Tenant, error) {
	var receivers []measure.ReceiverResult
	for _, a := range accounts {
		receivers = append(receivers, a.Result)
	}
	merged, err := measure.Merge(senders, receivers)
	if err != nil {
		return runrecord.Tenant{}, err
	}
	totals := measure.LedgerOf(accounts)
	published, delivered := j.meanRates(&merged)
	record := runrecord.Tenant{
		Name: tenant.Name, RateMsgsPerSec: tenant.Rate, Offered: int64(merged.Offered), Published: int64(merged.Published),
		Expected: totals.Expected, Delivered: totals.Delivered, Lost: totals.Lost, Dropped: totals.Dropped, Unaccounted: totals.Unaccounted,
		PublishedMsgsPerSec: published.msgs, DeliveredMsgsPerSec: delivered.msgs, DeliveredBytesPerSec: delivered.bytes,
	}
	if latency := merged.EndToEnd.Summary(); j.partsTimed() {
		record.P50Ns, record.P99Ns = latency.P50Ns, latency.P99Ns
	}
	return record, nil
}
