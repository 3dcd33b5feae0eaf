package workload

// AloneRun has publishers and no subscribers.
var AloneRun = &RunKind{
	Name:       "publishing alone",
	Joins:      true,
	properties: NoDeliveries | EndAtPublishers,
	has:        (*Case).Alone,
	excludes: []exclusion{
		{[]string{ProbeWord}, "", "%s measures deliveries, and --fanout 0 has none"},
		{
			[]string{"group_size", "sub_conns", "lead", "backlog", "burst", "tenants", "stall", "slow"},
			"", "%s needs subscribers: leave it out, or raise --fanout 0",
		},
	},
	refuses: map[Use]Refusal{
		UseTracing: {"--trace-every follows a message to a subscriber, and --fanout 0 has none", "leave --trace-every out"},
	},
	resolve:   resolveAlone,
	check:     checkOnlyWrites,
	batchAcks: AcksPerBatch,
}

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

// resolveAlone makes publishers that are alone flood by default. No subscriber can fall behind them, so that is also their
// saturating load.
func resolveAlone(c *Case) {
	if c.Load == LoadSaturate || c.Load == LoadAuto && c.Rate == 0 && c.Inflight == 0 {
		c.Load = LoadFlood
	}
}

// checkOnlyWrites refuses the loads that follow the server's answers, if there are none.
func checkOnlyWrites(c *Case) error {
	if c.OnlyWrites() && (c.Load == LoadClosed || c.Ramp > 0) {
		return FactorErrorf("fanout", "0 without acks: a closed loop or a --ramp needs an answer from the server")
	}
	return nil
}
