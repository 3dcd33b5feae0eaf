package workload

import (
	"errors"
	"fmt"
)

// resolveOverload validates the parameters that can push the system under test beyond its capacity, and sets the fields
// that follow from them:
//   - A burst sends all messages at once. It sets Load and Acks.
//   - A payload mix and tenants make the load uneven. They set Payload and Rate.
//   - Stalled and slow subscribers limit what can be delivered.
//
// The numbers of publishers, streams and subscribers must already be resolved.
func (c *Case) resolveOverload() error {
	// A probe, the minimal stand-in for the broker, supports none of these parameters.
	if c.Probe != ProbeNone {
		for i := range Factors {
			if f := &Factors[i]; f.Overload && f.Level(c) != "" {
				return fmt.Errorf("--%s cannot be used with probe %s", f.FlagName(), c.Probe)
			}
		}
	}
	if err := c.resolveBurst(); err != nil {
		return err
	}
	if len(c.PayloadMix) > 0 {
		c.Payload = c.PayloadMix.Mean() // for code that needs a single message size
	}
	if err := c.resolveTenants(); err != nil {
		return err
	}
	for _, s := range c.Stall {
		if err := s.Which.check("stall", c); err != nil {
			return err
		}
	}
	for _, s := range c.Slow {
		if err := s.Which.check("slow", c); err != nil {
			return err
		}
	}
	return nil
}

// resolveBurst validates Burst. If Burst is set, it selects LoadBurst without acks.
func (c *Case) resolveBurst() error {
	const maxBurst = 100_000_000 // messages
	switch {
	case c.Burst < 0 || c.Burst > maxBurst:
		return fmt.Errorf("--burst %d: want 1 to %d messages", c.Burst, maxBurst)
	case c.Burst == 0 && c.Load == LoadBurst:
		return errors.New("--load burst needs --burst, the number of messages")
	case c.Burst == 0:
		return nil
	case c.Rate > 0 || len(c.Tenants) > 0:
		return errors.New("--burst cannot be used with --rate or --tenants: a burst publishes everything at once")
	case c.Load != LoadAuto && c.Load != LoadBurst:
		return fmt.Errorf("--burst cannot be used with --load %s", c.Load)
	case c.Acks != AcksAuto && c.Acks != AcksNone:
		return fmt.Errorf("--burst cannot be used with --acks %s: a burst does not wait for acks", c.Acks)
	}
	c.Load, c.Acks = LoadBurst, AcksNone
	return nil
}

// resolveTenants sets Rate to the sum of the tenants' rates, if the case has tenants.
func (c *Case) resolveTenants() error {
	if len(c.Tenants) == 0 {
		return nil
	}
	sum := c.Tenants.rate()
	switch {
	case c.Rate != 0 && c.Rate != sum:
		return fmt.Errorf("--rate %v cannot be used with --tenants %s: each tenant has its own rate", c.Rate,
			c.Tenants)
	case c.Topology == TopologyExternal:
		return errors.New("--tenants cannot be used with --topology external: its --token is valid for one tenant")
	}
	c.Rate = sum
	return nil
}
