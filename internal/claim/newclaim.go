package claim

import (
	"fmt"
	"math"
	"strings"

	"felix/internal/gate"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// Choice selects the one figure of a session to publish as a claim.
//
// A session is a directory of benchmark results. It can cover several workloads, called cases, and
// several metrics. It can also compare several builds or configurations, called arms.
type Choice struct {
	Metric runrecord.Metric // empty selects the main metric of the case
	Words  []string         // words that the case's key must contain, such as fanout=10, or a whole key
	Arms   string           // the two arms to compare, such as "fix/before"; empty means "head/base"
}

// ChoiceError reports that a Choice matches no figure of the session, or more than one.
type ChoiceError struct{ error }

func choiceErrorf(format string, args ...any) error {
	return ChoiceError{fmt.Errorf(format, args...)}
}

// FewestPairs is the minimum number of valid pairs for a ratio to have a 95 % confidence interval.
// A pair is one trial of each side, head and base.
const FewestPairs = 6

// New builds a claim from the records of a session, one record per trial. Invalid trials are
// ignored. The session may hold:
//   - a comparison of arms by "matrix ab". The experiment describes the arms, and is nil for the
//     other two kinds.
//   - a comparison by "latencydemo --against" of a case with a probe, a minimal relay that
//     replaces the broker.
//   - unpaired trials, which give an absolute figure rather than a ratio.
func New(records []*runrecord.Record, experiment *gate.Experiment, choice Choice) (*Claim, error) {
	all, err := comparisons(records, experiment, choice.Arms)
	if err != nil {
		return nil, err
	}
	chosen, err := chooseCase(all, choice.Words)
	if err != nil {
		return nil, err
	}
	return chosen.claim(choice.Metric)
}

// chooseCase returns the only comparison that matches the words.
func chooseCase(all []comparison, words []string) (*comparison, error) {
	var keys []string
	var chosen []comparison
	for _, c := range all {
		keys = append(keys, c.key)
		if c.matches(words) {
			chosen = append(chosen, c)
		}
	}
	if len(chosen) != 1 {
		return nil, choiceErrorf("%d cases match, want one of:\n  %s",
			len(chosen), strings.Join(keys, "\n  "))
	}
	return &chosen[0], nil
}

// claim computes the claim of one metric from the valid pairs. An empty metric selects the main
// metric of the case.
func (c *comparison) claim(metric runrecord.Metric) (*Claim, error) {
	valid := c.validPairs()
	if len(valid) == 0 {
		return nil, fmt.Errorf("%s: no valid trial%s", c.key, c.firstReason())
	}
	first := valid[0]
	if metric == "" {
		metric = first.Head.Case.ComparedMetrics()[0]
	}
	out, err := c.emptyClaim(metric, first)
	if err != nil {
		return nil, err
	}
	for _, pair := range valid {
		out.addPair(pair)
	}
	out.compute()
	switch {
	case out.N == 0:
		return nil, choiceErrorf("%s: no trial has a value of %s", c.key, metric)
	case out.Base != nil && out.N < FewestPairs:
		return nil, fmt.Errorf("%s: %d valid pairs: want at least %d, because fewer give no 95 %% interval",
			c.key, out.N, FewestPairs)
	}
	return out, out.check()
}

// validPairs returns the pairs in which every side has a valid trial.
func (c *comparison) validPairs() []verdict.Pair {
	needsBase := c.base != ""
	var valid []verdict.Pair
	for _, p := range c.pairs {
		if isValid(p.Head) && (!needsBase || isValid(p.Base)) {
			valid = append(valid, p)
		}
	}
	return valid
}

func isValid(r *runrecord.Record) bool { return r != nil && r.Valid }

// firstReason returns why the first invalid trial is invalid, as a suffix for an error message, or
// "" if no reason is known.
func (c *comparison) firstReason() string {
	for _, p := range c.pairs {
		for _, r := range []*runrecord.Record{p.Head, p.Base} {
			if r != nil && !r.Valid && len(r.Reasons) > 0 {
				return ": " + r.Reasons[0]
			}
		}
	}
	return ""
}

// emptyClaim returns a claim that has no values yet, only the conditions under which the first
// pair was measured.
func (c *comparison) emptyClaim(metric runrecord.Metric, first verdict.Pair) (*Claim, error) {
	head, err := c.side(c.head, first.Head)
	if err != nil {
		return nil, err
	}
	out := &Claim{
		Schema:     Schema,
		Metric:     metric,
		Head:       head,
		Host:       first.Head.Host,
		MeasuredAt: first.Head.StartedAt,
	}
	out.Host.Noise = nil // the noise level applies to the first trial only
	if first.Base == nil {
		return out, nil
	}

	probe := first.Base.Case.Probe
	if probe.Hops() == 1 {
		return nil, fmt.Errorf("probe %s has one hop, and a broker has two: compare with relay or echo-relay", probe)
	}
	base, err := c.side(c.base, first.Base)
	if err != nil {
		return nil, err
	}
	out.Base = &base
	if probe == workload.ProbeNone { // a probe has no delivery guarantees to compare
		out.Unequal = runrecord.PromiseDifference(first.Base.PromiseAs(c.base), first.Head.PromiseAs(c.head))
	}
	return out, nil
}

// addPair adds the trials of a pair to their sides, unless one of them has no value of the metric.
func (c *Claim) addPair(p verdict.Pair) {
	if math.IsNaN(value(c.Metric, p.Head)) {
		return
	}
	if p.Base != nil && math.IsNaN(value(c.Metric, p.Base)) {
		return
	}
	c.Head.add(c.Metric, p.Head)
	if p.Base != nil {
		c.Base.add(c.Metric, p.Base)
	}
}

// add appends the value and the ID of a trial.
func (s *Side) add(m runrecord.Metric, r *runrecord.Record) {
	s.Values = append(s.Values, value(m, r))
	s.Runs = append(s.Runs, r.RunID)
}

// value returns the metric of a trial, or NaN unless the metric is positive and finite.
func value(m runrecord.Metric, r *runrecord.Record) float64 {
	v := m.Value(r)
	if m.Info().Kind == runrecord.LatencyMetric && r.Case.Probe.Echo() {
		v /= 2 // an echo probe measures round trips, but the latency through a broker is one-way
	}
	if v <= 0 || !optional.Finite(v) {
		return math.NaN()
	}
	return v
}
