package workload

import (
	"strconv"

	"felix/internal/plan/levels"
)

// Factors lists the factors in the order in which Case.Key prints them. The settings of broker,
// clients and transport are factors too, but are listed in Sections.
var Factors = []Factor{
	// What is measured.
	{
		Name:   ProbeWord,
		Column: Column{Doc: "probe that replaced the broker: none, raw, relay, echo or echo-relay"},
		Value:  func(c *Case) Value { return &c.Probe },
	},
	{
		Name:   "transport",
		Help:   "transport of a probe; a broker always uses QUIC",
		Column: Column{Doc: "quic; of a probe also tls or tcp"},
		Value:  func(c *Case) Value { return &c.Transport },
	},
	{
		Name:   "system",
		Help:   "what is measured",
		Group:  GroupShape,
		Column: Column{Doc: "the messaging system that was measured"},
		Value:  func(c *Case) Value { return &c.System },
	},

	// The messages.
	{
		Name:    "payload",
		Help:    "bytes per message; 0 = only the bench's 32-byte stamp",
		Main:    true,
		Group:   GroupShape,
		Column:  Column{Unit: "B", Doc: "size of a message; 0: only the time stamp, 32 bytes"},
		Initial: strconv.Itoa(DefaultPayload),
		Int:     func(c *Case) *int { return &c.Payload },
	},
	{
		Name:    "batch",
		Help:    "messages per publish",
		Main:    true,
		Group:   GroupShape,
		Column:  Column{Unit: "messages", Doc: "messages per publish frame"},
		Initial: "1",
		Min:     1,
		Max:     1 << 20,
		Int:     func(c *Case) *int { return &c.Batch },
	},
	{
		Name:    "fanout",
		Help:    "subscribers of each stream; 0 = only publish",
		Main:    true,
		Group:   GroupShape,
		Column:  Column{Doc: "subscribers per stream"},
		Initial: "1",
		Min:     1,
		Max:     MaxClients,
		Int:     func(c *Case) *int { return &c.Fanout },
		Zero:    func(c *Case) *bool { return &c.NoSubscribers },
	},
	{
		Name:   "reply",
		Help:   "subscribers answer, and the latency is the round trip",
		Column: Column{Doc: "whether subscribers answer, so that latencies are round trips"},
		Value:  func(c *Case) Value { return (*levels.Toggle)(&c.Reply) },
	},

	// What messages contain.
	{
		Name:   "payload_file",
		Help:   "every message is this file, stamped at {stamp} or over its start",
		Column: Column{Doc: "digest of the file that every message carries; empty if there is none"},
		Value:  func(c *Case) Value { return &c.PayloadFile },
	},
	{
		Name:   "payload_random",
		Help:   "share of a body that is random; 0.5 compresses to half",
		Column: Column{Doc: "share of a generated body that is random; the rest is zeros"},
		Value:  func(c *Case) Value { return &c.PayloadRandom },
	},
	{
		Name:   "payload_pool",
		Help:   "different bodies of each size; 0 = no body repeats",
		Column: Column{Doc: "different generated bodies of each size; 0: no body repeats"},
		Max:    MaxPayloadPool,
		Int:    func(c *Case) *int { return &c.PayloadPool },
	},

	// How the messages of a stream are divided.
	{
		Name:   "group_size",
		Help:   "subscribers in each of the --fanout consumer groups",
		Column: Column{Doc: "subscribers that share a subscription; fanout counts such groups", Heading: "members"},
		Value:  func(c *Case) Value { return (*atLeastOne)(&c.GroupSize) },
	},
	{
		Name:   "partitions",
		Help:   "partitions of each stream",
		Column: Column{Doc: "partitions per stream"},
		Value:  func(c *Case) Value { return (*atLeastOne)(&c.Partitions) },
	},
	{
		Name:   "keys",
		Help:   "distinct message keys, used in turn; 0 = messages have no key",
		Column: Column{Doc: "distinct message keys; 0: messages have no key"},
		Max:    MaxKeys,
		Int:    func(c *Case) *int { return &c.Keys },
	},
	{
		Name:   "subjects",
		Help:   "spread each stream over so many subjects, read through a wildcard",
		Column: Column{Doc: "subjects per stream, which subscribers read through one wildcard; 0: a stream is one subject"},
		Max:    MaxSubjects,
		Int:    func(c *Case) *int { return &c.Subjects },
	},

	// Clients beside those of the load.
	{
		Name:   "idle_conns",
		Help:   "further connections, each subscribed to a silent topic",
		Column: Column{Doc: "connections that only subscribe to a silent topic and keep alive", Heading: "idle"},
		Max:    MaxClients,
		Int:    func(c *Case) *int { return &c.IdleConns },
	},
	{
		Name:   "connect_rate",
		Help:   "clients that connect each second, on a schedule",
		Column: Column{Unit: "1/s", Doc: "clients that connect each second, on a schedule; empty if they do not follow one"},
		Value:  func(c *Case) Value { return (*levels.PerSecond)(&c.ConnectRate) },
	},
	{
		Name:   "churn",
		Help:   "clients a second that connect, subscribe, get a message and leave",
		Column: Column{Unit: "1/s", Doc: "clients a second that connect, subscribe, get one message and leave; empty if none"},
		Value:  func(c *Case) Value { return (*levels.PerSecond)(&c.Churn) },
	},

	// When publishers send.
	{
		Name:   "load",
		Help:   "when to send; auto: by --rate and --acks",
		Main:   true,
		Group:  GroupCommon,
		Column: Column{Doc: "closed, open, flood, burst or saturate"},
		Value:  func(c *Case) Value { return &c.Load },
	},
	{
		Name:   "rate",
		Help:   "messages/s of all publishers, steps as 100:3s,2k:1s, or max to saturate",
		Group:  GroupCommon,
		Column: Column{Unit: "msg/s", Doc: "target rate of an open loop, all publishers together"},
		Value:  func(c *Case) Value { return rateValue{c} },
	},
	{
		Name:   "ramp",
		Help:   "with --rate: double it in this time, until the system cannot follow",
		Column: Column{Doc: "time in which the rate doubles, as 2s; empty if the rate is constant"},
		Value:  func(c *Case) Value { return &c.Ramp },
	},
	{
		Name:    "arrival",
		Help:    "with --rate: equal or random time between publishes",
		Column:  Column{Doc: "spacing of the messages of an open loop: constant or poisson"},
		applies: func(c *Case) bool { return c.Rate > 0 },
		Value:   func(c *Case) Value { return &c.Arrival },
	},
	{
		Name:   "acks",
		Help:   "auto: depends on batch, system and load",
		Main:   true,
		Group:  GroupCommon,
		Column: Column{Doc: "none, per_message or per_batch"},
		Value:  func(c *Case) Value { return &c.Acks },
	},
	{
		Name:    "inflight",
		Help:    "closed loop that waits only for acks: unacked batches; 1 by default",
		Group:   GroupCommon,
		Column:  Column{Unit: "batches", Doc: "batches that a publisher sends before it waits for an ack"},
		Initial: "1",
		Min:     1,
		Max:     1 << 16,
		Int:     func(c *Case) *int { return &c.Inflight },
	},
	{
		Name:   "lead",
		Help:   "saturate: how far publishers may be ahead of subscribers",
		Group:  GroupCommon,
		Column: Column{Doc: "bytes by which a saturating load may be ahead of the slowest subscriber, as 4MiB, or auto"},
		Value:  func(c *Case) Value { return &c.Lead },
	},
	{
		Name:   "backlog",
		Help:   "store so much, as 1GB or 6000msgs, then read it: alone, or beside --rate",
		Column: Column{Doc: "bytes that are stored while the subscribers pause, as 1GB, or none"},
		Value:  func(c *Case) Value { return &c.Backlog },
	},
	{
		Name:   "fault",
		Help:   "restart the server under load, or run a command",
		Column: Column{Doc: "failure of the server, as at=10s,kill, or none"},
		Value:  func(c *Case) Value { return &c.Fault },
	},
	{
		Name:   "setup",
		Help:   "prepares a server that the bench starts: {host} {port} {cert} {stream}",
		Column: Column{Doc: "command that prepared the server, or none"},
		Value:  func(c *Case) Value { return &c.Setup },
	},

	// The clients and how they talk to the broker.
	{
		Name:    "publishers",
		Help:    "number of publishers, spread evenly over the streams",
		Group:   GroupShape,
		Column:  Column{Doc: "number of parallel publishers", Heading: "pubs"},
		Initial: "1",
		Min:     1,
		Max:     MaxPublishers,
		Int:     func(c *Case) *int { return &c.Publishers },
	},
	{
		Name:    "streams",
		Help:    "number of streams",
		Group:   GroupShape,
		Column:  Column{Doc: "logical streams"},
		Initial: "1",
		Min:     1,
		Max:     MaxClients,
		Int:     func(c *Case) *int { return &c.Streams },
	},
	{
		Name:           "pub_conns",
		Help:           "publish connections, shared by all publishers",
		Column:         Column{Doc: "connections of all publishers", Heading: "conns"},
		Initial:        "1",
		Min:            1,
		Max:            MaxClients,
		Int:            func(c *Case) *int { return &c.PubConns },
		derivedDefault: func(c *Case) string { return strconv.Itoa(c.defaultPubConns()) },
	},
	{
		Name:    "pub_streams_per_conn",
		Help:    "QUIC streams on each publish connection",
		Column:  Column{Doc: "QUIC streams of each publisher connection", Heading: "q/conn"},
		Initial: "1",
		Min:     1,
		Max:     1024,
		Int:     func(c *Case) *int { return &c.PubStreamsPerConn },
	},
	{
		Name:           "sub_conns",
		Help:           "connections of all subscribers together; 0 = one for each",
		Column:         Column{Doc: "connections of all subscriptions"},
		Int:            func(c *Case) *int { return &c.SubConns },
		derivedDefault: func(c *Case) string { return strconv.Itoa(c.SubscribersPerStream() * c.Streams) },
	},
	{
		Name:   "sharding",
		Help:   "hash_stream keeps the messages of a stream in order; rr may not",
		Column: Column{Doc: "hash_stream or rr"},
		Value:  func(c *Case) Value { return &c.Sharding },
	},
	{
		Name:   "encoding",
		Help:   "encoding of publishes and acks; deliveries are always binary",
		Column: Column{Doc: "encoding of publishes and acks: binary or json"},
		Value:  func(c *Case) Value { return &c.Encoding },
	},
	{
		Name:   "policy",
		Help:   "what a full queue does: block publishers, or drop messages",
		Group:  GroupCommon,
		Column: Column{Doc: "lossless or production"},
		Value:  func(c *Case) Value { return &c.Policy },
	},

	// The environment in which the processes run.
	{
		Name:   "topology",
		Help:   "which roles share a process",
		Group:  GroupCommon,
		Column: Column{Doc: "processes, split, inprocess, external or cluster"},
		Value:  func(c *Case) Value { return &c.Topology },
	},
	{
		Name:   "link",
		Help:   "network between clients and broker: rtt, rate, loss, jitter, queue",
		Column: Column{Doc: "simulated network, as rtt=20ms,loss=1%, or none"},
		Value:  func(c *Case) Value { return &c.Link },
	},
	{
		Name:   "procs",
		Help:   "CPUs that each process may use at once; auto: a server chooses for itself",
		Column: Column{Doc: "GOMAXPROCS of every process, or auto"},
		Value:  func(c *Case) Value { return &c.Procs },
	},
	{
		Name:   "cpus",
		Help:   "processors of each role, as broker=0,pub=1,sub=0-1 (Linux), apart or several",
		Column: Column{Doc: "processors of each role, as broker=0,pub=1; empty if any"},
		Value:  func(c *Case) Value { return &c.CPUs },
	},
	{
		Name:   "timer_slack",
		Help:   "how late the kernel may wake a thread (Linux); auto: by the load",
		Column: Column{Doc: "how late the kernel may wake a thread, as 2ms, or auto"},
		Value:  func(c *Case) Value { return &c.TimerSlack },
	},
	{
		Name:           "awake",
		Help:           "keep processors from halting (Linux); auto: on for latencies",
		Column:         Column{Doc: "whether the processors were kept from halting: on or off"},
		Initial:        AwakeAuto.String(),
		Value:          func(c *Case) Value { return &c.Awake },
		derivedDefault: func(*Case) string { return AwakeOff.String() }, // as in old records, which lack it
	},
	{
		Name:    "profile",
		Help:    "named set of settings",
		Group:   GroupCommon,
		Column:  Column{Doc: "named set of settings"},
		Initial: DefaultProfile,
		Value:   func(c *Case) Value { return (*levels.NonEmptyString)(&c.Profile) },
	},

	// Ways to overload the system.
	{
		Name:  "burst",
		Help:  "publish this many messages at once, unacked, and then stop",
		Group: GroupOverload,
		Min:   1,
		Max:   100_000_000,
		Int:   func(c *Case) *int { return &c.Burst },
	},
	{
		Name:  "payload_mix",
		Help:  "sizes with shares or weights: 100:95%,1MiB:5% or 100:3,1KiB-4KiB:1",
		Group: GroupOverload,
		Value: func(c *Case) Value { return &c.PayloadMix },
	},
	{
		Name:  "mix_per_message",
		Help:  "draw from --payload-mix for each message, not for each batch",
		Group: GroupOverload,
		Value: func(c *Case) Value { return (*levels.Toggle)(&c.MixPerMessage) },
	},
	{
		Name:  "tenants",
		Help:  "tenants that compete, each with its own messages/s, as a:20000,b:2000",
		Group: GroupOverload,
		Value: func(c *Case) Value { return &c.Tenants },
	},
	{
		Name:  "stall",
		Help:  "a subscriber stops reading at AT, for FOR, as 0.1:200ms:1s; repeatable",
		Group: GroupOverload,
		Value: func(c *Case) Value { return &c.Stall },
	},
	{
		Name:  "slow",
		Help:  "TIME for each message, or RATE bytes/s, as '*:5ms' or 0.1:20MB; repeatable",
		Group: GroupOverload,
		Value: func(c *Case) Value { return &c.Slow },
	},
	{
		Name:  "overload",
		Help:  "missing the target rate is only a warning",
		Group: GroupOverload,
		Value: func(c *Case) Value { return (*levels.Toggle)(&c.Overload) },
	},
}
