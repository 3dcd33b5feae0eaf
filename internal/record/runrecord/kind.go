package runrecord

import (
	"slices"

	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
)

// RunKind says what the results of a case are. Comparisons, history and gate read it, and know no kind of run by name. Package
// runkind says how the results are shown.
type RunKind struct {
	// Metrics are the results, the main one first. Tables, comparisons and history show them, and a gate judges them.
	Metrics []Metric
	End     Ending
	// Place is equal for cases whose results can stand side by side, and orders those that cannot.
	Place int

	// OfCrowd says that the main result is about the crowd, and not about the messages of the load.
	OfCrowd bool
	// Outage says that messages stop on purpose. Their losses are then a result. Their mean rate and their latencies are
	// none, because they depend on the length of the run.
	Outage bool
	// OnlyDrain says that the publishing merely prepares the measurement. What covers the whole run is then no result.
	OnlyDrain bool
}

// Ending describes where the way of a message ends. Rates and latencies run to that point.
type Ending struct {
	Prefix  string // of the name of a latency, as "ack "
	Untimed bool   // nobody learns when a message gets there, so it has no latency
	// AtOtherClient says that the way leads through all buffers to a second client, which may have another clock.
	AtOtherClient bool
	// RoundTrip says that the way then leads back, so that only the clock of the publishers times it.
	RoundTrip bool

	messages, bytes Metric
	count           func(*Counts) int64
	rates           func(*Rates) (msgsPerSec, bytesPerSec *float64)
}

// HasLedger reports whether a trial compares what was published with what was delivered.
func (e Ending) HasLedger() bool { return e.AtOtherClient }

// TwoClocks reports whether a latency begins on the clock of one client and ends on that of another.
func (e Ending) TwoClocks() bool { return e.AtOtherClient && !e.RoundTrip }

// Units names what Record.Completed, the latencies and the episodes of a case count. With a fanout, a message is several of them.
func (c *Case) Units() (one, many string) {
	if c.Fanout > 1 {
		return "delivery", "deliveries"
	}
	return "message", "messages"
}

// Counted returns a number with its Units, as "100000 deliveries".
func (c *Case) Counted(n int64) string {
	one, many := c.Units()
	return phrase.Plural(n, one, many)
}

// atSubscribers is the usual Ending.
var atSubscribers = Ending{
	AtOtherClient: true, messages: DeliveredMsgsPerSec, bytes: DeliveredBytesPerSec,
	count: func(c *Counts) int64 { return c.Delivered },
	rates: func(r *Rates) (_, _ *float64) { return r.DeliveredMsgsPerSec, r.DeliveredBytesPerSec },
}

// runKinds has a row for each of workload.RunKinds. The kind that leads fills in the results, and each kind that joins it
// changes what it must.
var runKinds = map[*workload.RunKind]func(*Case, *RunKind){
	workload.ThroughputRun: func(c *Case, k *RunKind) {
		k.Place, k.Metrics = 10, []Metric{DeliveredMsgsPerSec}
		if hasPayload(c) {
			k.Metrics = []Metric{DeliveredBytesPerSec, CPUSecondsPerGB}
		}
	},
	workload.LatencyRun: func(c *Case, k *RunKind) {
		k.Place, k.Metrics = 20, []Metric{P50, P99}
		if c.LatencyKind() == workload.KindQueueingDelay {
			k.Place = 30
		}
	},
	workload.RampRun: func(_ *Case, k *RunKind) { k.Place, k.Metrics = 50, []Metric{CapacityMsgsPerSec} },
	workload.BacklogRun: func(c *Case, k *RunKind) {
		k.Place, k.Metrics = 60, []Metric{DrainBytesPerSec, CatchUp}
		if c.Acks != workload.AcksNone {
			k.Metrics = append(k.Metrics, PublishP99Before, PublishP99Fill, PublishP99Drain)
		}
	},
	workload.ConsumeRun: func(_ *Case, k *RunKind) {
		k.Place, k.Metrics, k.OnlyDrain = 65, []Metric{DrainBytesPerSec, FirstMessage, ServerCPUPerMessage}, true
	},
	workload.FaultRun: func(_ *Case, k *RunKind) {
		k.Place, k.Metrics, k.Outage = 70, []Metric{DeliveryStop, PublishStop}, true
	},
	workload.ConnectRun: func(_ *Case, k *RunKind) {
		k.Place, k.Metrics, k.OfCrowd = 90, []Metric{ConnectP50, ConnectP99, ServerCPUPerConn, ServerBytesPerConn}, true
	},
	workload.AloneRun: endAtServer,
	workload.ReplyRun: func(_ *Case, k *RunKind) { k.Place, k.End.RoundTrip = k.Place+2, true },
	workload.IdleRun:  func(*Case, *RunKind) {},
	workload.ChurnRun: func(*Case, *RunKind) {},
	workload.StepsRun: addRecovery,
}

// endAtServer lets a message end with its ack or its write, and takes away the results that need a subscriber.
func endAtServer(c *Case, k *RunKind) {
	k.Place++
	k.End = Ending{
		Prefix: "ack ", Untimed: c.OnlyWrites(), messages: PublishedMsgsPerSec, bytes: PublishedBytesPerSec,
		count: func(c *Counts) int64 { return c.Published - OfAllCauses(c.Refused) - OfAllCauses(c.Failed) },
		rates: func(r *Rates) (_, _ *float64) { return r.PublishedMsgsPerSec, r.PublishedBytesPerSec },
	}
	switch k.Metrics[0] {
	case DeliveredMsgsPerSec:
		k.Metrics[0] = PublishedMsgsPerSec
	case DeliveredBytesPerSec:
		k.Metrics[0] = PublishedBytesPerSec
	case DeliveryStop:
		k.Metrics = k.Metrics[1:]
	}
}

// kindMetrics are the rows of MetricInfos that only one kind of run has.
var kindMetrics = slices.Concat(backlogMetrics, faultMetrics, crowdMetrics, stepMetrics)

// RunKind returns the description of the case's results.
func (c *Case) RunKind() *RunKind {
	k := &RunKind{End: atSubscribers}
	for _, kind := range workload.KindsOf(&c.Case) {
		runKinds[kind](c, k)
	}
	return k
}

// Has reports whether m is one of k.Metrics.
func (k *RunKind) Has(m Metric) bool { return slices.Contains(k.Metrics, m) }

// resultOfKind returns the condition that m is a result of a case's kind.
func resultOfKind(m Metric) func(*Case) bool {
	return func(c *Case) bool { return c.RunKind().Has(m) }
}
