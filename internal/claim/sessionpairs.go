package claim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/gate"
	"felix/internal/runrecord"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// comparison holds the trials of one case. If nothing was compared, base is "" and each pair has
// only its Head.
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
		if err := checkRepeatable(experiment); err != nil {
			return nil, err
		}
		return betweenArms(records, experiment, arms)
	}
	if arms != "" {
		return nil, choiceErrorf("arms %s: the session has no arms", arms)
	}
	var ended []*runrecord.Record
	paired := false
	for _, r := range records {
		if r.Interrupted {
			continue
		}
		ended = append(ended, r)
		if r.Pair != nil {
			paired = true
		}
	}
	if paired {
		return withProbes(ended)
	}
	return singleTrials(ended)
}

// checkRepeatable fails if the experiment was set up in a way that a claim cannot describe.
func checkRepeatable(experiment *gate.Experiment) error {
	if experiment.Bench == gate.BenchHead {
		return errors.New("the session was measured with --bench head, which a claim cannot repeat: " +
			"measure it with --bench own")
	}
	if slices.ContainsFunc(experiment.Arms, func(a gate.Arm) bool { return a.Serve != "" }) {
		return errors.New("the session measured the servers of another repository, which a claim cannot repeat: " +
			"share its report instead")
	}
	return nil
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
		all = append(all, comparison{
			key:        cases[i].Name,
			head:       head,
			base:       base,
			pairs:      slices.DeleteFunc(pairs, isWarmUp),
			experiment: experiment,
		})
	}
	return all, nil
}

func isWarmUp(p verdict.Pair) bool { return p.Discarded }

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
		if err := all[i].addPaired(r); err != nil {
			return nil, err
		}
	}
	for _, c := range all {
		if c.base == "" { // the comparison would be mistaken for unpaired trials
			return nil, fmt.Errorf("%s: no trial of the probe has ended", c.key)
		}
	}
	return all, nil
}

// addPaired puts a trial of latencydemo --against into its pair. The probe is the base, and the
// case itself is the head.
func (c *comparison) addPaired(r *runrecord.Record) error {
	pair := c.pair(*r.Pair)
	var replaced *runrecord.Record
	if r.Case.Probe == workload.ProbeNone {
		c.key = r.Case.Key
		c.head = "case"
		replaced = pair.Head
		pair.Head = r
	} else {
		c.base = r.Case.Probe.String()
		replaced = pair.Base
		pair.Base = r
	}
	if replaced != nil {
		return fmt.Errorf("the session has two comparisons of %s: measure each one in a session of its own", c.key)
	}
	return nil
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

// singleTrials groups unpaired trials by case. Each group becomes a comparison without a base.
// The selection of trials matches the tables of the analysis command.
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
		return nil, fmt.Errorf("all trials were perturbed (%s): measure without that",
			strings.Join(records[0].Perturbed, ", "))
	}
	return all, nil
}
