package recorder

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/felix/transport"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/small/quantity"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// processes returns the resource usage of each process, and the samples of the server if they stand in for those of the kernel.
func (j *job) processes() ([]runrecord.Process, []store.ReportedSample) {
	reported, samples := j.reportedUsage()
	records := []runrecord.Process{}
	for _, p := range j.Processes {
		record := processRecord(p)
		record.Gaps = j.gapRecords(p)
		if p.FromOutside {
			record.GOMAXPROCS = heldLimit(&j.Case, p.CPUs)
		}
		if p.Name == runplan.ProcessBroker {
			record.Reported = reported
		}
		records = append(records, record)
	}
	return records, samples
}

// heldLimit returns the number of CPUs to which c limits another project's server, if that was seen on no more.
func heldLimit(c *workload.Case, seenOn []int) *int {
	if limit := workload.ServerCPULimit(c); 0 < len(seenOn) && len(seenOn) <= limit {
		return &limit
	}
	return nil
}

func processRecord(p role.ProcessResult) runrecord.Process {
	usage := p.Usage
	r := runrecord.Process{
		Name:                p.Name,
		Pid:                 optional.NonZero(p.Pid),
		CPUs:                optional.NonZero(workload.FormatCPUs(p.CPUs)),
		TimerSlackNs:        p.TimerSlack,
		UserNs:              usage.UserNs,
		SystemNs:            usage.SystemNs,
		VoluntarySwitches:   usage.VoluntarySwitches,
		InvoluntarySwitches: usage.InvoluntarySwitches,
		MaxRSSBytes:         usage.MaxRSSBytes,
		FileRSSBytes:        usage.FileRSSBytes,
		PeakOfTrial:         p.PeakOfTrial,
	}
	if p.FromOutside { // not a process of this program, so its Go runtime statistics are unknown
		return r
	}
	r.GOMAXPROCS = &p.GOMAXPROCS
	if t := p.Threads; t != nil {
		r.GOMAXPROCS, r.Threads = &t.Limit, &runrecord.Threads{OneNs: t.OneNs, AllNs: t.AllNs, Switches: t.Switches}
	}
	r.GCCycles = &usage.GCCycles
	r.GCPauseNs = &usage.GCPauseNs
	r.Allocs = new(int64(usage.Allocs))
	r.AllocBytes = new(int64(usage.AllocBytes))
	r.SchedLatencyP99Ns = usage.SchedLatencyP99Ns
	r.MutexWaitNs = &usage.MutexWaitNs
	return r
}

// clock returns the worst clock errors of all processes.
func (j *job) clock() *runrecord.Clock {
	var worst runrecord.Clock
	for _, p := range j.Processes {
		if p.Clock.Source != "" { // an external broker reports no clock
			worst.Source = p.Clock.Source
		}
		worst.BaseErrorNs = max(worst.BaseErrorNs, p.Clock.BaseErrorNs)
		worst.DriftNs = max(worst.DriftNs, p.Clock.DriftNs, -p.Clock.DriftNs)
	}
	return &worst
}

// wakeups returns, for each kind of goroutine on the message path, the number of wake-ups and the work
// done per wake-up.
func (j *job) wakeups() []runrecord.Wakeup {
	if !j.ReachedMeasuring() {
		return nil
	}
	records := []runrecord.Wakeup{} // encoded as [] rather than null
	pubs, subs := j.Results.Pubs, j.Results.Subs
	if pubs != nil && pubs.Publisher != nil {
		records = append(records, wakeupRecord("publish writer", pubs.Publisher.WriterWakeups))
		records = append(records, wakeupRecord("ack reader", pubs.Publisher.AckWakeups))
	}
	if subs != nil && j.Traits.Wakeups {
		var all transport.Wakeups
		for _, r := range subs.Receivers {
			all.Add(r.Counts.Wakeups)
		}
		records = append(records, wakeupRecord("event reader", all))
	}
	if relay := optional.OrZero(j.Results.Broker).Relay; relay != nil {
		records = append(records, wakeupRecord("relay reader", relay.Reads))
		if j.Case.Fanout > 1 { // otherwise the reader also writes
			records = append(records, wakeupRecord("relay writer", relay.Writes))
		}
	}
	for _, loop := range optional.OrZero(j.Results.Counters).Loops {
		sinceWarmup := loop.Wakeups
		sinceWarmup.Sub(j.WarmupCounters.WakeupsOf(loop.Place))
		records = append(records, wakeupRecord(loop.Place, sinceWarmup))
	}
	return append(records, j.socketWakeups()...)
}

func wakeupRecord(place string, w transport.Wakeups) runrecord.Wakeup {
	r := runrecord.Wakeup{Place: place, Count: int64(w.Count)}
	if w.Count > 0 {
		r.ItemsPerWakeup = new(float64(w.Items) / float64(w.Count))
		r.BytesPerWakeup = new(float64(w.Bytes) / float64(w.Count))
		r.ItemsHist = w.ItemsHist.Buckets()
		r.BytesHist = w.BytesHist.Buckets()
	}
	return r
}

// A checkpoint is a bounded queue in which a message can wait or be dropped. Felix has seven, numbered
// along the path of a message.
const (
	checkpointClientAdmission = 1 // in the publishing client
	checkpointClientQueue     = 2
	checkpointBrokerAdmission = 3 // in the broker
	checkpointPublishQueue    = 4
	checkpointSubscriberQueue = 5
	checkpointWriterQueue     = 6
	checkpointReceiveQueue    = 7 // in the subscribing client
)

// queuedItems says what the queue of each checkpoint holds.
var queuedItems = map[int]string{
	checkpointClientAdmission: "batches",
	checkpointClientQueue:     "batches",
	checkpointBrokerAdmission: "publishes",
	checkpointPublishQueue:    "publishes",
	checkpointSubscriberQueue: "batches",
	checkpointWriterQueue:     "frames",
	checkpointReceiveQueue:    "frames",
}

// checkpoints returns the limits and statistics of the checkpoints, ordered by number. It leaves out
// those of a process that reported no result. It returns nil only if nothing was measured.
func (j *job) checkpoints() []runrecord.Checkpoint {
	if !j.ReachedMeasuring() {
		return nil
	}
	if !j.Traits.Checkpoints {
		return []runrecord.Checkpoint{} // the trial did not measure Felix
	}
	out := j.publisherCheckpoints()
	for _, c := range optional.OrZero(j.Results.Counters).Checkpoints {
		out = append(out, j.brokerCheckpoint(c))
	}
	if j.Results.Subs != nil {
		out = append(out, j.subscriberCheckpoint(j.Results.Subs.Receivers))
	}
	slices.SortStableFunc(out, func(a, b runrecord.Checkpoint) int { return a.Number - b.Number })
	return out
}

// publisherCheckpoints returns the two checkpoints of the publishing client.
func (j *job) publisherCheckpoints() []runrecord.Checkpoint {
	p := j.Results.Pubs
	if p == nil || p.Publisher == nil {
		return []runrecord.Checkpoint{} // the publishers left no result
	}
	counts := p.Publisher
	maxBytes := j.Client.PublishInflightBytes
	maxBatches := int64(j.Client.PublishQueueDepth)
	queueHighWater := int64(counts.QueueHighWater)
	admission := runrecord.Checkpoint{
		Number:         checkpointClientAdmission,
		Name:           "client admission",
		Policy:         "wait",
		Bound:          boundText(checkpointClientAdmission, nil, &maxBytes),
		BoundBytes:     &maxBytes,
		HighWaterBytes: &counts.AdmittedHighWaterBytes,
		BlockedNs:      &counts.BlockedAdmissionNs,
	}
	queue := runrecord.Checkpoint{
		Number:     checkpointClientQueue,
		Name:       "client queue",
		Policy:     "wait",
		Bound:      boundText(checkpointClientQueue, &maxBatches, nil),
		BoundItems: &maxBatches,
		HighWater:  &queueHighWater,
		BlockedNs:  &counts.BlockedQueueNs,
	}
	return []runrecord.Checkpoint{admission, queue}
}

// brokerCheckpoint returns c, whose counters run from the start of the broker, with the warm-up subtracted. High-water marks are
// maxima, so they still include the warm-up.
func (j *job) brokerCheckpoint(c runrecord.Checkpoint) runrecord.Checkpoint {
	for _, warmup := range optional.OrZero(j.WarmupCounters).Checkpoints {
		if warmup.Number == c.Number {
			c.Dropped = optional.Minus(c.Dropped, warmup.Dropped)
			c.BlockedNs = optional.Minus(c.BlockedNs, warmup.BlockedNs)
			c.Rejected = optional.Minus(c.Rejected, warmup.Rejected)
		}
	}
	c.Bound = boundText(c.Number, c.BoundItems, c.BoundBytes)
	if c.ConnBoundBytes != nil {
		c.Bound += ", " + quantity.FormatSize(*c.ConnBoundBytes) + " a connection"
	}
	return c
}

// subscriberCheckpoint returns the checkpoint of the subscribing client, combined over all subscriptions.
func (j *job) subscriberCheckpoint(receivers []role.ReceiverResult) runrecord.Checkpoint {
	var dropped, highWater int64
	for _, r := range receivers {
		dropped += int64(r.Counts.Dropped)
		highWater = max(highWater, int64(r.Counts.QueueHighWater))
	}
	policy := j.Client.ClientSubQueuePolicy
	c := runrecord.Checkpoint{
		Number:  checkpointReceiveQueue,
		Name:    "client subscription queue",
		Policy:  policy,
		Dropped: &dropped,
	}
	if policy == "block" {
		c.Bound = "QUIC flow control" // the client has no queue of its own
		return c
	}
	maxFrames := int64(j.Client.ClientSubQueueCapacity)
	c.Bound = boundText(checkpointReceiveQueue, &maxFrames, nil)
	c.BoundItems = &maxFrames
	c.HighWater = &highWater
	return c
}

// boundText describes the limits of a checkpoint, for example as "64 batches". A nil limit is left out.
func boundText(checkpoint int, items, bytes *int64) string {
	var parts []string
	if items != nil {
		parts = append(parts, fmt.Sprintf("%d %s", *items, queuedItems[checkpoint]))
	}
	if bytes != nil {
		parts = append(parts, quantity.FormatSize(*bytes))
	}
	return strings.Join(parts, ", ")
}
