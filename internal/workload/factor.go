package workload

import (
	"slices"
	"strconv"
	"strings"
)

// Factor is one parameter of a benchmark case, such as the payload size. Its values are called
// levels.
//
// A factor is defined once, in Factors. The definition drives the command-line flag, the parsing of
// grid files, Case.Key, the columns of result tables and the suggestions in error messages.
type Factor struct {
	Name     string // as spelled in grids, keys and records; the flag has hyphens instead of underscores
	Help     string // help text of the flag
	Main     bool   // keys and tables show the factor even at its default
	Overload bool   // the factor can overload the system; not allowed with a probe

	// value binds the factor to its field in a case.
	value func(*Case) Value
	// derivedDefault, if not nil, returns the default in a resolved case. Without it, the default is
	// the factor's level in NewCase.
	derivedDefault func(*Case) string
}

// Value reads and sets one factor of a case. It is a pflag.Value.
type Value interface {
	String() string // "" if the factor is not set
	Set(string) error
	Type() string // the argument's format, for the flag's help
}

// Level returns the level of the factor in a case, or "" if it is not set.
func (f *Factor) Level(c *Case) string { return f.value(c).String() }

// Default returns the factor's default level in the resolved case c. For load and acks the default
// is "auto".
func (f *Factor) Default(c *Case) string {
	if f.derivedDefault != nil {
		return f.derivedDefault(c)
	}
	return f.Level(&defaultCase)
}

// FlagName returns the name of the factor's flag, or "" for the probe, which has no flag.
func (f *Factor) FlagName() string {
	if f.Name == ProbeWord {
		return ""
	}
	return withHyphens(f.Name)
}

func withHyphens(factor string) string { return strings.ReplaceAll(factor, "_", "-") }

// ProbeWord is the name of the factor that selects a probe, a minimal stand-in for the broker. On
// the command line it is a word rather than a flag: "latencydemo probe relay".
const ProbeWord = "probe"

// DefaultPayload is the default of the --payload flag, in bytes.
const DefaultPayload = 256

// NewCase returns the unresolved case that runs when no flags are given.
func NewCase() Case {
	return Case{
		Payload:           DefaultPayload,
		Batch:             1,
		Fanout:            1,
		Inflight:          1,
		Publishers:        1,
		Streams:           1,
		PubConns:          1,
		PubStreamsPerConn: 1,
		Awake:             AwakeAuto,
		Profile:           DefaultProfile,
	}
}

var defaultCase = NewCase() // must not be changed

// FindFactor returns the factor with this name, or nil if Factors has none.
func FindFactor(name string) *Factor {
	i := slices.IndexFunc(Factors, func(f Factor) bool { return f.Name == name })
	if i < 0 {
		return nil
	}
	return &Factors[i]
}

// Factors lists the factors in the order in which Case.Key prints them. The settings of broker,
// clients and transport are factors too, but are listed in Sections.
var Factors = []Factor{
	// What is measured.
	{
		Name:  ProbeWord,
		value: func(c *Case) Value { return &c.Probe },
	},
	{
		Name:  "transport",
		Help:  "transport of a probe; a broker always uses QUIC",
		value: func(c *Case) Value { return &c.Transport },
	},
	{
		Name:  "system",
		Help:  "the messaging system that is measured",
		value: func(c *Case) Value { return &c.System },
	},

	// The messages.
	{
		Name:  "payload",
		Help:  "bytes per message; 0 = only the bench's 32-byte stamp",
		Main:  true,
		value: func(c *Case) Value { return integer{field: &c.Payload, minimum: 0} },
	},
	{
		Name:  "batch",
		Help:  "messages per publish",
		Main:  true,
		value: func(c *Case) Value { return integer{field: &c.Batch, minimum: 1} },
	},
	{
		Name:  "fanout",
		Help:  "subscribers of each stream",
		Main:  true,
		value: func(c *Case) Value { return integer{field: &c.Fanout, minimum: 1} },
	},

	// When publishers send.
	{
		Name:  "load",
		Help:  "auto: open with --rate, closed with acks, otherwise flood",
		Main:  true,
		value: func(c *Case) Value { return &c.Load },
	},
	{
		Name:  "rate",
		Help:  "messages/s of all publishers together, on a fixed schedule",
		value: func(c *Case) Value { return (*perSecond)(&c.Rate) },
	},
	{
		Name:  "ramp",
		Help:  "with --rate: double it in this time, until the system cannot follow",
		value: func(c *Case) Value { return &c.Ramp },
	},
	{
		Name:  "arrival",
		Help:  "with --rate: equal or random time between publishes",
		value: func(c *Case) Value { return &c.Arrival },
	},
	{
		Name:  "acks",
		Help:  "auto: per_message at batch 1, otherwise none",
		Main:  true,
		value: func(c *Case) Value { return &c.Acks },
	},
	{
		Name:  "inflight",
		Help:  "closed loop: unacked batches that a publisher may have",
		value: func(c *Case) Value { return integer{field: &c.Inflight, minimum: 1} },
	},

	// The clients and how they talk to the broker.
	{
		Name:  "publishers",
		Help:  "number of publishers, spread evenly over the streams",
		value: func(c *Case) Value { return integer{field: &c.Publishers, minimum: 1} },
	},
	{
		Name:  "streams",
		Help:  "number of streams",
		value: func(c *Case) Value { return integer{field: &c.Streams, minimum: 1} },
	},
	{
		Name:           "pub_conns",
		Help:           "publish connections, shared by all publishers",
		value:          func(c *Case) Value { return integer{field: &c.PubConns, minimum: 1} },
		derivedDefault: func(c *Case) string { return strconv.Itoa(c.defaultPubConns()) },
	},
	{
		Name:  "pub_streams_per_conn",
		Help:  "QUIC streams on each publish connection",
		value: func(c *Case) Value { return integer{field: &c.PubStreamsPerConn, minimum: 1} },
	},
	{
		Name:           "sub_conns",
		Help:           "connections of all subscribers together; 0 = one for each",
		value:          func(c *Case) Value { return integer{field: &c.SubConns, minimum: 0} },
		derivedDefault: func(c *Case) string { return strconv.Itoa(c.Fanout * c.Streams) },
	},
	{
		Name:  "sharding",
		Help:  "hash_stream keeps the messages of a stream in order; rr may not",
		value: func(c *Case) Value { return &c.Sharding },
	},
	{
		Name:  "encoding",
		Help:  "encoding of publishes and acks; deliveries are always binary",
		value: func(c *Case) Value { return &c.Encoding },
	},
	{
		Name:  "policy",
		Help:  "what a full queue does: block publishers, or drop messages",
		value: func(c *Case) Value { return &c.Policy },
	},

	// The environment in which the processes run.
	{
		Name:  "topology",
		Help:  "which roles share a process",
		value: func(c *Case) Value { return &c.Topology },
	},
	{
		Name:  "link",
		Help:  "network between clients and broker: rtt, rate, loss, jitter, queue",
		value: func(c *Case) Value { return &c.Link },
	},
	{
		Name:  "procs",
		Help:  "GOMAXPROCS of every process; auto: an equal share of the processors",
		value: func(c *Case) Value { return &c.Procs },
	},
	{
		Name:  "cpus",
		Help:  "processors of each role, as broker=0,pub=1,sub=0-1 (Linux), or apart",
		value: func(c *Case) Value { return &c.CPUs },
	},
	{
		Name:  "timer_slack",
		Help:  "how late the kernel may wake a thread (Linux); auto: by the load",
		value: func(c *Case) Value { return &c.TimerSlack },
	},
	{
		Name:           "awake",
		Help:           "keep processors from halting (Linux); auto: on for latencies",
		value:          func(c *Case) Value { return &c.Awake },
		derivedDefault: func(*Case) string { return AwakeOff.String() }, // as in old records, which lack it
	},
	{
		Name:  "profile",
		Help:  "named set of settings",
		value: func(c *Case) Value { return (*nonEmptyString)(&c.Profile) },
	},

	// Ways to overload the system.
	{
		Name:     "burst",
		Help:     "publish this many messages at once, unacked, and then stop",
		Overload: true,
		value:    func(c *Case) Value { return integer{field: &c.Burst, minimum: 1} },
	},
	{
		Name:     "payload_mix",
		Help:     "message sizes with their shares, as 100:95%,1MiB:5%",
		Overload: true,
		value:    func(c *Case) Value { return &c.PayloadMix },
	},
	{
		Name:     "tenants",
		Help:     "tenants that compete, each with its own messages/s, as a:20000,b:2000",
		Overload: true,
		value:    func(c *Case) Value { return &c.Tenants },
	},
	{
		Name:     "stall",
		Help:     "a subscriber stops reading at AT, for FOR, as 0.1:200ms:1s; repeatable",
		Overload: true,
		value:    func(c *Case) Value { return &c.Stall },
	},
	{
		Name:     "slow",
		Help:     "a subscriber reads at most RATE bytes/s, as '*:20MB'; repeatable",
		Overload: true,
		value:    func(c *Case) Value { return &c.Slow },
	},
	{
		Name:     "overload",
		Help:     "missing the target rate is only a warning",
		Overload: true,
		value:    func(c *Case) Value { return (*toggle)(&c.Overload) },
	},
}
