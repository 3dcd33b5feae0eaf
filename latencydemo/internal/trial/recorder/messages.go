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

// recordMeasurements merges the results of publishers and subscribers into r.
func (j *job) recordMeasurements(r *runrecord.Record) {
	receivers := j.receiverResults()
	senders := j.senderResults(receivers)
	received := measured(receivers)
	merged, err := measure.Merge(senders, j.timed(received))
	if err != nil {
		j.MergeErr = err
		return
	}
	ledger := afterFinalRead(j, stamped.PhaseMeasure, j.ledger(senders, received, j.reportedDrops(receivers)))
	// A publish that was cut off may or may not have arrived. So the number of expected messages is unknown.
	cutOffMayHaveArrived := j.WasCutShort() && ledger.Unexpected > 0
	ledger.ExpectedUnknown = j.Results.Pubs == nil || cutOffMayHaveArrived
	r.Counts = countsRecord(merged, ledger)
	r.Anomalies.Measurement = seenAnomalies(j, r.Counts)

	j.followLag(&merged, &r.Counts)
	r.Flow = j.flowRecord(merged)
	r.Subscribers = subscriberRecords(ledger)
	r.Tenants = j.tenantRecords(senders, ledger)
	j.recordRates(r, merged, ledger)
	j.recordLatency(r, merged)
	recordIntervals(r, merged.Series(maxIntervals))
	j.Merged, j.Ledger, j.AsMeasured = &merged, ledger, new(*r)
	for _, part := range j.parts() {
		if part.measured != nil {
			part.measured(j, r)
		}
	}
	j.recordFinalRead(r)
}

func recordIntervals(r *runrecord.Record, series []measure.Interval) {
	for _, iv := range series {
		r.Intervals = append(r.Intervals, runrecord.Interval{
			AtNs:           iv.AtNs,
			Published:      int64(iv.Published),
			PublishedBytes: int64(iv.PublishedBytes),
			Delivered:      int64(iv.Delivered),
			DeliveredBytes: int64(iv.DeliveredBytes),
			P50Ns:          iv.P50Ns,
			P99Ns:          iv.P99Ns,
			MaxNs:          iv.MaxNs,
		})
	}
	if len(r.Intervals) > 1 {
		r.IntervalNs = r.Intervals[1].AtNs - r.Intervals[0].AtNs
	}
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

// flowRecord returns the number of messages that reached each point on the path to the subscribers, excluding the warm-up.
func (j *job) flowRecord(m measure.Merged) runrecord.Flow {
	f := runrecord.Flow{Offered: int64(m.Offered), Delivered: int64(m.Delivered)}
	if p := j.Results.Pubs; p != nil && p.Publisher != nil {
		f.Written = new(int64(p.Publisher.Written))
	}
	if b := j.Results.Broker; b != nil && b.Relay != nil { // a relay took the place of the broker
		f.Received = new(int64(b.Relay.ReceivedMsgs))
		f.Sent = new(int64(b.Relay.SentMsgs))
	}
	if final, warmup := j.Results.Counters, j.WarmupCounters; final != nil && warmup != nil {
		f.Received = optional.Minus(final.Flow.Received, warmup.Flow.Received)
		f.Accepted = optional.Minus(final.Flow.Accepted, warmup.Flow.Accepted)
		f.Published = optional.Minus(final.Flow.Published, warmup.Flow.Published)
		f.Queued = optional.Minus(final.Flow.Queued, warmup.Flow.Queued)
		f.Sent = optional.Minus(final.Flow.Sent, warmup.Flow.Sent)
	}
	return f
}

// maxMissingRanges is the maximum number of ranges of missing messages that the record lists per subscriber.
const maxMissingRanges = 8

func subscriberRecords(l measure.Ledger) []runrecord.Subscriber {
	out := make([]runrecord.Subscriber, 0, len(l.Subscribers))
	for _, a := range l.Subscribers {
		a.Missing = a.Missing[:min(len(a.Missing), maxMissingRanges)]
		a.Duplicated = a.Duplicated[:min(len(a.Duplicated), maxMissingRanges)]
		a.Reordered = a.Reordered[:min(len(a.Reordered), maxMissingRanges)]
		if a.Missing == nil {
			a.Missing = []runrecord.Missing{} // encode as [] rather than null
		}
		out = append(out, a.Subscriber)
	}
	return out
}

func (j *job) recordLatency(r *runrecord.Record, m measure.Merged) {
	r.Latency.EndToEnd = distribution(m.EndToEnd)
	r.Latency.Network = distribution(m.Network)
	r.Latency.PublishDelay = distribution(m.PublishDelay)
	r.Latency.AckRTT = distribution(m.AckRTT)
	if j.Case.Probe.Echo() { // subscribers send messages back, and the publisher measures the round trip
		r.Latency.EndToEnd = r.Latency.AckRTT
	}
}

// distribution converts a histogram to the record format. It returns nil if h is nil or empty.
func distribution(h *hist.Histogram) *runrecord.Distribution {
	if h == nil || h.N() == 0 {
		return nil
	}
	d := h.Summary()
	if text, err := h.Encode(); err == nil {
		d.HDR = &text
	}
	return &d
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
	seenByBroker := j.seenByBroker()
	for _, r := range receivers {
		drops := runrecord.Dropped{Client: new(int64(r.Counts.Dropped))}
		if j.ReadSystem().Traits().ServerDrops {
			drops.Subscriber, drops.Client = drops.Client, new(int64(0))
		}
		remote := cmp.Or(seenByBroker[r.LocalAddr], r.LocalAddr)
		if final := j.Results.Counters.Subscription(r.Subscription, remote); final != nil {
			warmup := optional.OrZero(j.WarmupCounters.Subscription(r.Subscription, remote)) // if unknown, nothing to subtract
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

// tenantRecords returns the message counts, rates and latencies per tenant, which show whether one
// tenant's load affected another tenant. Each tenant has its own publishers and streams.
//
// senders and ledger cover the publishers and subscribers of all tenants. A tenant whose results
// cannot be merged gets no record.
func (j *job) tenantRecords(senders []measure.SenderResult, ledger measure.Ledger) []runrecord.Tenant {
	var records []runrecord.Tenant
	for i, tenant := range j.Case.Tenants {
		record, err := j.tenantRecord(tenant, j.sendersOfTenant(i, senders), j.accountsOfTenant(i, ledger))
		if err != nil {
			j.TenantErrs = append(j.TenantErrs, fmt.Errorf("tenant %s: %w", tenant.Name, err))
			continue
		}
		records = append(records, record)
	}
	return records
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
	latency := merged.EndToEnd.Summary()
	record := runrecord.Tenant{
		Name:           tenant.Name,
		RateMsgsPerSec: tenant.Rate,
		Offered:        int64(merged.Offered),
		Published:      int64(merged.Published),
		Expected:       totals.Expected,
		Delivered:      totals.Delivered,
		Lost:           totals.Lost,
		Dropped:        totals.Dropped,
		Unaccounted:    totals.Unaccounted,
		P50Ns:          latency.P50Ns,
		P99Ns:          latency.P99Ns,
	}
	if merged.Delivered >= MinRateDeliveries {
		j.correctPublishRate(&merged.Rates, record.Published)
		j.leaveOutLateEnd(&merged.Rates, merged.Window)
		record.PublishedMsgsPerSec = merged.Rates.PublishedMsgsPerSec
		record.DeliveredMsgsPerSec = merged.Rates.DeliveredMsgsPerSec
		record.DeliveredBytesPerSec = merged.Rates.DeliveredBytesPerSec
	}
	return record, nil
}
