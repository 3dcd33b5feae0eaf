package workload

import (
	"cmp"
	"strings"

	"felix/internal/plan/levels"
)

// Case is one benchmark case, for example "4 KiB messages in batches of 64, to ten subscribers".
// Each field is a factor: a parameter that users set with a flag or in a grid file. The tables
// Factors and Sections define the flags.
//
// Call Resolve to fill in the defaults and validate the case. The field comments say what a zero
// value means before Resolve.
type Case struct {
	// What is measured.
	Probe     Probe     `json:"probe,omitempty"`     // minimal stand-in for the broker; zero = the broker
	Transport Transport `json:"transport,omitempty"` // network protocol of a probe; zero = QUIC
	System    System    `json:"system,omitempty"`    // messaging system under test; zero = Felix

	Setup Setup `json:"setup,omitempty"` // prepares the server; "" = none

	// The messages.
	Payload int `json:"payload"` // bytes per message; 0 = StampBytes
	Batch   int `json:"batch"`   // messages per publish frame; 0 = 1
	Fanout  int `json:"fanout"`  // subscribers per stream, or groups of them; 0 = 1, unless NoSubscribers
	// NoSubscribers makes a Fanout of 0 mean what it says.
	NoSubscribers bool `json:"no_subscribers,omitempty"`

	Reply bool `json:"reply,omitempty"` // each subscriber answers, and latencies are round trips

	// What messages contain. By default every body is random, and differs from all others.
	PayloadFile   PayloadFile `json:"payload_file,omitzero"`    // every message; Payload is then its size
	PayloadRandom RandomShare `json:"payload_random,omitempty"` // share of a body that is random; "" = all
	PayloadPool   int         `json:"payload_pool,omitempty"`   // different bodies of each size; 0 = no limit

	// How the messages of a stream are divided.
	GroupSize  int `json:"group_size,omitempty"` // subscribers that share a subscription; 0 = 1, see Members
	Partitions int `json:"partitions,omitempty"` // of each stream; 0 = 1, see PartitionCount
	Keys       int `json:"keys,omitempty"`       // distinct keys, which a publisher uses in turn; 0 = messages have none
	Subjects   int `json:"subjects,omitempty"`   // of each stream, read through a wildcard; 0 = the stream is one subject

	// Clients beside those of the load.
	IdleConns   int     `json:"idle_conns,omitempty"`   // connections that subscribe to a silent topic
	ConnectRate float64 `json:"connect_rate,omitempty"` // clients/s that connect on a schedule; 0 = as fast as they can
	Churn       float64 `json:"churn,omitempty"`        // clients/s that connect, subscribe, get one message and leave

	// When publishers send. Shape puts Rate, Ramp and RateProfile together.
	Load     Load    `json:"load"`              // zero = auto
	Rate     float64 `json:"rate,omitempty"`    // messages/s over all publishers; 0 = no fixed rate
	Ramp     Ramp    `json:"ramp,omitempty"`    // doubling time of Rate; 0 = the rate is constant
	Arrival  Arrival `json:"arrival,omitempty"` // spacing of batches at a fixed rate; zero = constant
	Acks     Acks    `json:"acks"`              // zero = auto
	Inflight int     `json:"inflight"`          // maximum unacked batches per publisher; 0 = 1
	Lead     Lead    `json:"lead,omitempty"`    // bytes that a saturating load may be ahead; 0 = auto
	Backlog  Backlog `json:"backlog,omitempty"` // bytes stored while subscribers pause; 0 = none
	Fault    Fault   `json:"fault,omitzero"`    // a failure of the server; zero = none

	// Lone makes a closed loop also wait until every subscriber has the last message. Resolve sets it if neither Load nor Inflight is.
	Lone bool `json:"lone,omitempty"`

	RateProfile RateProfile `json:"rate_profile,omitempty"` // steps of the rate, as 100:3s,2000:1s; Rate is then their mean, and is not stored

	// The clients and how they talk to the broker.
	Publishers        int        `json:"publishers"`           // 0 = 1
	Streams           int        `json:"streams"`              // logical streams; 0 = 1
	PubConns          int        `json:"pub_conns"`            // publish connections; 0 = 1
	PubStreamsPerConn int        `json:"pub_streams_per_conn"` // QUIC streams; 0 = 1
	Sharding          Sharding   `json:"sharding"`             // zero = hash_stream
	SubConns          int        `json:"sub_conns"`            // subscriber connections; 0 = one each
	Encoding          Encoding   `json:"encoding"`             // of publishes and acks; zero = binary
	Policy            LossPolicy `json:"policy"`               // for full queues; zero = lossless

	// The environment in which the processes run.
	Topology   Topology    `json:"topology"`              // process layout; zero = processes
	Link       levels.Link `json:"link,omitzero"`         // simulated network to the broker; zero = none
	Procs      Procs       `json:"procs,omitempty"`       // GOMAXPROCS of every process; 0 = auto
	CPUs       CPUs        `json:"cpus,omitempty"`        // CPU affinity of broker and clients; "" = any
	TimerSlack TimerSlack  `json:"timer_slack,omitempty"` // timer slack of every process; 0 = auto
	Awake      Awake       `json:"awake,omitempty"`       // keeps processors from halting; zero = off
	Profile    string      `json:"profile"`               // named set of settings; "" = DefaultProfile

	// Ways to overload the system. All are off by default.
	Burst         int           `json:"burst,omitempty"`           // messages that are published at once
	PayloadMix    PayloadMix    `json:"payload_mix,omitempty"`     // several sizes; Payload is then their mean
	MixPerMessage bool          `json:"mix_per_message,omitempty"` // PayloadMix is drawn for each message, not each batch
	Tenants       Tenants       `json:"tenants,omitempty"`         // counts are then per tenant; Rate is the sum
	Stall         levels.Stalls `json:"stall,omitempty"`           // subscribers that stop reading for some time
	Slow          levels.Slows  `json:"slow,omitempty"`            // subscribers that take a time for each message, or read at a limited rate
	Overload      bool          `json:"overload,omitempty"`        // falling short of Rate is only a warning

	// Individual settings, by key. They override the profile.
	BrokerSet    map[string]string `json:"broker_set,omitempty"`
	ClientSet    map[string]string `json:"client_set,omitempty"`
	TransportSet map[string]string `json:"transport_set,omitempty"`
	SystemSet    map[string]string `json:"system_set,omitempty"` // for a System other than Felix
}

// StampBytes is the minimum message size. Every payload starts with a stamp of this size, which
// holds the sender, the sequence number and the send time.
const StampBytes = 32

// MaxPayload is the maximum message size. A frame is limited to 16 MiB, of which 1 KiB is set aside
// for the names of the stream.
const MaxPayload = 16<<20 - 1024

// MaxClients is the most streams, subscribers of a stream, or connections of the publishers.
const MaxClients = 1 << 17

// MaxPublishers is the most publishers.
const MaxPublishers = MaxClients

// DefaultProfile is used if a case names no profile. It leaves every setting at its default.
const DefaultProfile = "balanced"

// MessageBytes returns the size of a message: Payload, but at least StampBytes. With a PayloadMix it
// is the mean size.
func (c Case) MessageBytes() int { return max(c.Payload, StampBytes) }

// Subscribers returns the total number of subscribers, over all tenants. Each member of a group counts.
func (c Case) Subscribers() int { return c.Groups() * c.Members() }

// Groups returns the total number of groups, over all tenants. Each group gets every message of its stream once. A subscriber
// that shares its subscription with no other is a group of one.
func (c Case) Groups() int { return c.Fanout * c.AllStreams() }

// Members returns the number of subscribers in each group.
func (c Case) Members() int { return max(1, c.GroupSize) }

// SubscribersPerStream returns the number of subscribers in all groups of a stream.
func (c Case) SubscribersPerStream() int { return c.Fanout * c.Members() }

// GroupOf returns the group, from 0 to Fanout-1, to which subscriber i of a stream belongs.
func (c Case) GroupOf(i int) int { return i / c.Members() }

// PartitionCount returns the number of partitions of each stream.
func (c Case) PartitionCount() int { return max(1, c.Partitions) }

// FilledPartitions returns how many partitions of a stream can get messages. A key stays in one.
func (c Case) FilledPartitions() int {
	return min(c.PartitionCount(), cmp.Or(c.Keys, c.PartitionCount()))
}

// Interleaved reports whether the messages of a publisher take several ways to a group, and so overtake each other.
func (c Case) Interleaved() bool { return c.Members() > 1 || c.PartitionCount() > 1 || c.Keys > 0 }

// OrderPromised reports whether the system must deliver a stream's messages in order. There is no
// such guarantee if publishers spread the messages over several QUIC streams.
func (c Case) OrderPromised() bool {
	quicStreams := c.PubConns * c.PubStreamsPerConn
	return c.Sharding == ShardingHashStream || quicStreams == 1
}

// LatencyKind says how to interpret the measured delivery times.
type LatencyKind string

const (
	// KindLatency means that the times show how fast the system delivers.
	KindLatency LatencyKind = "latency"
	// KindQueueingDelay means that publishers keep the queues full, so the times mostly show how
	// long messages wait in them.
	KindQueueingDelay LatencyKind = "queueing_delay"
)

// LatencyKind returns the kind of delay that a resolved case measures.
func (c Case) LatencyKind() LatencyKind {
	waitsForEach := c.Load == LoadClosed && (c.Acks != AcksNone || c.Reply) && c.Batch == 1
	if c.FixedRate() || waitsForEach {
		return KindLatency
	}
	return KindQueueingDelay
}

// CanRunAbreast reports whether two trials of the case can publish on the same CPUs at the same time. At constant intervals, one of
// them could always come just after the other.
func (c Case) CanRunAbreast() bool {
	steady := c.Load == LoadOpen && Has(&c, LatencyResult) && !Has(&c, VaryingRate) // bursts would take the CPUs from each other
	return steady && c.Arrival == ArrivalPoisson && c.Topology != TopologyCluster
}

// CanTakeTurns reports whether several runs of the case can share the machine by publishing
// alternately. This requires that a run leaves the machine idle as soon as it stops publishing.
func (c Case) CanTakeTurns() bool {
	return c.Load == LoadClosed && c.LatencyKind() == KindLatency && Refuses(&c, UseTurns) == nil
}

// MeasuresThroughput reports whether the main result of the case is its throughput.
func (c Case) MeasuresThroughput() bool {
	batchesInClosedLoop := c.Load == LoadClosed && c.Batch > 1
	return (c.Unpaced() || batchesInClosedLoop) && !c.ConsumesAlone()
}

// Unpaced reports whether publishers wait neither for a schedule nor for acks: a flood, or a saturating load.
func (c Case) Unpaced() bool { return c.Load == LoadFlood || c.Load == LoadSaturate }

// MeasuresRate reports whether the main result of the case is a rate rather than a latency: the throughput,
// with a Ramp the highest rate that the system can sustain, or with a Backlog the rate at which it drains.
func (c Case) MeasuresRate() bool { return Has(&c, RateResult) }

// Key returns a string that identifies a resolved case, for example
//
//	payload=4096 batch=64 fanout=1 load=flood acks=none
//
// It lists the main factors and every factor that differs from its default, in a fixed order. Cases
// with equal keys are identical. Seeds, run lengths and output options are not part of the key.
func (c Case) Key() string {
	var words []string
	for i := range Factors {
		f := &Factors[i]
		level := f.Level(&c)
		if f.Main || level != f.Default(&c) || f.applies != nil && f.applies(&c) {
			words = append(words, Word(f.Name, level))
		}
	}
	if c.Lone {
		words = append(words, Word(LoneFactor, LoneLevel))
	}
	for _, s := range Sections {
		for _, setting := range s.SettingsOf(&c).pairs() { // KEY=VALUE
			words = append(words, s.Name+"."+setting)
		}
	}
	return strings.Join(words, " ")
}

// Flag is a flag of latencydemo, the benchmark command. It sets a factor, a field of Sizes, or the
// settings of a Section.
type Flag struct {
	Name, Help string
	Value      Value
}

// Flags returns the flags that set this case.
func (c *Case) Flags() []Flag {
	var flags []Flag
	for _, f := range Factors {
		if name := f.FlagName(); name != "" {
			flags = append(flags, Flag{Name: name, Help: f.Help, Value: f.bind(c)})
		}
	}
	for _, s := range Sections {
		flags = append(flags, Flag{Name: s.Name + "-set", Help: s.Help, Value: s.SettingsOf(c)})
	}
	return flags
}

// Args returns the latencydemo arguments that reproduce a resolved case. To use a broker that is
// already running, the caller must add the flags for its address and credentials.
func (c Case) Args() []string {
	minimal := c.withoutDerived()
	var args []string
	for i := range Factors {
		args = append(args, Factors[i].args(&minimal)...)
	}
	for _, s := range Sections {
		for _, setting := range s.SettingsOf(&minimal).pairs() {
			args = append(args, "--"+s.Name+"-set", setting)
		}
	}
	return args
}

// args returns the arguments that give the factor its level in c, or nil if none are needed.
func (f *Factor) args(c *Case) []string {
	level := f.Level(c)
	// The Default of awake is "off" for the sake of old records, but omitting its flag means "auto".
	isFlagDefault := level == f.Default(c) && f.Name != "awake"
	switch {
	case isFlagDefault || level == "auto":
		return nil
	case f.Name == ProbeWord:
		return []string{ProbeWord, level}
	case f.Name == "payload_file": // its level is a digest
		return []string{"--" + f.FlagName(), c.PayloadFile.Arg()}
	case f.Type() == "bool": // such a flag takes no value
		return []string{"--" + f.FlagName()}
	default:
		return []string{"--" + f.FlagName(), level}
	}
}

// withoutDerived resets the fields that Resolve would derive anyway, so that they need no flags.
func (c Case) withoutDerived() Case {
	minimal := c
	minimal.Acks = AcksAuto
	minimal.Load = LoadAuto
	minimal.Awake = AwakeAuto
	if minimal.Lone = false; c.Inflight == 1 {
		minimal.Inflight = 0
	}
	if !c.System.Known() { // its driver may derive other levels
		minimal.Acks = c.Acks
		if !c.Lone { // which --load would rule out
			minimal.Load = c.Load
		}
	}

	// Restore a field if Resolve would choose a different level, or would fail. The order matters:
	// the automatic load depends on the acks, and awake depends on both.
	if resolved, err := minimal.Resolve(); err != nil || resolved.Acks != c.Acks {
		minimal.Acks = c.Acks
	}
	// An older latencydemo, such as that of a resumed session, saturates only if it is told to.
	if resolved, err := minimal.Resolve(); err != nil || resolved.Load != c.Load || resolved.Lone != c.Lone || c.Load == LoadSaturate {
		minimal.Load = c.Load
	}
	if resolved, err := minimal.Resolve(); err != nil || resolved.Awake != c.Awake {
		minimal.Awake = c.Awake
	}

	minimal.Inflight = c.Inflight
	if len(c.PayloadMix) > 0 {
		minimal.Payload = DefaultPayload // Resolve set Payload to the mean of the mix
	}
	if len(c.Tenants) > 0 {
		minimal.Rate = 0 // Resolve set Rate to the sum of the tenants' rates
	}
	return minimal
}

// PayloadSizes returns the sizes that messages of the resolved case can have, in bytes. Of a range it has the
// lower end.
func (c Case) PayloadSizes() []int {
	if len(c.PayloadMix) == 0 {
		return []int{c.MessageBytes()}
	}
	sizes := make([]int, len(c.PayloadMix))
	for i, p := range c.PayloadMix {
		sizes[i] = p.Bytes
	}
	return sizes
}

// LargestMessage returns the size of the largest message of the resolved case, in bytes.
func (c Case) LargestMessage() int { return max(c.MessageBytes(), c.PayloadMix.Largest()) }
