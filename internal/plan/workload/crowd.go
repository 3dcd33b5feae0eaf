package workload

import (
	"cmp"
	"math"
	"time"

	"felix/internal/plan/levels"
)

// The crowd is the clients beside those of the load. Three kinds of run have one.

// IdleRun keeps further connections open beside any load.
var IdleRun = &RunKind{
	Name:     "idle connections",
	Joins:    true,
	has:      func(c *Case) bool { return c.IdleConns > 0 && c.ConnectRate == 0 },
	excludes: []exclusion{{unfitForCrowds, "idle_conns", "cannot be used with %s"}},
	refuses:  crowdRefusals,
	check:    checkCrowdTopology,
}

// ChurnRun lets clients come and go beside any load.
var ChurnRun = &RunKind{
	Name:       "churn",
	Joins:      true,
	properties: TimedConnects | PassingClients,
	has:        func(c *Case) bool { return c.Churn != 0 },
	excludes:   []exclusion{{unfitForCrowds, "churn", "cannot be used with %s"}},
	refuses:    crowdRefusals,
	check:      func(c *Case) error { return cmp.Or(checkCrowdRate("churn", c.Churn), checkCrowdTopology(c)) },
}

// ConnectRun opens the idle connections on a schedule, and measures their arrival. A light load runs beside it.
var ConnectRun = &RunKind{
	Name:       "connecting",
	properties: TimedConnects,
	has:        func(c *Case) bool { return c.ConnectRate != 0 },
	excludes: []exclusion{
		{append([]string{"churn", "ramp", "backlog", "burst"}, unfitForCrowds...), "connect_rate", "cannot be used with %s"},
	},
	refuses: map[Use]Refusal{
		UseTotal: {
			"--connect-rate cannot be used with --total: the run ends when all clients have connected",
			"leave --total out; --idle-conns sets the number of clients",
		},
		UseReconnecting: {Text: "an outage would pass for slow connections"},
		UseCanary:       {"it slows publishers, not connections", "leave --canary out"},
		UseSearch:       {"a search for the capacity cannot have a --connect-rate", "leave --connect-rate out"},
		UseAgainst:      crowdRefusals[UseAgainst],
		UseTurns:        crowdRefusals[UseTurns],
		UseCeiling:      crowdRefusals[UseCeiling],
	},
	resolve: resolveConnecting,
	check:   checkConnecting,
	Length: func(c *Case, duration time.Duration) time.Duration {
		return max(duration, time.Duration(float64(c.CrowdConns(duration))/c.ConnectRate*float64(time.Second)))
	},
	Shorten: "lower --idle-conns, or raise --connect-rate",
}

var unfitForCrowds = []string{ProbeWord, "fault", "tenants", "link"}

var crowdRefusals = map[Use]Refusal{
	UseAgainst: {"--against cannot be used with a crowd: a probe has none", WithoutProbeHint},
	UseTurns:   {Text: "a crowd does not rest while another trial has its turn"},
	UseCeiling: {Text: "a probe has no crowd"},
}

const (
	minCrowdRate, maxCrowdRate = 0.01, 100_000 // clients a second
	// connectingLoad is the default rate of messages in a ConnectRun. It shows whether the server still delivers, and adds little
	// to its CPU time.
	connectingLoad = 10
	// connectingTime is how long clients connect if neither their number nor a duration is given.
	connectingTime = 10 * time.Second
)

// MaxUnderWay is how many clients of a crowd may have started and not finished.
const MaxUnderWay = 2048

// CrowdFlag returns a flag by which the case asks for a crowd, or "" if it has none.
func (c Case) CrowdFlag() string {
	if !c.HasCrowd() {
		return ""
	}
	return "--" + withHyphens(c.crowdFactor())
}

// crowdFactor is like CrowdFlag, but returns the name of the factor.
func (c Case) crowdFactor() string {
	switch {
	case c.ConnectRate != 0:
		return "connect_rate"
	case c.IdleConns > 0:
		return "idle_conns"
	case c.Churn != 0:
		return "churn"
	}
	return ""
}

// HasCrowd reports whether the case has clients beside those of its load.
func (c Case) HasCrowd() bool { return c.crowdFactor() != "" }

// CrowdConns returns how many connections of the crowd stay until the end of a trial, given its --duration or 0.
func (c Case) CrowdConns(duration time.Duration) int {
	if c.IdleConns > 0 || c.ConnectRate == 0 {
		return c.IdleConns
	}
	conns := math.Round(c.ConnectRate * cmp.Or(duration, connectingTime).Seconds())
	return int(max(1, min(conns, math.MaxInt32)))
}

// CrowdConnsAtStart returns how many connections of the crowd are open before the warm-up. The others are made on a schedule.
func CrowdConnsAtStart(c *Case) int {
	if c.ConnectRate != 0 {
		return 0
	}
	return c.IdleConns
}

// MostCrowdConns returns how many connections the crowd of c can have at once, whatever the --duration.
func MostCrowdConns(c *Case) int {
	switch {
	case c.ConnectRate > 0 && c.IdleConns == 0: // the duration decides
		return MaxClients
	case c.Churn > 0:
		return c.IdleConns + MaxUnderWay
	}
	return c.IdleConns
}

func resolveConnecting(c *Case) {
	if c.Load == LoadAuto && c.Rate == 0 {
		c.Rate = connectingLoad
	}
}

func checkConnecting(c *Case) error {
	if c.Load != LoadOpen {
		return FactorErrorf("connect_rate", "cannot be used with --load %s, only beside a fixed --rate", c.Load)
	}
	return cmp.Or(checkCrowdRate("connect_rate", c.ConnectRate), checkCrowdTopology(c))
}

func checkCrowdRate(factor string, rate float64) error {
	if minCrowdRate <= rate && rate <= maxCrowdRate {
		return nil
	}
	return FactorErrorf(factor, "%s: want %v to %d clients a second", (*levels.PerSecond)(&rate), minCrowdRate, maxCrowdRate)
}

func checkCrowdTopology(c *Case) error {
	if c.Topology == TopologyCluster {
		return FactorErrorf(c.crowdFactor(), "cannot be used with --topology cluster: no rank plays the crowd")
	}
	return nil
}
