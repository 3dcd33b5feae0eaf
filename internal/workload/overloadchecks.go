package workload

import (
	"errors"
	"fmt"
)

// resolveOverload validates the parameters that can push the system under test beyond its capacity,
// and sets the fields that follow from them:
//   - A burst sends all messages at once. It sets Load and Acks.
//   - A payload mix varies the size of the messages. It sets Payload.
//   - Tenants compete for the broker, each at its own rate. They set Rate.
//   - Stalled and slow subscribers limit what can be delivered.
//
// The numbers of publishers, streams and subscribers must already be resolved.
func (c *Case) resolveOverload() error {
	if err := c.checkNoOverloadWithProbe(); err != nil {
		return err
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
	return c.checkSlowSubscribersExist()
}

// checkNoOverloadWithProbe rejects every overload parameter if the case measures a probe. A probe is
// a minimal stand-in for the broker, and supports none of them.
func (c *Case) checkNoOverloadWithProbe() error {
	if c.Probe == ProbeNone {
		return nil
	}
	for _, factor := range Factors {
		if factor.Overload && factor.Level(c) != "" {
			return fmt.Errorf("--%s cannot be used with probe %s", factor.FlagName(), c.Probe)
		}
	}
	return nil
}

// resolveBurst validates Burst. If Burst is set, it selects LoadBurst without acks.
func (c *Case) resolveBurst() error {
	if c.Burst == 0 {
		if c.Load == LoadBurst {
			return errors.New("--load burst needs --burst, the number of messages")
		}
		return nil
	}
	const maxBurst = 100_000_000 // messages
	switch {
	case c.Burst < 0 || c.Burst > maxBurst:
		return fmt.Errorf("--burst %d: want 1 to %d messages", c.Burst, maxBurst)
	case c.Rate > 0 || len(c.Tenants) > 0:
		return errors.New("--burst cannot be used with --rate or --tenants: a burst publishes everything at once")
	case c.Load != LoadAuto && c.Load != LoadBurst:
		return fmt.Errorf("--burst cannot be used with --load %s", c.Load)
	case c.Acks != AcksAuto && c.Acks != AcksNone:
		return fmt.Errorf("--burst cannot be used with --acks %s: a burst does not wait for acks", c.Acks)
	}
	c.Load = LoadBurst
	c.Acks = AcksNone
	return nil
}

// resolveTenants sets Rate to the sum of the tenants' rates, if the case has tenants.
func (c *Case) resolveTenants() error {
	if len(c.Tenants) == 0 {
		return nil
	}
	sum := c.Tenants.totalRate()
	switch {
	case c.Rate != 0 && c.Rate != sum:
		return fmt.Errorf("--rate %v cannot be used with --tenants %s: each tenant has its own rate",
			c.Rate, c.Tenants)
	case c.Topology == TopologyExternal:
		return errors.New("--tenants cannot be used with --topology external: its --token is valid for one tenant")
	}
	c.Rate = sum
	return nil
}

// checkSlowSubscribersExist rejects a --stall or --slow flag that names a subscriber that the case
// does not have.
func (c *Case) checkSlowSubscribersExist() error {
	for _, stall := range c.Stall {
		if err := stall.Which.checkExists("stall", c); err != nil {
			return err
		}
	}
	for _, slow := range c.Slow {
		if err := slow.Which.checkExists("slow", c); err != nil {
			return err
		}
	}
	return nil
}
