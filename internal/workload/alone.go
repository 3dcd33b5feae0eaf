package workload

import (
	"errors"
	"fmt"
	"slices"
)

// Alone reports whether the case has publishers and no subscribers. A message then ends with its ack, or without acks with its
// write, and that takes the place of its delivery in rates and latencies.
func (c Case) Alone() bool { return c.NoSubscribers && c.Fanout == 0 }

// OnlyWrites reports whether the publishers of a resolved case get neither an ack nor a sign from a subscriber.
func (c Case) OnlyWrites() bool { return c.Alone() && c.Acks == AcksNone }

// Outcome returns the word for a message of a resolved case that has reached its end.
func (c Case) Outcome() string {
	switch {
	case c.OnlyWrites():
		return "written"
	case c.Alone():
		return "acked"
	}
	return "delivered"
}

// resolveAlone refuses the factors that are about subscribers, if there are none. Publishers that are alone flood by default.
// No subscriber can fall behind them, so that is also their saturating load.
func resolveAlone(c *Case) error {
	if c.NoSubscribers = c.Alone(); !c.NoSubscribers {
		return nil
	}
	if c.Probe != ProbeNone {
		return fmt.Errorf("probe %s measures deliveries, and --fanout 0 has none", c.Probe)
	}
	ofSubscribers := []string{"group_size", "sub_conns", "lead", "backlog", "fault", "burst", "tenants", "stall", "slow"}
	for i := range Factors {
		if f := &Factors[i]; slices.Contains(ofSubscribers, f.Name) && f.Level(c) != f.Level(&zeroCase) {
			return fmt.Errorf("--%s needs subscribers: leave it out, or raise --fanout 0", f.FlagName())
		}
	}
	if c.Load == LoadSaturate || c.Load == LoadAuto && c.Rate == 0 && c.Inflight == 1 {
		c.Load = LoadFlood
	}
	return nil
}

// checkOnlyWrites refuses the loads that follow the server's answers, if there are none.
func checkOnlyWrites(c *Case) error {
	if c.OnlyWrites() && (c.Load == LoadClosed || c.Ramp > 0) {
		return errors.New("--fanout 0 without acks: a closed loop or a --ramp needs an answer from the server")
	}
	return nil
}
