package claim

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"felix/internal/cells"
	"felix/internal/gate"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// Choice selects the figure to publish as a claim. A session (a directory of benchmark results) can cover several cases
// (workloads), several metrics and several arms (builds or configurations under comparison), but a claim holds one figure.
type Choice struct {
	Metric runrecord.Metric // empty selects the main metric of the case
	Words  []string         // words that the case's key must contain, such as fanout=10, or a whole key
	Arms   string           // the two arms to compare, such as "fix/before"; empty means "head/base"
}

// ChoiceError reports that a Choice matches no figure of the session, or more than one.
type ChoiceError struct{ error }

func choiceErrorf(format string, args ...any) error { return ChoiceError{fmt.Errorf(format, args...)} }

// FewestPairs is the minimum number of valid pairs (one trial of each side) for a ratio to have a 95 % confidence interval.
const FewestPairs = 6

// New builds a claim from the records of a session, one record per trial. Invalid trials are ignored. The session may hold:
//   - a comparison of arms by "matrix ab". The experiment describes the arms, and is nil for the other two kinds.
//   - a comparison by "latencydemo --against" of a case with a probe, a minimal relay that replaces the broker.
//   - unpaired trials, which give an absolute figure rather than a ratio.
func New(records []*runrecord.Record, experiment *gate.Experiment, choice Choice) (*Claim, error) {
	all, err := comparisons(records, experiment, choice.Arms)
	if err != nil {
		return nil, err
	}
	var keys []string
	var chosen []comparison
	for _, c := range all {
		keys = append(keys, c.key)
		if c.matches(choice.Words) {
			chosen = append(chosen, c)
		}
	}
	if len(chosen) != 1 {
		return nil, choiceErrorf("%d cases match, want one of:\n  %s", len(chosen), strings.Join(keys, "\n  "))
	}
	return chosen[0].claim(choice.Metric)
}

// comparison holds the trials of one case. If nothing was compared, base is "" and each pair has only its Head.
type comparison struct {
	key        string // identifies the case
	head, base string // names of the sides
	pairs      []verdict.Pair
	experiment *gate.Experiment // nil unless arms were compared
}

// matches reports whether every word occurs in the key or equals the whole key.
func (c *comparison) matches(words []string) bool {
	accepted := append(strings.Fields(c.key), c.key)
	for _, w := range words {
		if !slices.Contains(accepted, w) {
			return false
		}
	}
	return true
}

// comparisons returns the comparisons of a session, one for each case.
func comparisons(records []*runrecord.Record, experiment *gate.Experiment, arms string) ([]comparison, error) {
	if experiment != nil {
		if experiment.Bench == gate.BenchHead {
			return nil, errors.New("the session was measured with --bench head, which a claim cannot repeat: " +
				"measure it with --bench own")
		}
		if slices.ContainsFunc(experiment.Arms, func(a gate.Arm) bool { return a.Serve != "" }) {
			return nil, errors.New("the session measured the servers of another repository, which a claim cannot repeat: " +
				"share its report instead")
		}
		return betweenArms(records, experiment, arms)
	}
	if arms != "" {
		return nil, choiceErrorf("arms %s: the session has no arms", arms)
	}
	records = slices.DeleteFunc(slices.Clone(records), func(r *runrecord.Record) bool { return r.Interrupted })
	if slices.ContainsFunc(records, func(r *runrecord.Record) bool { return r.Pair != nil }) {
		return withProbes(records)
	}
	return singleTrials(records)
}

// betweenArms returns the comparisons of matrix ab.
func betweenArms(records []*runrecord.Record, experiment *gate.Experiment, arms string) ([]comparison, error) {
	names := experiment.ArmNames()
	head, base := verdict.Head, verdict.Base
	if arms != "" {
		head, base, _ = strings.Cut(arms, "/")
	}
	if !slices.Contains(names, head) || !slices.Contains(names, base) || head == base {
		return nil, choiceErrorf("arms %s/%s: want two of %s", head, base, strings.Join(names, ", "))
	}
	cases, err := verdict.Rounds(experiment.Counted(records), names, experiment.ArmFactors...)
	if err != nil {
		return nil, err
	}
	var all []comparison
	for i := range cases {
		pairs := cases[i].Between(base, head).Pairs
		pairs = slices.DeleteFunc(pairs, func(p verdict.Pair) bool { return p.Discarded }) // drop the warm-up pair
		all = append(all, comparison{key: cases[i].Name, head: head, base: base, pairs: pairs, experiment: experiment})
	}
	return all, nil
}

// withProbes returns the comparisons of latencydemo --against. It groups the trials by command line.
func withProbes(records []*runrecord.Record) ([]comparison, error) {
	var all []comparison
	var commands []string // commands[i] is the command line of all[i]
	for _, r := range records {
		if r.Pair == nil {
			return nil, errors.New("the session has both pairs and single runs: " +
				"measure each comparison in a session of its own")
		}
		command := strings.Join(r.Command, "\x00")
		i := slices.Index(commands, command)
		if i < 0 {
			i = len(commands)
			commands = append(commands, command)
			all = append(all, comparison{})
		}
		c := &all[i]
		pair := c.pair(*r.Pair)
		var repeated bool
		if r.Case.Probe == workload.ProbeNone {
			c.key, c.head = r.Case.Key, "case"
			repeated = pair.Head != nil
			pair.Head = r
		} else {
			c.base = r.Case.Probe.String()
			repeated = pair.Base != nil
			pair.Base = r
		}
		if repeated {
			return nil, fmt.Errorf("the session has two comparisons of %s: measure each one in a session of its own", c.key)
		}
	}
	for _, c := range all {
		if c.base == "" { // the comparison would be mistaken for unpaired trials
			return nil, fmt.Errorf("%s: no trial of the probe has ended", c.key)
		}
	}
	return all, nil
}

// pair returns the pair with the given index, adding the pair if necessary.
func (c *comparison) pair(index int) *verdict.Pair {
	i := slices.IndexFunc(c.pairs, func(p verdict.Pair) bool { return p.Index == index })
	if i < 0 {
		i = len(c.pairs)
		c.pairs = append(c.pairs, verdict.Pair{Index: index})
	}
	return &c.pairs[i]
}

// singleTrials groups unpaired trials by case. Each group becomes a comparison without a base. The selection of trials matches
// the tables of the analysis command.
func singleTrials(records []*runrecord.Record) ([]comparison, error) {
	byID := map[string]*runrecord.Record{}
	for _, r := range records {
		byID[r.RunID] = r
	}
	var all []comparison
	for _, cell := range cells.Group(records) {
		if len(cell.Perturbed) > 0 { // something slowed the trials down, such as a profiler
			continue
		}
		if slices.ContainsFunc(all, func(c comparison) bool { return c.key == cell.Key }) {
			return nil, fmt.Errorf("%s was measured with several builds, settings or hosts: "+
				"measure each in a session of its own, or name its runs", cell.Key)
		}
		c := comparison{key: cell.Key, head: cell.Kind}
		for _, t := range cell.Trials {
			if !t.Superseded { // a superseded trial was noisy and has been repeated on a quiet machine
				c.pairs = append(c.pairs, verdict.Pair{Head: byID[t.RunID]})
			}
		}
		all = append(all, c)
	}
	if len(all) == 0 && len(records) > 0 {
		return nil, fmt.Errorf("all trials were perturbed (%s): measure without that", strings.Join(records[0].Perturbed, ", "))
	}
	return all, nil
}

// claim computes the claim of one metric from the valid pairs. An empty m selects the main metric of the case.
func (c *comparison) claim(m runrecord.Metric) (*Claim, error) {
	valid := slices.DeleteFunc(slices.Clone(c.pairs), func(p verdict.Pair) bool {
		headOK := p.Head != nil && p.Head.Valid
		baseOK := c.base == "" || (p.Base != nil && p.Base.Valid)
		return !headOK || !baseOK
	})
	if len(valid) == 0 {
		return nil, fmt.Errorf("%s: no valid trial%s", c.key, c.firstReason())
	}
	first := valid[0]
	if m == "" {
		m = first.Head.Case.ComparedMetrics()[0]
	}
	out := &Claim{Schema: Schema, Metric: m, Host: first.Head.Host, MeasuredAt: first.Head.StartedAt}
	out.Host.Noise = nil // the noise level applies to the first trial only
	var err error
	if out.Head, err = c.side(c.head, first.Head); err != nil {
		return nil, err
	}
	if first.Base != nil {
		if first.Base.Case.Probe.Hops() == 1 {
			return nil, fmt.Errorf("probe %s has one hop, and a broker has two: compare with relay or echo-relay",
				first.Base.Case.Probe)
		}
		base, err := c.side(c.base, first.Base)
		if err != nil {
			return nil, err
		}
		out.Base = &base
		if first.Base.Case.Probe == workload.ProbeNone { // a probe has no delivery guarantees to compare
			out.Unequal = runrecord.PromiseDifference(first.Base.PromiseAs(c.base), first.Head.PromiseAs(c.head))
		}
	}
	for _, p := range valid {
		if math.IsNaN(value(m, p.Head)) || (p.Base != nil && math.IsNaN(value(m, p.Base))) {
			continue
		}
		out.Head.add(m, p.Head)
		if p.Base != nil {
			out.Base.add(m, p.Base)
		}
	}
	out.compute()
	switch {
	case out.N == 0:
		return nil, choiceErrorf("%s: no trial has a value of %s", c.key, m)
	case out.Base != nil && out.N < FewestPairs:
		return nil, fmt.Errorf("%s: %d valid pairs: want at least %d, because fewer give no 95 %% interval",
			c.key, out.N, FewestPairs)
	}
	return out, out.check()
}

// firstReason returns why the first invalid trial is invalid, as a suffix for an error message, or "" if no reason is known.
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

// side returns a Side with the configuration needed to repeat the trial r. The caller adds the values.
func (c *comparison) side(name string, r *runrecord.Record) (Side, error) {
	for _, section := range []struct {
		name     string
		settings map[string]runrecord.Setting
	}{{"broker", r.Config.Broker}, {"client", r.Config.Client}, {"transport", r.Config.Transport}} {
		for key, s := range section.settings {
			if strings.HasPrefix(s.From, "yaml ") {
				return Side{}, fmt.Errorf("%s comes from a file (%s), which other machines lack: use --%s-set %s=… instead",
					key, s.From, section.name, key)
			}
		}
	}
	s := Side{Name: name, Case: r.Case.Case, Sizes: c.sizes(name, r), Env: r.Env, Build: r.Build}
	if len(r.Config.Sockets) > 0 {
		s.GSO, s.GRO = r.Config.Sockets[0].GSO, r.Config.Sockets[0].GRO
	}
	return s, nil
}

// sizes returns the size parameters that the user requested for a trial, such as its duration. Zero fields mean the default.
func (c *comparison) sizes(side string, r *runrecord.Record) workload.Sizes {
	if c.experiment != nil {
		for _, a := range c.experiment.Arms {
			if a.Name != side || a.Grid == nil {
				continue
			}
			for _, cell := range a.Grid.Cells {
				if cell.Key() == r.Case.Key {
					return cell.Sizes
				}
			}
		}
	}
	// Without the experiment's grid, the sizes must be derived from what the trial did.
	sizes := workload.Sizes{Warmup: r.Case.Warmup, AllowUndersized: r.SizeGrade == string(workload.GradeUndersized)}
	sizes.Total = optional.OrZero(r.Case.Total)
	if r.Case.DurationNs != nil {
		sizes.Duration = time.Duration(*r.Case.DurationNs)
	}
	if r.Case.MaxDeliveries != workload.DefaultMaxDeliveries {
		sizes.MaxDeliveries = r.Case.MaxDeliveries
	}
	for _, s := range r.Config.Transport {
		if s.From == "flag --send-window" {
			sizes.SendWindow = r.Case.SendWindow
		}
	}
	return sizes
}

// add appends the value and the ID of a trial.
func (s *Side) add(m runrecord.Metric, r *runrecord.Record) {
	s.Values = append(s.Values, value(m, r))
	s.Runs = append(s.Runs, r.RunID)
}

// value returns the metric of a trial, or NaN unless the metric is positive and finite. An echo probe measures round trips, so
// its latencies are halved to be comparable with the one-way latency through a broker.
func value(m runrecord.Metric, r *runrecord.Record) float64 {
	v := m.Value(r)
	if m.Unit() == "ns" && r.Case.Probe.Echo() {
		v /= 2
	}
	if !(v > 0 && v <= math.MaxFloat64) { // 0, infinite or NaN
		return math.NaN()
	}
	return v
}
