package workload

import (
	"fmt"
	"strings"
)

// System is the messaging system under test: Felix, the broker in this repository, or a third-party server. To add a
// system, add a constant here and its name to systemTexts. docs/add-a-system.md describes the remaining steps.
type System int

const (
	SystemFelix System = iota
	SystemNATS
	SystemJetStream
	SystemMQTT
	SystemRedis
)

var systemTexts = []string{"felix", "nats", "jetstream", "mqtt", "redis"}

func (v System) String() string                { return enumText(v, systemTexts) }
func (v *System) Set(s string) error           { return parseEnum(v, s, systemTexts) }
func (v System) Type() string                  { return strings.Join(systemTexts, "|") }
func (v System) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *System) UnmarshalText(b []byte) error { return v.Set(string(b)) }

// resolveSystem validates the case against c.System and applies that system's defaults for acks and load.
//
// Parameters that only Felix supports are rejected rather than ignored. Otherwise two cases that behave identically could
// have different keys (see Case.Key).
func (c *Case) resolveSystem() error {
	systemError := func(format string, args ...any) error {
		return fmt.Errorf(format+" (--system %s)", append(args, c.System)...)
	}
	if c.System == SystemFelix {
		if len(c.SystemSet) > 0 {
			return systemError("--system-set: Felix has --broker-set, --client-set and --transport-set")
		}
		return nil
	}
	switch {
	case c.Probe != ProbeNone:
		return systemError("--system cannot be used with probe %s, which has no broker", c.Probe)
	case c.Topology == TopologyCluster:
		return systemError("--topology cluster: only Felix and the probes can run on several machines")
	case c.Topology == TopologyInprocess:
		return systemError("--topology inprocess: the server needs a process of its own")
	case c.Encoding != EncodingBinary:
		return systemError("--encoding %s: only Felix has several encodings", c.Encoding)
	case c.Sharding != ShardingHashStream:
		return systemError("--sharding %s: want hash_stream; the messages of a stream share one connection", c.Sharding)
	case c.PubStreamsPerConn != 1:
		return systemError("--pub-streams-per-conn %d: only QUIC has several streams in a connection", c.PubStreamsPerConn)
	case len(c.Tenants) > 0:
		return systemError("--tenants: only Felix has tenants")
	case len(c.BrokerSet)+len(c.ClientSet)+len(c.TransportSet) > 0:
		return systemError("--broker-set, --client-set and --transport-set are settings of Felix; use --system-set")
	case c.Profile != "" && c.Profile != DefaultProfile:
		return systemError("--profile %s: a profile has settings of Felix; use --system-set", c.Profile)
	}
	if c.Acks != AcksAuto {
		return nil
	}
	// Acks are "auto". Usually resolveLoad chooses them later. If neither a load nor a rate is set, it also chooses the
	// load: a closed loop (wait for each ack) with acks, otherwise a flood (send at full speed). Two systems need other
	// defaults.
	loadUnset := c.Load == LoadAuto && c.Rate == 0
	switch {
	case c.System == SystemNATS && c.Load != LoadClosed && !loadUnset:
		c.Acks = AcksNone // NATS has no acks; only a closed loop can wait for a substitute reply
	case c.System == SystemJetStream && c.Batch > 1:
		c.Acks = AcksPerBatch // without acks, JetStream may drop messages
		if loadUnset {
			c.Load = LoadFlood // the default for batches in the other systems
		}
	}
	return nil
}
