package workload

import (
	"cmp"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/small/optional"
)

// Resolve returns the case with all defaults and "auto" values filled in. If a factor is invalid,
// the error names its flag.
func (c Case) Resolve() (Case, error) {
	// Each step relies on the fields that the earlier steps resolved. A "resolve" step may set
	// fields; a "check" step only validates them.
	steps := []func(*Case) error{
		(*Case).resolveCounts,
		resolveRateProfile,
		resolveMaxRate,
		resolveKinds,
		resolveGroups,
		resolveContent,
		(*Case).resolveOverload,
		(*Case).resolveSubConns,
		(*Case).resolveWork,
		(*Case).checkPayload,
		resolveBacklog,
		(*Case).checkRate,
		// The system and the probe may dictate the load and the acks, so they precede resolveLoad.
		(*Case).resolveSystem,
		(*Case).resolveProbe,
		(*Case).resolveLoad,
		checkKinds,
		(*Case).checkLink,
		(*Case).checkSetup,
		(*Case).resolvePlacement,
	}
	mayBeLone := c.leavesLoopOpen()
	for _, step := range steps {
		if err := step(&c); err != nil {
			return c, err
		}
	}
	c.Lone = mayBeLone && c.canBeLone()
	c.resolveAwake()
	respellSettings(&c)
	c.Profile = cmp.Or(c.Profile, DefaultProfile)
	return c, nil
}

// resolveCounts fills in the default of each count and checks its range. It leaves the default of Inflight to resolveLoad, because
// the automatic load depends on whether that is given.
func (c *Case) resolveCounts() error {
	inflight := c.Inflight
	for i := range Factors {
		if err := Factors[i].resolveRange(c); err != nil {
			return err
		}
	}
	c.Inflight = inflight
	return nil
}

// resolveSubConns defaults to one connection per subscriber, which is also the maximum.
func (c *Case) resolveSubConns() error {
	subscribers := c.SubscribersPerStream() * c.Streams
	c.SubConns = cmp.Or(c.SubConns, subscribers)
	if c.SubConns < 0 || c.SubConns > subscribers {
		product := "fanout x streams"
		if c.Members() > 1 {
			product += " x group size"
		}
		return FactorErrorf("sub_conns", "%d: want 1 to %s = %d", c.SubConns, product, subscribers)
	}
	return nil
}

// checkPayload checks the size of a message, and that a whole batch fits into a frame.
func (c *Case) checkPayload() error {
	switch {
	case c.Payload < 0 || c.Payload > MaxPayload:
		return FactorErrorf("payload", "%d: want 0 or %d to %d bytes", c.Payload, StampBytes, MaxPayload)
	case c.Payload > 0 && c.Payload < StampBytes:
		return FactorErrorf("payload", "%d: every message carries a stamp of %d bytes: "+
			"want 0, for the stamp alone, or at least %d", c.Payload, StampBytes, StampBytes)
	}
	const lengthBytes = 4 // length prefix of each message in a publish frame
	const maxPublishBytes = MaxPayload + lengthBytes
	largest := c.LargestMessage()
	publishBytes := c.Batch * (largest + lengthBytes)
	if publishBytes > maxPublishBytes {
		return FactorErrorf("batch", "%d with --payload %d: a publish would have %d bytes, "+
			"want at most %d (16 MiB minus names)", c.Batch, largest, publishBytes, maxPublishBytes)
	}
	return nil
}

// resolveMaxRate replaces --rate max by the load that it stands for.
func resolveMaxRate(c *Case) error {
	if c.Rate != levels.MaxRate {
		return nil
	}
	if c.Load != LoadAuto && c.Load != LoadSaturate {
		return FactorErrorf("rate", "max cannot be used with --load %s: it means --load saturate", c.Load)
	}
	c.Rate, c.Load = 0, LoadSaturate
	return nil
}

// checkRate accepts a positive rate, or 0 for no fixed rate.
func (c *Case) checkRate() error {
	if !optional.Finite(c.Rate) || c.Rate < 0 {
		return FactorErrorf("rate", "%v: want messages per second, more than 0", c.Rate)
	}
	return nil
}

// resolveLoad replaces "auto" in Acks and Load.
func (c *Case) resolveLoad() error {
	if c.Acks == AcksAuto {
		c.Acks = AcksNone
		for _, k := range KindsOf(c) {
			c.Acks = cmp.Or(k.batchAcks, c.Acks)
		}
		if c.Batch == 1 {
			c.Acks = AcksPerMessage
		}
	}
	if c.Load == LoadAuto {
		switch {
		case c.Rate > 0:
			c.Load = LoadOpen
		case c.Acks != AcksNone:
			c.Load = LoadClosed
		default:
			c.Load = c.fullSpeed()
		}
	}
	c.Inflight = cmp.Or(c.Inflight, 1)
	return c.checkFactorsFitLoad()
}

// checkFactorsFitLoad rejects the factors that do not apply to the resolved load.
func (c *Case) checkFactorsFitLoad() error {
	openLoop := c.Load == LoadOpen
	canRamp := openLoop && len(c.Tenants) == 0
	ramp := time.Duration(c.Ramp)
	rampInRange := minRamp <= ramp && ramp <= maxRamp
	switch {
	case openLoop && c.Rate == 0:
		return FactorErrorf("load", "open needs --rate, in messages per second")
	case !openLoop && c.Rate > 0:
		return FactorErrorf("rate", "%v cannot be used with --load %s, only with --load open", rateValue{c}, c.Load)
	case ramp > 0 && !canRamp:
		return FactorErrorf("ramp", "%s needs --rate, the messages per second at its start, "+
			"and cannot be used with --tenants", c.Ramp)
	case ramp != 0 && !rampInRange:
		return FactorErrorf("ramp", "%s: want %v to %v", c.Ramp, minRamp, maxRamp)
	case !openLoop && c.Arrival != ArrivalConstant:
		return c.arrivalError()
	case c.Load != LoadClosed && c.Inflight != 1, c.Load == LoadFlood && c.Works(): // only --inflight keeps such a case from saturating
		return c.inflightError()
	}
	return c.checkLead()
}

func (c *Case) arrivalError() error {
	return FactorErrorf("arrival", "%s cannot be used with --load %s, only with --rate", c.Arrival, c.Load)
}

func (c *Case) inflightError() error {
	return FactorErrorf("inflight", "%d cannot be used with --load %s, only with --load closed", c.Inflight, c.Load)
}

// checkLead checks that a lead belongs to a saturating load and holds a batch.
func (c *Case) checkLead() error {
	batchBytes := int64(c.Batch * c.LargestMessage())
	switch {
	case c.Lead == 0:
		return nil
	case c.Load != LoadSaturate:
		return FactorErrorf("lead", "%s cannot be used with --load %s, only with --load saturate", c.Lead, c.Load)
	case int64(c.Lead) < batchBytes:
		return FactorErrorf("lead", "%s: want at least one batch, %s", c.Lead, levels.ShortSize(batchBytes))
	}
	return nil
}

// checkLink validates the simulated network, which is only available on a single machine.
func (c *Case) checkLink() error {
	if err := c.Link.Check(); err != nil {
		return FactorErrorf("link", "%w", err)
	}
	if c.Link != (levels.Link{}) && c.Topology == TopologyCluster {
		return FactorErrorf("link", "%s with --topology cluster: a real network lies between the machines", c.Link)
	}
	return nil
}
