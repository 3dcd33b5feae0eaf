package explain

import "cmp"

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
	busyCPUs    = "busy processors"
	fullTime    = "waiting because it is full" // time that producers are blocked by a queue
	writeTime   = "time in writes"             // time that a sender is blocked by its connection
	congestions = "congestion events"
)

// Values of quantity.at that are not taken from a record.
const (
	wholeMachine  = "machine"
	toBroker      = "publishers to broker"
	toSubscribers = "broker to subscribers"
)
