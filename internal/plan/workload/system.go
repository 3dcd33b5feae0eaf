package workload

import (
	"errors"
	"fmt"
	"maps"
	"strings"
)

// resolveSystem validates the case against c.System and applies that system's defaults.
//
// Parameters that only Felix supports are rejected rather than ignored. Otherwise two cases that
// behave identically would be recorded as different benchmarks.
func (c *Case) resolveSystem() error {
	if c.System == SystemFelix {
		if len(c.SystemSet) > 0 {
			return c.systemError(errors.New("--system-set: Felix has --broker-set, --client-set and --transport-set"))
		}
		return nil
	}
	if err := c.checkThirdPartySystem(); err != nil {
		return err
	}
	if c.Acks == AcksAuto {
		c.chooseThirdPartyAcks()
	}
	traits := c.System.Traits()
	if name, value, _ := strings.Cut(traits.NoAcks, "="); traits.OmitNoAcks && c.SystemSet[name] == value {
		if c.Acks != AcksNone {
			return c.systemError(fmt.Errorf("--system-set %s contradicts --acks %s: leave one out", traits.NoAcks, c.Acks))
		}
		c.SystemSet = maps.Clone(c.SystemSet) // copies of the case share the map
		delete(c.SystemSet, name)
	}
	return nil
}

// checkThirdPartySystem rejects the parameters that a third-party system does not support.
func (c *Case) checkThirdPartySystem() error {
	hasFelixSettings := len(c.BrokerSet) > 0 || len(c.ClientSet) > 0 || len(c.TransportSet) > 0
	switch {
	case c.Probe != ProbeNone:
		return c.systemError(FactorErrorf("system", "cannot be used with probe %s, which has no broker", c.Probe))
	case c.Topology == TopologyInprocess:
		return c.systemError(FactorErrorf("topology", "inprocess: the server needs a process of its own"))
	case c.Encoding != EncodingBinary:
		return c.systemError(FactorErrorf("encoding", "%s: only Felix has several encodings", c.Encoding))
	case c.Sharding != ShardingHashStream:
		return c.systemError(FactorErrorf("sharding", "%s: want hash_stream; the messages of a stream share one connection",
			c.Sharding))
	case c.PubStreamsPerConn != 1:
		return c.systemError(FactorErrorf("pub_streams_per_conn", "%d: only QUIC has several streams in a connection",
			c.PubStreamsPerConn))
	case len(c.Tenants) > 0:
		return c.systemError(errors.New("--tenants: only Felix has tenants"))
	case hasFelixSettings:
		return c.systemError(errors.New("--broker-set, --client-set and --transport-set are settings of Felix; " +
			"use --system-set"))
	case c.Profile != "" && c.Profile != DefaultProfile:
		return c.systemError(FactorErrorf("profile", "%s: a profile has settings of Felix; use --system-set", c.Profile))
	}
	return nil
}

// chooseThirdPartyAcks replaces "auto" in Acks where the general default does not suit the system.
// The general default, which resolveLoad applies later, is acks for single messages and none for
// batches.
func (c *Case) chooseThirdPartyAcks() {
	// If the user chose no load, it will follow from the acks. With acks, publishers wait for each
	// one, in a closed loop. Without acks they send at full speed.
	loadFollowsAcks := c.Load == LoadAuto && c.Rate == 0

	traits := c.System.Traits()
	if name, value, ok := strings.Cut(traits.NoAcks, "="); ok && c.SystemSet[name] == value {
		c.Acks = AcksNone
		return
	}
	if traits.Sessions && c.Backlog > 0 {
		traits.Acks = AcksRequired
	}
	switch traits.Acks {
	case AcksEmulated:
		mayBeClosedLoop := c.Load == LoadClosed || loadFollowsAcks
		if !mayBeClosedLoop {
			c.Acks = AcksNone
		}
	case AcksRequired:
		if c.Batch > 1 {
			c.Acks = AcksPerBatch
			if loadFollowsAcks {
				c.Load = c.fullSpeed() // the default for batches in the other systems
			}
		}
	}
}

// fullSpeed returns the automatic load of publishers that have no rate and do not wait for acks.
func (c *Case) fullSpeed() Load {
	meantToOverflow := c.Overload || len(c.Stall) > 0 || len(c.Slow) > 0
	if c.lacksBackpressure() && !meantToOverflow {
		return LoadSaturate
	}
	return LoadFlood
}

// OutrunsSubscribers reports whether the resolved case is a flood that nothing keeps from leaving its subscribers behind for good.
func (c *Case) OutrunsSubscribers() bool {
	return c.Load == LoadFlood && c.fullSpeed() == LoadSaturate && !Has(c, NoDeliveries|PausedSubscribers)
}

// lacksBackpressure reports whether the server is known to let publishers run away from the subscribers. A flood is then valid
// only as long as the publishers happen to be the slower side.
func (c *Case) lacksBackpressure() bool {
	switch c.System {
	case SystemJetStream, SystemRedis:
		return true
	case SystemNATS: // it pauses a publisher for 2 ms a message, whatever its size
		const hardlySlowedBytes = 1 << 20
		return c.MessageBytes() > hardlySlowedBytes
	}
	return c.System.Traits().KeepsBacklog()
}

// systemError appends the name of the system.
func (c *Case) systemError(err error) error {
	return fmt.Errorf("%w (--system %s)", err, c.System)
}
