package explain

import (
	"cmp"
	"math"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// quantity describes a measurement that can help to explain a change in a benchmark result, such as CPU time or packet
// loss. To add a quantity, add a call to one of the read methods of trialReader.
type quantity struct {
	name  string // display name, such as "CPU time"
	topic string // groups related quantities in summaries; defaults to name
	at    string // the process, connection or place that it describes
	unit  string
	kind  Kind
	// slower is ifHigher or ifLower: the direction in which the quantity slows the system down. It is 0 for a mere
	// symptom, which can move either way.
	slower   int
	minDelta float64 // smallest absolute difference that matters, in unit; if 0, only the relative difference counts
}

// Values of quantity.slower.
const (
	ifHigher = 1
	ifLower  = -1
)

// topicOrName returns the topic of the quantity, or its name if it has no topic.
func (q *quantity) topicOrName() string { return cmp.Or(q.topic, q.name) }

// Kind classifies a quantity by its role in a slowdown. The kinds are ordered from cause to effect: a change of an earlier
// kind can cause a change of a later kind, but not the other way round.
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

// Names of quantities and places that other files look up.
const (
	cpuTime       = "CPU time"
	allocations   = "allocations"
	busyCPUs      = "busy processors"
	fullTime      = "waiting because it is full"
	writeTime     = "time in writes"
	congestions   = "congestion events"
	toBroker      = "publishers to broker"
	toSubscribers = "broker to subscribers"
)

// reading is the value of a quantity in one trial (benchmark run).
type reading struct {
	quantity
	value float64
}

// readings extracts all known quantities from the record of a trial.
func readings(r *runrecord.Record) []reading {
	work, unit := workOf(r)
	t := trialReader{seconds: optional.OrNaN(r.CostNs) / 1e9, work: work, perWork: "a " + unit}
	if !(t.seconds > 0) { // NaN if CostNs is unknown
		t.seconds = float64(r.Rates.WindowNs) / 1e9
	}
	t.at = "machine"
	t.readMachine(r)
	for i := range r.Processes {
		if p := &r.Processes[i]; p.Name != runrecord.LinkProcess { // the link process only emulates the network
			t.at = p.Name
			t.readProcess(p)
		}
	}
	for _, d := range directions(r) {
		t.at = d.name
		t.readDirection(&d)
	}
	for i := range r.Checkpoints {
		t.at = r.Checkpoints[i].Name
		t.readQueue(&r.Checkpoints[i])
	}
	for i := range r.Wakeups {
		t.at = strings.ReplaceAll(r.Wakeups[i].Place, "_", " ")
		t.readWakeups(&r.Wakeups[i])
	}
	return t.readings
}

// workOf returns the amount of work that a trial's costs are divided by, and its unit: MB delivered in a throughput
// benchmark, and otherwise messages delivered.
func workOf(r *runrecord.Record) (work float64, unit string) {
	if mb := r.DeliveredBytes() / 1e6; r.Case.MeasuresThroughput() && mb > 0 {
		return mb, "MB"
	}
	return float64(r.Counts.Delivered), "delivery"
}

// trialReader collects the readings of one trial.
type trialReader struct {
	seconds  float64 // duration of the measurement
	work     float64 // amount of work; see workOf
	perWork  string  // unit suffix for values divided by work: "a delivery" or "a MB"
	at       string  // the process, connection or place currently being read
	readings []reading
}

// add appends a reading for the current place, unless v is NaN or infinite.
func (t *trialReader) add(v float64, q quantity) {
	if optional.Finite(v) {
		q.at = t.at
		t.readings = append(t.readings, reading{q, v})
	}
}

func (t *trialReader) readMachine(r *runrecord.Record) {
	const topic = "the rest of the machine"
	if n := r.Host.Noise; n != nil {
		t.add(100*optional.OrNaN(n.OthersCPU), quantity{name: "processor time that other programs used",
			topic: topic, unit: "%", kind: Machine, slower: ifHigher, minDelta: 5})
		t.add(100*optional.OrNaN(n.Steal), quantity{name: "processor time that other virtual machines took",
			topic: topic, unit: "%", kind: Machine, slower: ifHigher, minDelta: 2})
	}
	t.add((r.UserNs()+r.SystemNs())/1e9/t.seconds, quantity{name: busyCPUs,
		kind: Waiting, slower: ifLower})
	t.add(optional.OrNaN(r.Host.WakeNs)/1e3, quantity{name: "time to wake a thread",
		topic: topic, unit: "us", kind: Machine, slower: ifHigher, minDelta: 10})
}

func (t *trialReader) readProcess(p *runrecord.Process) {
	t.add((optional.OrNaN(p.UserNs)+optional.OrNaN(p.SystemNs))/1e3/t.work, quantity{name: cpuTime,
		unit: "us " + t.perWork, kind: Work, slower: ifHigher})
	t.add(optional.OrNaN(p.SystemNs)/1e3/t.work, quantity{name: "CPU time in the kernel",
		topic: "CPU time", unit: "us " + t.perWork, kind: Work, slower: ifHigher})
	t.add(optional.OrNaN(p.Allocs)/t.work, quantity{name: allocations,
		unit: t.perWork, kind: Work, slower: ifHigher})
	t.add(optional.OrNaN(p.AllocBytes)/t.work, quantity{name: "allocated memory",
		topic: allocations, unit: "B " + t.perWork, kind: Work, slower: ifHigher})
	t.add(optional.OrNaN(p.GCPauseNs)/1e6/t.seconds, quantity{name: "pauses for garbage collection",
		topic: "garbage collection", unit: "ms/s", kind: Work, slower: ifHigher, minDelta: 1})
	t.add(optional.OrNaN(p.VoluntarySwitches)/t.work, quantity{name: "context switches because it waited",
		topic: "context switches", unit: t.perWork, kind: Waiting, slower: ifHigher})
	t.add(optional.OrNaN(p.InvoluntarySwitches)/t.work, quantity{name: "context switches because another program ran",
		topic: "context switches", unit: t.perWork, kind: Waiting, slower: ifHigher, minDelta: 0.05})
	t.add(optional.OrNaN(p.SchedLatencyP99Ns)/1e3, quantity{name: "p99 of the wait of a goroutine for a processor",
		topic: "waits for a processor", unit: "us", kind: Waiting, slower: ifHigher, minDelta: 20})
	t.add(optional.OrNaN(p.MutexWaitNs)/1e6/t.seconds, quantity{name: "waiting for locks",
		topic: "locks", unit: "ms/s", kind: Waiting, slower: ifHigher, minDelta: 10})
	t.add(optional.OrNaN(p.MaxRSSBytes)/1e6, quantity{name: "peak memory",
		topic: "memory", unit: "MB", kind: Standing, minDelta: 5})
}

func (t *trialReader) readDirection(d *direction) {
	t.add(1000*d.lostInKernel/d.packets, quantity{name: "packets lost in the receiving kernel",
		topic: "losses", unit: "per 1000", kind: Loss, slower: ifHigher, minDelta: 0.5})
	t.add(1000*d.lostInOwnQueue/d.packets, quantity{name: "packets lost in the receiver's own queue",
		topic: "losses", unit: "per 1000", kind: Loss, slower: ifHigher, minDelta: 0.5})
	t.add(1000*d.lostOnPath/d.packets, quantity{name: "packets lost on the path",
		topic: "losses", unit: "per 1000", kind: Loss, slower: ifHigher, minDelta: 0.5})
	t.add(d.congestions/t.seconds, quantity{name: congestions,
		topic: "losses", unit: "/s", kind: Loss, slower: ifHigher, minDelta: 2})
	t.add(d.mtu, quantity{name: "MTU",
		topic: "packets", unit: "B", kind: Packing, slower: ifLower})
	t.add(d.bytes/d.datagrams, quantity{name: "bytes a datagram",
		topic: "packets", unit: "B", kind: Packing, slower: ifLower})
	t.add(d.datagrams/d.sendCalls, quantity{name: "datagrams a send call",
		topic: "packets", kind: Packing, slower: ifLower})
	t.add(d.bytes/t.work, quantity{name: "bytes on the wire",
		topic: "packets", unit: "B " + t.perWork, kind: Packing, slower: ifHigher})
	t.add(d.sendCallsNs/1e3/t.work, quantity{name: "time in send calls",
		topic: "packets", unit: "us " + t.perWork, kind: Work, slower: ifHigher})
	const roundTrips = "round trips and windows"
	t.add(100*d.writeNs/1e9/t.seconds, quantity{name: writeTime,
		topic: roundTrips, unit: "% of the time", kind: Waiting, minDelta: 3})
	t.add(d.cwnd/1e3, quantity{name: "congestion window",
		topic: roundTrips, unit: "kB", kind: Standing, minDelta: 20})
	t.add(d.rttNs/1e3, quantity{name: "round trip",
		topic: roundTrips, unit: "us", kind: Standing, minDelta: 20})
	t.add(d.queued/1e3, quantity{name: "queued on the way",
		topic: roundTrips, unit: "kB", kind: Standing, minDelta: 20})
}

func (t *trialReader) readQueue(c *runrecord.Checkpoint) {
	t.add(optional.OrNaN(c.Dropped)/t.work, quantity{name: "messages dropped",
		topic: "losses", unit: t.perWork, kind: Loss, slower: ifHigher, minDelta: 0.001})
	t.add(optional.OrNaN(c.Rejected)/t.work, quantity{name: "messages refused",
		topic: "losses", unit: t.perWork, kind: Loss, slower: ifHigher, minDelta: 0.001})
	t.add(100*optional.OrNaN(c.BlockedNs)/1e9/t.seconds, quantity{name: fullTime,
		topic: "queues", unit: "% of the time", kind: Waiting, slower: ifHigher, minDelta: 3})
	// A queue can be bounded in items, in bytes, or both. Report the level that came closer to its bound.
	level := optional.OrNaN(c.HighWater) / optional.OrNaN(c.BoundItems)
	byteLevel := optional.OrNaN(c.HighWaterBytes) / optional.OrNaN(c.BoundBytes)
	if math.IsNaN(level) || byteLevel > level {
		level = byteLevel
	}
	t.add(100*level, quantity{name: "highest level",
		topic: "queues", unit: "% of its size", kind: Standing, minDelta: 10})
}

// readWakeups adds how much data a reader or writer goroutine handles each time it wakes up.
func (t *trialReader) readWakeups(w *runrecord.Wakeup) {
	const topic = "sizes of reads and writes"
	// A reader takes whatever has arrived, so its read size depends on timing and has the kind Waiting. A writer's own code
	// decides the size of its writes, which therefore has the kind Writing.
	if strings.Contains(w.Place, "read") {
		t.add(optional.OrNaN(w.BytesPerWakeup), quantity{name: "bytes at once",
			topic: topic, unit: "B", kind: Waiting, slower: ifLower})
		return
	}
	// Cap the size, because larger writes save nothing. A writer that always has work never sleeps, and would appear to
	// write the whole trial's data at once.
	const largeWrite = 64 << 10
	t.add(min(optional.OrNaN(w.BytesPerWakeup), largeWrite), quantity{name: "bytes at once",
		topic: topic, unit: "B", kind: Writing, slower: ifLower})
	if w.ItemsHist != nil {
		t.add(100*float64(w.ItemsHist.Of(1))/float64(w.Count), quantity{name: "wake-ups for a single item",
			topic: topic, unit: "%", kind: Writing, slower: ifHigher, minDelta: 10})
	}
}
