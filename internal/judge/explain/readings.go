package explain

import (
	"cmp"
	"strings"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// quantity describes a measurement that can help to explain a change in a benchmark result, such as
// CPU time or packet loss. It is comparable, and identifies the same measurement in different runs.
//
// To add a quantity, extend one of the read methods of trialReader.
type quantity struct {
	name  string // display name, such as "CPU time"
	topic string // groups related quantities in summaries; defaults to name
	at    string // the process, connection or place that it describes
	unit  string
	kind  Kind
	// slower says which way the quantity moves when it slows the system down.
	slower slowdown
	// minDelta is the smallest absolute difference that matters, in unit. If it is 0, only the
	// relative difference counts.
	minDelta float64
}

// slowdown is the direction in which a quantity slows the system down.
type slowdown int

const (
	onlySymptom slowdown = iota // it causes no slowdown, and can move either way
	ifHigher
	ifLower
)

// topicOrName returns the topic of the quantity, or its name if it has no topic.
func (q *quantity) topicOrName() string { return cmp.Or(q.topic, q.name) }

// named returns a quantity with the topic, kind and direction of q.
func (q *quantity) named(name string, minDelta float64) quantity {
	return quantity{name: name, topic: q.topic, kind: q.kind, slower: q.slower, minDelta: minDelta}
}

// Kind classifies a quantity by its role in a slowdown. The kinds are ordered from cause to effect:
// a change of an earlier kind can cause a change of a later kind, but not the other way round. For
// example, small writes (Writing) lead to emptier packets (Packing) and so to more CPU time (Work).
type Kind int

const (
	Machine  Kind = iota // other activity on the machine
	Writing              // how much client and broker write at once
	Loss                 // messages and packets that were lost
	Packing              // how much one packet or send call carries
	Work                 // CPU time and memory allocation
	Waiting              // time spent waiting
	Standing             // how full queues and buffers are
)

// Names of the quantities that the analysis treats specially.
const (
	cpuTime     = "CPU time"
	allocations = "allocations"
	busyCPUs    = "busy CPUs"
	fullTime    = "waiting because it is full" // time that producers are blocked by a queue
	writeTime   = "time in writes"             // time that a sender is blocked by its connection
	congestions = "congestion events"

	mtu              = "MTU"
	congestionWindow = "congestion window"

	lockTopic      = "locks"
	runQueueTopic  = "waits for a CPU"
	roundTripTopic = "round trips and windows"
)

// Values of quantity.at that are not taken from a record.
const (
	wholeMachine  = "machine"
	toBroker      = "publishers to broker"
	toSubscribers = "broker to subscribers"
)

// reading is the value of a quantity in one trial.
type reading struct {
	quantity
	value float64
}

// readings extracts all known quantities from the record of a trial, place by place. Costs are
// divided by the work done or by the time taken, so that trials of different length are comparable.
func readings(r *runrecord.Record) []reading {
	work, workUnit := workOf(r)
	t := trialReader{seconds: measuredSeconds(r), work: work, workUnit: workUnit}

	t.at = wholeMachine
	t.readMachine(r)
	for i := range r.Processes {
		p := &r.Processes[i]
		if p.Name == runrecord.LinkProcess {
			continue // it only emulates the network
		}
		t.at = p.Name
		t.readProcess(p)
	}
	for _, d := range directions(r) {
		t.at = d.name
		t.readDirection(&d)
	}
	for i := range r.Checkpoints {
		t.at = r.Checkpoints[i].Name
		t.readQueue(&r.Checkpoints[i])
	}
	if perFrame := r.Rates.MessagesPerFrame; perFrame > 0 {
		t.at = "publish writer"
		t.add(amount{value: perFrame}, quantity{name: "messages a frame", topic: wakeupTopic, kind: Writing, slower: ifLower})
	}
	for i := range r.Wakeups {
		t.at = strings.ReplaceAll(r.Wakeups[i].Place, "_", " ")
		t.readWakeups(&r.Wakeups[i])
	}
	return t.readings
}

// workOf returns the amount of work that a trial's costs are divided by, and its unit: MB delivered
// in a throughput benchmark, and otherwise messages delivered.
func workOf(r *runrecord.Record) (work float64, unit string) {
	if mb := r.DeliveredBytes() / 1e6; r.Case.MeasuresThroughput() && mb > 0 {
		return mb, "MB"
	}
	return float64(r.Completed()), "delivery"
}

// measuredSeconds returns the time that a trial's costs cover. If the record does not say, it
// returns the time over which the rates were measured.
func measuredSeconds(r *runrecord.Record) float64 {
	if r.CostNs != nil && *r.CostNs > 0 {
		return float64(*r.CostNs) / 1e9
	}
	return float64(r.Rates.WindowNs) / 1e9
}

// trialReader collects the readings of one trial.
//
// Its read methods need not check for missing values or for division by zero. Both result in NaN or
// infinity, which add ignores.
type trialReader struct {
	seconds  float64 // duration of the measurement
	work     float64 // amount of work done, in workUnit
	workUnit string  // "delivery" or "MB"
	at       string  // the process, connection or place currently being read
	readings []reading
}

// add appends a reading of q at the current place, unless the amount is NaN or infinite.
func (t *trialReader) add(a amount, q quantity) {
	if !optional.Finite(a.value) {
		return
	}
	q.at = t.at
	q.unit = a.unit
	t.readings = append(t.readings, reading{quantity: q, value: a.value})
}

// amount is a value with its unit. The functions below convert raw measurements to amounts.
type amount struct {
	value float64
	unit  string
}

func inPercent(fraction float64) amount { return amount{100 * fraction, "%"} }
func inMicroseconds(ns float64) amount  { return amount{ns / 1e3, "us"} }
func inBytes(n float64) amount          { return amount{n, "B"} }
func inKilobytes(n float64) amount      { return amount{n / 1e3, "kB"} }
func inMegabytes(n float64) amount      { return amount{n / 1e6, "MB"} }

func (t *trialReader) countPerWork(n float64) amount {
	return amount{n / t.work, "a " + t.workUnit}
}

func (t *trialReader) bytesPerWork(n float64) amount {
	return amount{n / t.work, "B a " + t.workUnit}
}

func (t *trialReader) timePerWork(ns float64) amount {
	return amount{ns / 1e3 / t.work, "us a " + t.workUnit}
}

func (t *trialReader) countPerSecond(n float64) amount {
	return amount{n / t.seconds, "/s"}
}

func (t *trialReader) timePerSecond(ns float64) amount {
	return amount{ns / 1e6 / t.seconds, "ms/s"}
}

func (t *trialReader) percentOfTime(ns float64) amount {
	return amount{100 * ns / 1e9 / t.seconds, "% of the time"}
}
