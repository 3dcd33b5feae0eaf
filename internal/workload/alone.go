package workload

import (
	"errors"
	"fmt"
	"slices"
)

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
