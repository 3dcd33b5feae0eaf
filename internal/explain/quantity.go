package explain

import (
	"cmp"
	"math"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// quantity is something that a record tells about a trial, beside its result. To add one, add it to a method of trialReader.
type quantity struct {
	name  string // for people, as "CPU time"
	topic string // what it belongs to in a list of things that did not change; "" means the name
	at    string // the process, connection or place that it describes
	unit  string
	kind  Kind
	// costs is 1 if a system becomes slower when the quantity grows, and -1 if when it shrinks. 0 means that it is only a
	// sign: it can follow from a change in either direction.
	costs int
	least float64 // the smallest difference that matters, in the unit; 0: only the relative difference decides
}

// about returns the topic of the quantity.
func (q *quantity) about() string { return cmp.Or(q.topic, q.name) }

// Kind tells which part a quantity plays when a system becomes slower. The kinds are in the order of cause and effect: what
// a later kind shows can follow from an earlier one, but not the other way round.
type Kind int

const (
	Machine  Kind = iota // what else the machine did
	Writing              // how much client and broker write at once
	Loss                 // messages and packets that were lost
	Packing              // how much one packet or send call carries
	Work                 // what the processors did
	Waiting              // who waited, and for how long
	Standing             // how much stood in queues and buffers
)

// These names of quantities and places are also looked up elsewhere.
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

// reading is the value of a quantity in one trial.
type reading struct {
	quantity
	value float64
}

// readings returns all that the record tells, beside its results. Unknown values are left out.
func readings(r *runrecord.Record) []reading {
	work, unit := workOf(r)
	t := trialReader{seconds: optional.OrNaN(r.CostNs) / 1e9, work: work, each: "a " + unit}
	if !(t.seconds > 0) { // also if CostNs is unknown, because then it is NaN
		t.seconds = float64(r.Rates.WindowNs) / 1e9
	}
	t.at = "machine"
	t.readMachine(r)
	for i := range r.Processes {
		if p := &r.Processes[i]; p.Name != runrecord.LinkProcess { // that one only plays the network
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

// workOf returns what a trial did, to relate costs to: deliveries, or MB in a throughput case. unit is the word for one.
func workOf(r *runrecord.Record) (work float64, unit string) {
	if mb := r.DeliveredBytes() / 1e6; r.Case.MeasuresThroughput() && mb > 0 {
		return mb, "MB"
	}
	return float64(r.Counts.Delivered), "delivery"
}

// trialReader collects the readings of one trial.
type trialReader struct {
	seconds  float64 // duration of the measurement
	work     float64 // what the trial did, as workOf tells
	each     string  // "a delivery" or "a MB", for the units of what is divided by work
	at       string  // what the next readings describe
	readings []reading
}

// add adds a reading, unless the value is unknown.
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
			topic: topic, unit: "%", kind: Machine, costs: 1, least: 5})
		t.add(100*optional.OrNaN(n.Steal), quantity{name: "processor time that other virtual machines took",
			topic: topic, unit: "%", kind: Machine, costs: 1, least: 2})
	}
	t.add((r.UserNs()+r.SystemNs())/1e9/t.seconds, quantity{name: busyCPUs,
		kind: Waiting, costs: -1})
	t.add(optional.OrNaN(r.Host.WakeNs)/1e3, quantity{name: "time to wake a thread",
		topic: topic, unit: "us", kind: Machine, costs: 1, least: 10})
}

func (t *trialReader) readProcess(p *runrecord.Process) {
	t.add((optional.OrNaN(p.UserNs)+optional.OrNaN(p.SystemNs))/1e3/t.work, quantity{name: cpuTime,
		unit: "us " + t.each, kind: Work, costs: 1})
	t.add(optional.OrNaN(p.SystemNs)/1e3/t.work, quantity{name: "CPU time in the kernel",
		topic: "CPU time", unit: "us " + t.each, kind: Work, costs: 1})
	t.add(optional.OrNaN(p.Allocs)/t.work, quantity{name: allocations,
		unit: t.each, kind: Work, costs: 1})
	t.add(optional.OrNaN(p.AllocBytes)/t.work, quantity{name: "allocated memory",
		topic: allocations, unit: "B " + t.each, kind: Work, costs: 1})
	t.add(optional.OrNaN(p.GCPauseNs)/1e6/t.seconds, quantity{name: "pauses for garbage collection",
		topic: "garbage collection", unit: "ms/s", kind: Work, costs: 1, least: 1})
	t.add(optional.OrNaN(p.VoluntarySwitches)/t.work, quantity{name: "context switches because it waited",
		topic: "context switches", unit: t.each, kind: Waiting, costs: 1})
	t.add(optional.OrNaN(p.InvoluntarySwitches)/t.work, quantity{name: "context switches because another program ran",
		topic: "context switches", unit: t.each, kind: Waiting, costs: 1, least: 0.05})
	t.add(optional.OrNaN(p.SchedLatencyP99Ns)/1e3, quantity{name: "p99 of the wait of a goroutine for a processor",
		topic: "waits for a processor", unit: "us", kind: Waiting, costs: 1, least: 20})
	t.add(optional.OrNaN(p.MutexWaitNs)/1e6/t.seconds, quantity{name: "waiting for locks",
		topic: "locks", unit: "ms/s", kind: Waiting, costs: 1, least: 10})
	t.add(optional.OrNaN(p.MaxRSSBytes)/1e6, quantity{name: "peak memory",
		topic: "memory", unit: "MB", kind: Standing, least: 5})
}

func (t *trialReader) readDirection(d *direction) {
	t.add(1000*d.lostInKernel/d.packets, quantity{name: "packets lost in the receiving kernel",
		topic: "losses", unit: "per 1000", kind: Loss, costs: 1, least: 0.5})
	t.add(1000*d.lostInOwnQueue/d.packets, quantity{name: "packets lost in the receiver's own queue",
		topic: "losses", unit: "per 1000", kind: Loss, costs: 1, least: 0.5})
	t.add(1000*d.lostOnPath/d.packets, quantity{name: "packets lost on the path",
		topic: "losses", unit: "per 1000", kind: Loss, costs: 1, least: 0.5})
	t.add(d.congestions/t.seconds, quantity{name: congestions,
		topic: "losses", unit: "/s", kind: Loss, costs: 1, least: 2})
	t.add(d.mtu, quantity{name: "MTU",
		topic: "packets", unit: "B", kind: Packing, costs: -1})
	t.add(d.bytes/d.datagrams, quantity{name: "bytes a datagram",
		topic: "packets", unit: "B", kind: Packing, costs: -1})
	t.add(d.datagrams/d.sendCalls, quantity{name: "datagrams a send call",
		topic: "packets", kind: Packing, costs: -1})
	t.add(d.bytes/t.work, quantity{name: "bytes on the wire",
		topic: "packets", unit: "B " + t.each, kind: Packing, costs: 1})
	t.add(d.sendCallsNs/1e3/t.work, quantity{name: "time in send calls",
		topic: "packets", unit: "us " + t.each, kind: Work, costs: 1})
	const roundTrips = "round trips and windows"
	t.add(100*d.writeNs/1e9/t.seconds, quantity{name: writeTime,
		topic: roundTrips, unit: "% of the time", kind: Waiting, least: 3})
	t.add(d.cwnd/1e3, quantity{name: "congestion window",
		topic: roundTrips, unit: "kB", kind: Standing, least: 20})
	t.add(d.rttNs/1e3, quantity{name: "round trip",
		topic: roundTrips, unit: "us", kind: Standing, least: 20})
	t.add(d.queued/1e3, quantity{name: "queued on the way",
		topic: roundTrips, unit: "kB", kind: Standing, least: 20})
}

func (t *trialReader) readQueue(c *runrecord.Checkpoint) {
	t.add(optional.OrNaN(c.Dropped)/t.work, quantity{name: "messages dropped",
		topic: "losses", unit: t.each, kind: Loss, costs: 1, least: 0.001})
	t.add(optional.OrNaN(c.Rejected)/t.work, quantity{name: "messages refused",
		topic: "losses", unit: t.each, kind: Loss, costs: 1, least: 0.001})
	t.add(100*optional.OrNaN(c.BlockedNs)/1e9/t.seconds, quantity{name: fullTime,
		topic: "queues", unit: "% of the time", kind: Waiting, costs: 1, least: 3})
	// A queue can have a limit of items, one of bytes, or both. The fuller one counts.
	level, ofBytes := optional.OrNaN(c.HighWater)/optional.OrNaN(c.BoundItems), optional.OrNaN(c.HighWaterBytes)/optional.OrNaN(c.BoundBytes)
	if math.IsNaN(level) || ofBytes > level {
		level = ofBytes
	}
	t.add(100*level, quantity{name: "highest level",
		topic: "queues", unit: "% of its size", kind: Standing, least: 10})
}

// readWakeups reads how much a goroutine that sleeps without work finds to read or write when it wakes up.
func (t *trialReader) readWakeups(w *runrecord.Wakeup) {
	const topic = "sizes of reads and writes"
	// A reader takes what has arrived meanwhile, so what it gets at once also depends on how fast everybody is. What a writer
	// sends at once is decided by its code.
	if strings.Contains(w.Place, "read") {
		t.add(optional.OrNaN(w.BytesPerWakeup), quantity{name: "bytes at once",
			topic: topic, unit: "B", kind: Waiting, costs: -1})
		return
	}
	// Larger writes save nothing. A writer that always has work never sleeps, and writes the whole run at once.
	const largeWrite = 64 << 10
	t.add(min(optional.OrNaN(w.BytesPerWakeup), largeWrite), quantity{name: "bytes at once",
		topic: topic, unit: "B", kind: Writing, costs: -1})
	if w.ItemsHist != nil {
		t.add(100*float64(w.ItemsHist.Of(1))/float64(w.Count), quantity{name: "wake-ups for a single item",
			topic: topic, unit: "%", kind: Writing, costs: 1, least: 10})
	}
}
