package runrecord

import (
	"math"
	"slices"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/small/optional"
)

// Metric names a quantity by which trials are compared, such as "p99_ns". The names appear in files and scripts. An
// unknown metric has no unit, and its value is always NaN.
type Metric string

const (
	DeliveredBytesPerSec Metric = "delivered_bytes_per_sec"
	DeliveredMsgsPerSec  Metric = "delivered_msgs_per_sec"
	PublishedBytesPerSec Metric = "published_bytes_per_sec" // a result only without subscribers, as is the next
	PublishedMsgsPerSec  Metric = "published_msgs_per_sec"
	CapacityMsgsPerSec   Metric = "capacity_msgs_per_sec"
	CPUSecondsPerGB      Metric = "cpu_s_per_gb" // CPU seconds of all processes per 10^9 delivered bytes
	P50                  Metric = "p50_ns"       // P50 to MaxLatency are taken from Latency.EndToEnd
	P90                  Metric = "p90_ns"
	P99                  Metric = "p99_ns"
	P999                 Metric = "p999_ns"
	MaxLatency           Metric = "max_ns"

	ServerCPUPerMessage   Metric = "server_cpu_ns_per_msg"    // of the server alone, for each published message
	PeakRSSBytes          Metric = "peak_rss_bytes"           // of the server
	PeakDataBytes         Metric = "peak_data_bytes"          // PeakRSSBytes without the pages of files
	AllocBytesPerDelivery Metric = "alloc_bytes_per_delivery" // by the Felix broker
	AllocsPerDelivery     Metric = "allocs_per_delivery"      // objects, by the Felix broker
	WireBytesPerDelivery  Metric = "wire_bytes_per_delivery"  // see Rates.WireBytesSent
)

// MetricKind says what a metric measures. It decides which direction is better, and how a change is worded.
type MetricKind int

const (
	UnknownMetric MetricKind = iota // the kind of a metric that this build does not know
	RateMetric                      // work done per second; higher is better
	CostMetric                      // resources used per unit of work; lower is better
	LatencyMetric                   // time that messages take, in ns; lower is better
	MemoryMetric                    // memory, in bytes; lower is better
	GrowthMetric                    // change in a minute, which can be 0 or negative; lower is better
)

// MetricInfo defines one Metric.
type MetricInfo struct {
	Metric    Metric
	Kind      MetricKind
	Label     string // short name for tables, such as "p50"
	PlainName string // name for sentences, such as "median latency"
	Unit      string
	Value     func(*Record) float64 // returns NaN if the record lacks the metric

	// Compared reports whether the metric is a further result of the case, after RunKind.Metrics. It is for a metric that
	// belongs to no kind of run, and may be nil.
	Compared func(*Case) bool
	// Meaningful reports whether a gate may set the metric of two builds side by side in the case.
	Meaningful func(*Case) bool
	// OnlyShown keeps a gate from judging the metric by narrow margins. It is watched all the same.
	OnlyShown bool

	// Every metric is watched for being several times worse, wherever it is Meaningful. Rough, which may be nil, adds the cases in
	// which only so large a change means something.
	Rough func(*Case) bool
	// Floor is the difference, in Unit, below which even such a change does not matter.
	Floor float64
	// Exempt is the reason why the metric is not watched. A row has either this or a Floor.
	Exempt string
	// OfClients says that the metric is a cost of the clients, which counts only where they are under test.
	OfClients bool

	// NeedsServerCPU says that Value includes the CPU time of the server. Where that cannot be had, a gate leaves the metric out.
	NeedsServerCPU bool
	// Percentile is set for a percentile of a latency: 99 for p99, and 100 for the maximum.
	Percentile float64
	// OfAcks says that this latency ends with the ack, not with the delivery.
	OfAcks bool

	Export MetricExport
}

// MetricExport holds the names under which other tools get a metric.
type MetricExport struct {
	// Column names the metric in the tables of "analysis aggregate", and Doc describes it there. If Column is "", the
	// table of cases has no statistics of the metric.
	Column, Doc string

	// BenchUnit is the unit in the Go benchmark format; benchstat reads times in ns and prints seconds.
	// QueueingBenchUnit replaces it for a latency that is mostly queueing delay.
	BenchUnit, QueueingBenchUnit string

	// Name and Unit are for github-action-benchmark. Divisor converts a recorded value to Unit.
	Name, Unit string
	Divisor    float64
}

// MetricInfos defines every Metric. A new metric is one more row.
var MetricInfos = slices.Concat([]MetricInfo{
	{
		Metric: DeliveredBytesPerSec, Kind: RateMetric, Label: "delivered", PlainName: "delivered rate", Unit: "B/s", Floor: 1e3,
		Value:      func(r *Record) float64 { return optional.OrNaN(r.Rates.DeliveredBytesPerSec) },
		Meaningful: rateAtEnd(DeliveredBytesPerSec, movesBatches),
		Export:     MetricExport{BenchUnit: "B/s", Name: "delivered bytes", Unit: "MB/s", Divisor: 1e6},
	},
	{
		Metric: DeliveredMsgsPerSec, Kind: RateMetric, Label: "delivered", PlainName: "delivered rate", Unit: "msg/s", Floor: 10,
		Value:      func(r *Record) float64 { return optional.OrNaN(r.Rates.DeliveredMsgsPerSec) },
		Compared:   rateAtEnd(DeliveredMsgsPerSec, (*Case).Pipelines),
		Meaningful: rateAtEnd(DeliveredMsgsPerSec, movesBatches),
		Export: MetricExport{
			Column: "delivered_msgs_per_sec", Doc: "all subscribers together",
			BenchUnit: "msgs/s", Name: "delivered messages", Unit: "msg/s", Divisor: 1,
		},
	},
	{
		Metric: PublishedBytesPerSec, Kind: RateMetric, Label: "published", PlainName: "publish rate", Unit: "B/s", Floor: 1e3,
		Value:      func(r *Record) float64 { return optional.OrNaN(r.Rates.PublishedBytesPerSec) },
		Meaningful: rateAtEnd(PublishedBytesPerSec, (*Case).MeasuresThroughput),
		Export:     MetricExport{BenchUnit: "published-B/s", Name: "published bytes", Unit: "MB/s", Divisor: 1e6},
	},
	{
		Metric: PublishedMsgsPerSec, Kind: RateMetric, Label: "published", PlainName: "publish rate", Unit: "msg/s", Floor: 10,
		Value:      func(r *Record) float64 { return optional.OrNaN(r.Rates.PublishedMsgsPerSec) },
		Compared:   rateAtEnd(PublishedMsgsPerSec, (*Case).Pipelines),
		Meaningful: rateAtEnd(PublishedMsgsPerSec, (*Case).MeasuresThroughput),
		Export: MetricExport{
			Column: "published_msgs_per_sec", Doc: "all publishers together",
			BenchUnit: "published-msgs/s", Name: "published messages", Unit: "msg/s", Divisor: 1,
		},
	},
	{
		Metric: CapacityMsgsPerSec, Kind: RateMetric, Label: "capacity", PlainName: "capacity", Unit: "msg/s", Floor: 10,
		Value:      func(r *Record) float64 { return optional.OrNaN(r.Rates.CapacityMsgsPerSec) },
		Meaningful: resultOfKind(CapacityMsgsPerSec),
		Export:     MetricExport{BenchUnit: "capacity-msgs/s", Name: "capacity", Unit: "msg/s", Divisor: 1},
	},
	{
		Metric: CPUSecondsPerGB, Kind: CostMetric, Label: "CPU", PlainName: "CPU time per GB", Unit: "s/GB", Floor: 1,
		Value:      cpuSecondsPerGB,
		Meaningful: func(c *Case) bool { return hasPayload(c) && !c.RunKind().OnlyDrain }, NeedsServerCPU: true,
		Export: MetricExport{
			Column: "cpu_seconds_per_gb", Doc: "CPU of all processes per 10^9 delivered bytes",
			BenchUnit: "cpu-sec/GB", Name: "CPU", Unit: "CPU s/GB", Divisor: 1,
		},
	},
	latencyMetric(P50, 50, "p50", "median latency", func(d *Distribution) *int64 { return d.P50Ns }).asResult(),
	latencyMetric(P90, 90, "p90", "p90 latency", func(d *Distribution) *int64 { return d.P90Ns }),
	latencyMetric(P99, 99, "p99", "p99 latency", func(d *Distribution) *int64 { return d.P99Ns }).asResult(),
	latencyMetric(P999, 99.9, "p99.9", "p99.9 latency", func(d *Distribution) *int64 { return d.P999Ns }).asExtreme(),
	latencyMetric(MaxLatency, 100, "max", "max latency", func(d *Distribution) *int64 { return d.MaxNs }).asExtreme(),
	ackMetric,
	{
		Metric: ServerCPUPerMessage, Kind: CostMetric, Label: "server-CPU", PlainName: "server's CPU time per message", Unit: "ns", Floor: 100,
		Value:      serverCPUPerMessage,
		Meaningful: func(c *Case) bool { return hasServerProcess(c) && !c.RunKind().Outage }, NeedsServerCPU: true,
		Export: MetricExport{BenchUnit: "server-cpu-ns/msg", Name: "server CPU", Unit: "us/msg", Divisor: 1e3},
	},
	{
		Metric: PeakRSSBytes, Kind: MemoryMetric, Label: "RSS", PlainName: "peak RSS of the server", Unit: "B", Floor: memoryFloor,
		Value:      func(r *Record) float64 { return optional.OrNaN(r.Server().PeakBytes()) },
		Meaningful: hasServerProcess,
		Export:     MetricExport{BenchUnit: "peak-RSS-bytes", Name: "peak RSS", Unit: "MB", Divisor: 1e6},
	},
	{
		Metric: AllocBytesPerDelivery, Kind: MemoryMetric, Label: "allocated", PlainName: "allocation per delivery", Unit: "B", Floor: allocationFloor,
		Value:      allocBytesPerDelivery,
		Meaningful: func(c *Case) bool { return hasServerProcess(c) && c.System == workload.SystemFelix },
		Export:     MetricExport{BenchUnit: "alloc-B/delivery", Name: "allocated", Unit: "B/delivery", Divisor: 1},
	},
}, kindMetrics, []MetricInfo{
	{
		Metric: "switches_per_delivery", Kind: CostMetric, Label: "switches", PlainName: "context switches", Unit: "a delivery", Floor: 5,
		Value: PerDelivery("", (*Process).Switches), Meaningful: noCase, Rough: everyCase, OnlyShown: true,
		Export: MetricExport{BenchUnit: "switches/delivery", Name: "context switches", Unit: "per delivery", Divisor: 1},
	},
	{
		Metric: AllocsPerDelivery, Kind: CostMetric, Label: "allocs", PlainName: "number of allocations", Unit: "a delivery", Floor: 1,
		Value:      func(r *Record) float64 { return optional.OrNaN(r.Server().Allocs) / deliveries(r) },
		Meaningful: noCase, Rough: hasServerProcess, OnlyShown: true,
		Export: MetricExport{BenchUnit: "allocs/delivery", Name: "allocations", Unit: "per delivery", Divisor: 1},
	},
	{
		Metric: WireBytesPerDelivery, Kind: CostMetric, Label: "traffic", PlainName: "traffic per delivery", Unit: "B", Floor: 32,
		Value:      func(r *Record) float64 { return wireBytes(r) / deliveries(r) },
		Meaningful: noCase, Rough: everyCase, OnlyShown: true,
		Export: MetricExport{BenchUnit: "wire-B/delivery", Name: "traffic", Unit: "B/delivery", Divisor: 1},
	},
	{
		Metric: PeakDataBytes, Kind: MemoryMetric, Label: "data-RSS", PlainName: "peak RSS without files", Unit: "B",
		Exempt: "it is a part of the peak RSS, and too small a one for a steady ratio",
		Value: func(r *Record) float64 {
			return optional.OrNaN(r.Server().MaxRSSBytes) - optional.OrNaN(r.Server().FileRSSBytes)
		},
		Meaningful: noCase, OnlyShown: true,
		Export: MetricExport{BenchUnit: "peak-data-bytes", Name: "peak RSS without files", Unit: "MB", Divisor: 1e6},
	},
	ackTailMetric, churnTailMetric, startMetric, stallsMetric, burstMetric,
}, clientMetrics, growthMetrics)

// ProbeMetrics returns the rows by which a case is compared with a probe, the most important first. Record.Probe holds them under
// their labels. Those without a Metric mean something only beside a probe, so that no table or gate knows them.
func ProbeMetrics(c *workload.Case, probe workload.Probe) []MetricInfo {
	payload := *DeliveredBytesPerSec.Info()
	wire := MetricInfo{
		Kind: RateMetric, Label: "wire", Unit: payload.Unit, Export: payload.Export,
		Value: func(r *Record) float64 { return optional.OrNaN(r.Rates.WireBytesPerSec) },
	}
	if probe.Hops() == 1 { // a message crosses the wire once, but twice through a broker, so only the bytes on it are comparable
		return append([]MetricInfo{wire}, costsPerByte(wireBytes, " of wire")...)
	}
	if payload.Label = "payload"; c.Payload == 0 {
		payload.Value = func(*Record) float64 { return math.NaN() }
	}
	work := append([]MetricInfo{payload, wire}, costsPerByte((*Record).DeliveredBytes, "")...)
	latencies := []MetricInfo{*P50.Info(), *P99.Info()}
	if c.MeasuresThroughput() {
		return slices.Concat(work, latencies)
	}
	return slices.Concat(latencies, work)
}

// costsPerByte defines the CPU time and the events of the scheduler for each of the given bytes, which ofWhat names in a unit.
func costsPerByte(bytes func(*Record) float64, ofWhat string) []MetricInfo {
	cost := func(label, unit string, shown MetricExport, total func(*Record) float64) MetricInfo {
		value := func(r *Record) float64 { return total(r) / bytes(r) }
		return MetricInfo{Kind: CostMetric, Label: label, Unit: unit, Value: value, Export: shown}
	}
	perGB, perMB := MetricExport{Unit: "s/GB" + ofWhat, Divisor: 1}, MetricExport{Unit: "per MB" + ofWhat, Divisor: 1e-6}
	return []MetricInfo{
		cost("CPU user", "ns/B", perGB, (*Record).UserNs),
		cost("CPU system", "ns/B", perGB, (*Record).SystemNs),
		cost("switches", "1/B", perMB, func(r *Record) float64 { return optional.OrNaN(r.SumOfProcesses((*Process).Switches)) }),
		cost("wake-ups", "1/B", perMB, wakeups),
	}
}

func deliveries(r *Record) float64 { return optional.OrNaN(optional.NonZero(r.Completed())) }

func wireBytes(r *Record) float64 {
	return optional.OrNaN(optional.NonZero(optional.OrZero(r.Rates.WireBytesSent)))
}

func wakeups(r *Record) (n float64) {
	if len(r.Wakeups) == 0 {
		return math.NaN()
	}
	for _, w := range r.Wakeups {
		if w.wakesGoroutine() {
			n += float64(w.Count)
		}
	}
	return n
}

// latencyMetric defines a metric that is a field of Record.Latency.EndToEnd.
func latencyMetric(m Metric, percentile float64, label, plainName string, field func(*Distribution) *int64) MetricInfo {
	value := func(r *Record) float64 {
		if r.Latency.EndToEnd == nil {
			return math.NaN()
		}
		return optional.OrNaN(field(r.Latency.EndToEnd))
	}
	return MetricInfo{
		Metric: m, Kind: LatencyMetric, Label: label, PlainName: plainName, Unit: "ns",
		Value: value, Meaningful: timesSingleMessages, Percentile: percentile, Floor: floorOfPercentile(percentile),
		Export: MetricExport{
			BenchUnit: label + "-latency-ns", QueueingBenchUnit: label + "-queueing-ns",
			Name: label, Unit: "us", Divisor: 1e3,
		},
	}
}

// asResult gives a latency the exported columns of a result.
func (i MetricInfo) asResult() MetricInfo {
	i.Export.Column = "end_to_end_" + string(i.Metric)
	i.Export.Doc = i.Label + " end to end of each trial"
	return i
}

// asExtreme marks a latency that is only shown, because it depends more on the machine than on the code.
func (i MetricInfo) asExtreme() MetricInfo {
	i.OnlyShown = true
	return i
}

// rateAtEnd narrows a condition to the cases that have m among their RateMetrics.
func rateAtEnd(m Metric, is func(*Case) bool) func(*Case) bool {
	return func(c *Case) bool {
		messages, bytes := c.RateMetrics()
		return (m == messages || m == bytes) && is(c)
	}
}

// RateMetrics returns the metrics that tell how fast messages reach their end: their subscribers, or else their acks.
func (c *Case) RateMetrics() (messages, bytes Metric) {
	end := c.RunKind().End
	return end.messages, end.bytes
}

// TimesClosedLoop reports whether the case times single messages that are sent as fast as their acks allow.
func (c *Case) TimesClosedLoop() bool {
	return c.Load == workload.LoadClosed && workload.Has(&c.Case, workload.LatencyResult)
}

// Pipelines reports whether such a loop has several messages in flight. Its rate is then a result beside its latency, because
// the two can rise together.
func (c *Case) Pipelines() bool {
	return c.TimesClosedLoop() && (c.Inflight > 1 || c.AllPublishers() > 1)
}

// hasPayload reports whether there are bytes to divide by. Without payload, messages carry only the benchmark's time stamp,
// so per-byte figures would mislead.
func hasPayload(c *Case) bool { return c.Payload > 0 }

// movesBatches leaves out batch size 1, at which the rate only mirrors the latency, with more noise. That does not hold
// for a saturating load, which has many messages in flight.
func movesBatches(c *Case) bool {
	return c.MeasuresThroughput() && (c.Batch > 1 || c.Load == workload.LoadSaturate)
}

// timesSingleMessages leaves out overload, under which latencies mostly measure queueing, and larger batches, with which
// they describe only the last message of each batch. With a fault they depend on the length of the run.
func timesSingleMessages(c *Case) bool {
	k := c.RunKind()
	return !c.MeasuresThroughput() && c.LatencyKind() == workload.KindLatency && c.Batch == 1 && !k.Outage && !k.End.Untimed
}

// hasServerProcess reports whether a broker runs in a process of its own, whose memory is not that of the clients.
func hasServerProcess(c *Case) bool {
	return c.Probe == workload.ProbeNone && c.Topology != workload.TopologyInprocess
}

func allocBytesPerDelivery(r *Record) float64 {
	if r.Completed() == 0 {
		return math.NaN()
	}
	// A broker that allocates nothing counts as one byte a trial, so that it has a ratio to one that does.
	return max(1, optional.OrNaN(r.Server().AllocBytes)) / float64(r.Completed())
}

func serverCPUPerMessage(r *Record) float64 {
	if r.Case.RunKind().OnlyDrain {
		return serverCPUPerMessageRead(r)
	}
	return optional.OrNaN(r.Server().CPUNs()) / optional.OrNaN(optional.NonZero(r.Counts.Published))
}

func cpuSecondsPerGB(r *Record) float64 {
	if r.Case.RunKind().OnlyDrain { // the CPU time of the clients includes the fill
		return math.NaN()
	}
	cpuNs := optional.OrNaN(r.SumOfProcesses((*Process).CPUNs))
	return cpuNs / r.DeliveredBytes() // ns per byte equal seconds per 10^9 bytes
}

// Metrics returns all metrics.
func Metrics() []Metric {
	all := make([]Metric, len(MetricInfos))
	for i := range MetricInfos {
		all[i] = MetricInfos[i].Metric
	}
	return all
}

// Info returns the definition of m. A metric that this build does not know, as in a file of a later version, is of the
// kind UnknownMetric: it goes by its own name, has no value, and is meaningful in no case.
func (m Metric) Info() *MetricInfo {
	for i := range MetricInfos {
		if MetricInfos[i].Metric == m {
			return &MetricInfos[i]
		}
	}
	if m.Plain() != m {
		return sustainedInfo(m)
	}
	if info := percentileInfo(string(m)); info != nil && info.Metric == m {
		return info
	}
	return &MetricInfo{
		Metric: m, Label: string(m), PlainName: string(m),
		Value:      func(*Record) float64 { return math.NaN() },
		Meaningful: noCase,
	}
}

// Value returns the metric of one trial, or NaN if the record lacks it.
func (m Metric) Value(r *Record) float64 { return m.Info().Value(r) }

// Unobtainable reports whether the trial lacks the metric through no fault of its own: the metric needs the CPU time or the
// memory of a server that cannot be watched, or that an older build did not record, or acks that were not timed.
func (m Metric) Unobtainable(r *Record) bool {
	info := m.Info()
	return info.NeedsServerCPU && r.LacksServerCPU() || info.Kind == MemoryMetric && math.IsNaN(info.Value(r)) ||
		m == ServerCPUPerMessage && r.BacklogRead().Deliveries > 0 && r.BacklogRead().ServerCPUNs == nil ||
		m == AckP50 && r.Latency.AckRTT == nil
}

// Label returns the metric's human-readable name. The two delivered rates share a label, because their units tell them
// apart.
func (m Metric) Label() string { return m.Info().Label }

// Unit returns a unit such as "B/s" or "ns", or "" for an unknown metric.
func (m Metric) Unit() string { return m.Info().Unit }

// HigherIsBetter reports whether a larger value is an improvement, as for a rate.
func (m Metric) HigherIsBetter() bool { return m.Info().Kind == RateMetric }

// Better returns "higher" or "lower".
func (m Metric) Better() string {
	if m.HigherIsBetter() {
		return "higher"
	}
	return "lower"
}

// Speed converts a value of the metric to a scale on which higher is better. Rates are unchanged. Latencies and costs become
// their reciprocal, or NaN if they are 0.
func (m Metric) Speed(value float64) float64 {
	switch {
	case m.HigherIsBetter():
		return value
	case value > 0:
		return 1 / value
	}
	return math.NaN()
}

// Values holds the metrics that a trial has. It is a compact stand-in for a Record, for programs that
// keep many trials in memory.
type Values struct {
	rows   []uint16 // in MetricInfos
	values []float64
}

// Values returns every metric of the trial.
func (r *Record) Values() Values {
	rows, values := make([]uint16, 0, len(MetricInfos)), make([]float64, 0, len(MetricInfos))
	for i := range MetricInfos {
		if value := MetricInfos[i].Value(r); !math.IsNaN(value) {
			rows, values = append(rows, uint16(i)), append(values, value)
		}
	}
	return Values{slices.Clone(rows), slices.Clone(values)} // without the spare capacity
}

// Of returns the value of m, or NaN if the record lacked the metric.
func (v Values) Of(m Metric) float64 {
	for i, row := range v.rows {
		if MetricInfos[row].Metric == m {
			return v.values[i]
		}
	}
	return math.NaN()
}

// ComparedMetrics returns the metrics by which trials of the case are compared, primary metric first.
func (c *Case) ComparedMetrics() []Metric {
	compared := c.RunKind().Metrics
	for i := range MetricInfos {
		if info := &MetricInfos[i]; info.Compared != nil && info.Compared(c) {
			compared = append(compared, info.Metric)
		}
	}
	return compared
}

// Label is like m.Label, but returns for example "queueing p50" if the publishers of this case keep the queues full. Such a
// latency is mostly time spent waiting in queues. Without subscribers, it says where a message ends.
func (c *Case) Label(m Metric) string {
	end := c.RunKind().End
	switch latency := m.Info().Kind == LatencyMetric && !m.isOfCrowd() && m != FirstMessage && m != RecoveryTime && m != WorstRecovery && m != StartTime && m != BurstTime; {
	case latency && c.LatencyKind() == workload.KindQueueingDelay:
		return "queueing " + m.Label()
	case latency && m != PublishStop:
		return end.Prefix + m.Label()
	case m == end.bytes || m == end.messages:
		return c.Outcome()
	}
	return m.Label()
}

// UnitForPeople is Unit, but an amount of bytes for each delivery or connection says so.
func (m Metric) UnitForPeople() string {
	if info := m.Info(); info.Unit == "B" && strings.HasPrefix(info.Export.Unit, "B/") {
		return info.Export.Unit
	}
	return m.Unit()
}
