package verdict

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"felix/internal/runrecord"
)

// ArmCell holds all measurements of one benchmark case, for any number of arms. An arm is one of the
// versions being compared. Between reduces an ArmCell to a Cell, which has exactly two arms.
type ArmCell struct {
	Name   string
	Case   runrecord.Case
	Rounds []Round // ordered by index
}

// Round is one benchmark run, or trial, of each arm. With two arms, it is called a Pair.
type Round struct {
	Index     int
	Trials    map[string]*runrecord.Record  // by arm
	Sentinels map[string]map[string]float64 // machine speed by arm, then by sentinel name
}

// Rounds groups records as Pairs does, but for two or more arms with any names.
func Rounds(records []*runrecord.Record, arms []string, armFactors ...string) ([]ArmCell, error) {
	if len(records) == 0 {
		return nil, errors.New("no records: nothing was measured")
	}
	var cells []*ArmCell // in order of first appearance
	byName := map[string]*ArmCell{}
	for _, r := range distinctRecords(records) {
		if err := checkArmAndPair(r, arms); err != nil {
			return nil, err
		}
		name := CellName(r, armFactors...)
		c := byName[name]
		if c == nil {
			c = &ArmCell{Name: name}
			byName[name] = c
			cells = append(cells, c)
		}
		if err := c.round(*r.Pair).add(r); err != nil {
			return nil, fmt.Errorf("%s: pair %d: %w", name, *r.Pair, err)
		}
	}
	out := make([]ArmCell, 0, len(cells))
	for _, c := range cells {
		slices.SortFunc(c.Rounds, func(a, b Round) int { return cmp.Compare(a.Index, b.Index) })
		c.setCase(arms)
		out = append(out, *c)
	}
	return out, nil
}

// distinctRecords returns records without nil entries and without repeats of a run id. Records that
// have no run id are all kept.
func distinctRecords(records []*runrecord.Record) []*runrecord.Record {
	var out []*runrecord.Record
	seen := map[string]bool{}
	for _, r := range records {
		if r == nil {
			continue
		}
		if r.RunID == "" || !seen[r.RunID] {
			out = append(out, r)
		}
		seen[r.RunID] = true
	}
	return out
}

// checkArmAndPair returns an error unless r has a pair index and belongs to one of arms.
func checkArmAndPair(r *runrecord.Record, arms []string) error {
	if r.Arm == nil || r.Pair == nil || *r.Pair < 0 {
		return fmt.Errorf("record %s has no arm or no pair: it does not belong to a session of matrix ab",
			r.RunID)
	}
	if !slices.Contains(arms, *r.Arm) {
		return fmt.Errorf("record %s: arm %q: want %s", r.RunID, *r.Arm, oneOf(arms))
	}
	return nil
}

// round returns the round with the given index, creating it if necessary.
func (c *ArmCell) round(index int) *Round {
	i := slices.IndexFunc(c.Rounds, func(r Round) bool { return r.Index == index })
	if i < 0 {
		i = len(c.Rounds)
		c.Rounds = append(c.Rounds, Round{
			Index:     index,
			Trials:    map[string]*runrecord.Record{},
			Sentinels: map[string]map[string]float64{},
		})
	}
	return &c.Rounds[i]
}

// add stores r as the trial or the sentinel reading of its arm. It fails if the arm would have two
// uninterrupted trials.
func (round *Round) add(r *runrecord.Record) error {
	arm := *r.Arm
	if r.Kind == SentinelKind {
		round.Sentinels[arm] = sentinelRates(r) // a repeated trial replaces the earlier reading
		return nil
	}
	existing := round.Trials[arm]
	if existing == nil || existing.Interrupted {
		round.Trials[arm] = r
		return nil
	}
	if r.Interrupted {
		return nil // keep the trial that ran to its end
	}
	return fmt.Errorf("two trials of %s (%s, %s): do the records come from different sessions?",
		arm, existing.RunID, r.RunID)
}

// setCase takes the case from the first arm that has a trial.
func (c *ArmCell) setCase(arms []string) {
	for _, arm := range arms {
		for _, round := range c.Rounds {
			if r := round.Trials[arm]; r != nil {
				c.Case = r.Case
				return
			}
		}
	}
}

// Between reduces the cell to the two named arms, turning each round into a pair.
func (c *ArmCell) Between(base, head string) Cell {
	out := Cell{Name: c.Name, Case: c.Case}
	for i := range c.Rounds {
		out.Pairs = append(out.Pairs, c.Rounds[i].pair(base, head))
	}
	return out
}

// pair reduces the round to the two named arms.
func (round *Round) pair(base, head string) Pair {
	p := Pair{
		Index:     round.Index,
		Discarded: round.Index == 0, // the warm-up
		Base:      round.Trials[base],
		Head:      round.Trials[head],
	}
	for _, name := range []string{cpuSentinel, loopbackSentinel} {
		s := Sentinel{Name: name, Base: round.Sentinels[base][name], Head: round.Sentinels[head][name]}
		if s.Base > 0 || s.Head > 0 {
			p.Sentinels = append(p.Sentinels, s)
		}
	}
	return p
}
