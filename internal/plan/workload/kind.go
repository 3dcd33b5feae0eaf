package workload

import (
	"fmt"
	"slices"
	"time"

	"felix/internal/plan/levels"
)

// RunKind holds the rules of one kind of run: which cases have it, what it cannot be combined with, and how long it takes.
//
// A layer that has code for single kinds, such as their results or what their clients do, has one table with the kind as its key,
// and a row for every kind. All other code asks for a Property, or for a field of a row. If it must treat a kind differently and
// finds neither, the rows get one that says how.
type RunKind struct {
	Name string // in exports
	// Joins says that the kind changes a run of another kind. Of the kinds that do not, a case has exactly one, which leads.
	Joins bool

	properties Property // all that it has, joined with |

	has       func(*Case) bool
	excludes  []exclusion
	refuses   map[Use]Refusal
	resolve   func(*Case)       // sets defaults before the load is resolved; may be nil
	check     func(*Case) error // of the resolved case; may be nil
	batchAcks Acks              // the default for batches of several messages; zero = none

	// The rest counts only in the kind that leads.

	// Length estimates the time of a measurement that only the kind's own course ends, given --duration or 0. It is nil if
	// --total and --duration end it.
	Length   func(c *Case, duration time.Duration) time.Duration
	Overtime time.Duration // how much longer a trial may wait before it gives up by itself
	Shorten  string        // tells the user how to get a shorter run; "" if the usual flags do that
}

// RunKinds lists every kind of run. The first one that a case has, and that does not join another, leads.
var RunKinds = []*RunKind{
	RampRun, ConsumeRun, BacklogRun, FaultRun, ConnectRun, ThroughputRun, LatencyRun, AloneRun, ReplyRun, IdleRun, ChurnRun,
	StepsRun,
}

// ThroughputRun publishes as fast as the system allows.
var ThroughputRun = &RunKind{Name: "throughput", has: (*Case).MeasuresThroughput, properties: RateResult}

// LatencyRun times the messages of any other load.
var LatencyRun = &RunKind{Name: "latency", has: func(*Case) bool { return true }, properties: LatencyResult}

// RampRun raises its rate until the system falls behind.
var RampRun = &RunKind{
	Name:       "capacity",
	properties: RateResult | VaryingRate | PlannedPileUp | PlannedOverrun | LastingChange,
	has:        func(c *Case) bool { return c.Ramp > 0 },
	refuses: map[Use]Refusal{
		UseAgainst:      {"--against cannot be used with --ramp", WithoutProbeHint + ", and give the probe a ramp in a run of its own"},
		UseReconnecting: {Text: "an outage would pass for the capacity"},
		UseLatencyLimit: {
			"a ramp fills the queues on purpose, so it has no latency",
			"leave --ramp out; latencydemo capacity finds the highest rate that keeps a limit",
		},
	},
	Shorten: "lower --ramp, or raise --rate",
}

// KindOf returns the kind that leads in c.
func KindOf(c *Case) *RunKind {
	return RunKinds[slices.IndexFunc(RunKinds, func(k *RunKind) bool { return !k.Joins && k.has(c) })]
}

// KindsOf returns the kind that leads in c, followed by those that join it.
func KindsOf(c *Case) []*RunKind {
	kinds := []*RunKind{KindOf(c)}
	for _, k := range RunKinds {
		if k.Joins && k.has(c) {
			kinds = append(kinds, k)
		}
	}
	return kinds
}

// Use is something outside a case that a kind of run may rule out.
type Use int

const (
	UseTotal        Use = iota // --total
	UseTracing                 // following messages through their stages
	UseAgainst                 // --against
	UseCanary                  // --canary
	UseSearch                  // a search for the capacity
	UseTurns                   // trials that publish alternately
	UseKeptServer              // one server for several trials
	UseCeiling                 // giving the result as a share of a probe's
	UseDuration                // --duration
	UseReconnecting            // going on after an outage that nobody has planned
	UseLatencyLimit            // a --limit on the latency of messages or acks
)

// WithoutProbeHint is the hint for a case that no probe can stand beside.
const WithoutProbeHint = "leave --against and --pairs out"

// Refusal says why a Use is ruled out. It has a hint if the user can ask for that use.
type Refusal struct{ Text, Hint string }

// Refuses returns why a kind of c rules out the use, or nil if none does.
func Refuses(c *Case, use Use) *Refusal {
	for _, k := range KindsOf(c) {
		if refusal, found := k.refuses[use]; found {
			return &refusal
		}
	}
	return nil
}

// exclusion names factors that a kind of run cannot have.
type exclusion struct {
	factors []string
	blamed  string // the factor whose flag begins the error; if "", format begins with the excluded one
	format  string // of the error; %s is the excluded factor as the user gives it
}

func (e exclusion) check(c *Case) error {
	for _, name := range e.factors {
		f := FindFactor(name)
		if f.Level(c) == f.Level(&zeroCase) {
			continue
		}
		given := "--" + f.FlagName()
		if name == ProbeWord {
			given = ProbeWord + " " + f.Level(c)
		}
		if e.blamed == "" {
			return &FactorError{Factor: name, Err: fmt.Errorf(e.format, given)}
		}
		return FactorErrorf(e.blamed, e.format, given)
	}
	return nil
}

// resolveKinds refuses the factors that the kinds of c exclude, and lets the kinds set their defaults.
func resolveKinds(c *Case) error {
	for _, k := range RunKinds {
		if !k.has(c) { // of two that would lead, either may exclude the other
			continue
		}
		for _, e := range k.excludes {
			if err := e.check(c); err != nil {
				return err
			}
		}
		if k.resolve != nil {
			k.resolve(c)
		}
	}
	return nil
}

// checkKinds lets the kinds of c check it, once its load is resolved.
func checkKinds(c *Case) error {
	for _, k := range KindsOf(c) {
		if k.check == nil {
			continue
		}
		if err := k.check(c); err != nil {
			return err
		}
	}
	return nil
}

// CheckOnPath returns why the case makes no sense if its subscribers read another stream than its publishers write, or nil. The
// case need not be resolved.
func CheckOnPath(c *Case) error {
	const oneServer = "it tests one server, and not what lies between the streams"
	refuse := func(factor, why string) error {
		return FactorErrorf(factor, "cannot be used with --sub-stream: %s", why)
	}
	switch {
	case c.System == SystemFelix:
		return fmt.Errorf("--sub-stream: %s cannot be an end of a path", c.System)
	case c.Alone():
		return FactorErrorf("fanout", "0 cannot be used with --sub-stream: nobody would read the far end")
	case c.Reply:
		return refuse("reply", "a path leads one way")
	case c.Backlog != 0:
		return refuse("backlog", oneServer)
	case c.HasCrowd():
		return refuse(c.crowdFactor(), oneServer)
	case len(c.Stall) > 0:
		return refuse("stall", oneServer)
	case c.Slow.HasRate():
		return refuse("slow", "a rate tests one server; a time for each message, as *:5ms, works on a path")
	case c.Link != levels.Link{}:
		return refuse("link", "the bench cannot slow the connections of what lies between the streams")
	}
	return nil
}
