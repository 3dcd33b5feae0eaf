package verdict

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// An A/B session compares two versions of a program, called arms. Each trial (benchmark run) measures one arm and produces
// one record. This file groups the records so that they can be compared. Base and Head are the names of the two arms.
const (
	Base = "base" // the old version
	Head = "head" // the new version
)

// Pair is one trial of each arm. The two trials ran back to back, so that both saw the machine in the same state.
type Pair struct {
	Index     int               `json:"index"`     // from 0
	Discarded bool              `json:"discarded"` // true for pair 0, which only warms up the machine
	Base      *runrecord.Record `json:"base"`      // nil if the trial is missing
	Head      *runrecord.Record `json:"head"`
	Sentinels []Sentinel        `json:"sentinels"` // readings of the machine's own speed, taken next to the two trials
}

// Cell holds all pairs that ran one benchmark case, such as one message size at one rate.
type Cell struct {
	Name  string         `json:"name"`  // see CellName
	Case  runrecord.Case `json:"case"`  // the case of base, or that of head if base has no trial
	Pairs []Pair         `json:"pairs"` // ordered by index
}

// Round is a Pair for any number of arms.
type Round struct {
	Index     int
	Trials    map[string]*runrecord.Record  // by arm
	Sentinels map[string]map[string]float64 // machine speed by arm, then by sentinel name
}

// ArmCell is a Cell for any number of arms.
type ArmCell struct {
	Name   string
	Case   runrecord.Case
	Rounds []Round // ordered by index
}

// Pairs groups the records of an A/B session into cells, in order of first appearance. It keeps cells and pairs that only
// one arm has, so that Judge can report them.
//
// armFactors names the settings in which the arms differ on purpose, such as "batch" or "broker.subscriber_queue_capacity".
// These settings are left out of the cell name, so that both arms share a cell. Any other difference makes two cells.
//
// Duplicate records count once. If an interrupted trial was repeated, only the repeat counts. Pairs fails if there are no
// records, if a record has no pair index or an unknown arm, or if an arm has two trials in one pair.
func Pairs(records []*runrecord.Record, armFactors ...string) ([]Cell, error) {
	cells, err := Rounds(records, []string{Base, Head}, armFactors...)
	return between(cells, Base, Head), err
}

// Rounds groups records as Pairs does, but for two or more arms with any names.
func Rounds(records []*runrecord.Record, arms []string, armFactors ...string) ([]ArmCell, error) {
	if len(records) == 0 {
		return nil, errors.New("no records: nothing was measured")
	}
	var cells []*ArmCell
	byName := map[string]*ArmCell{}
	seen := map[string]bool{} // run ids
	for _, r := range records {
		duplicate := r != nil && r.RunID != "" && seen[r.RunID]
		if r == nil || duplicate {
			continue
		}
		seen[r.RunID] = true
		if r.Arm == nil || r.Pair == nil || *r.Pair < 0 {
			return nil, fmt.Errorf("record %s has no arm or no pair: it does not belong to a session of matrix ab", r.RunID)
		}
		if !slices.Contains(arms, *r.Arm) {
			return nil, fmt.Errorf("record %s: arm %q: want %s", r.RunID, *r.Arm, oneOf(arms))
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

// CellName returns the name of the cell to which a record belongs: the key of its case, such as "payload=4096 batch=64",
// without the settings in armFactors.
func CellName(r *runrecord.Record, armFactors ...string) string {
	settings := slices.DeleteFunc(strings.Fields(r.Case.Key), func(setting string) bool {
		factor, _, _ := strings.Cut(setting, "=")
		return slices.Contains(armFactors, factor)
	})
	// A probe (a trial without a broker) needs a cell of its own. Old records name the probe only in Kind, not in the case.
	kindIsProbe := r.Kind != "" && r.Kind != "case" && r.Kind != SentinelKind
	if kindIsProbe && r.Case.Probe == workload.ProbeNone {
		settings = slices.Insert(settings, 0, r.Kind)
	}
	return strings.Join(settings, " ")
}

// round returns the round with the given index, creating it if necessary.
func (c *ArmCell) round(index int) *Round {
	i := slices.IndexFunc(c.Rounds, func(r Round) bool { return r.Index == index })
	if i < 0 {
		i = len(c.Rounds)
		c.Rounds = append(c.Rounds, Round{
			Index:  index,
			Trials: map[string]*runrecord.Record{}, Sentinels: map[string]map[string]float64{},
		})
	}
	return &c.Rounds[i]
}

// add stores r as the trial or the sentinel reading of its arm. It fails if the arm would have two uninterrupted trials.
func (round *Round) add(r *runrecord.Record) error {
	arm := *r.Arm
	if r.Kind == SentinelKind {
		round.Sentinels[arm] = sentinelRates(r) // a repeated trial replaces the earlier reading
		return nil
	}
	switch existing := round.Trials[arm]; {
	case existing == nil || existing.Interrupted:
		round.Trials[arm] = r
	case r.Interrupted: // keep the existing trial
	default:
		return fmt.Errorf("two trials of %s (%s, %s): do the records come from different sessions?", arm, existing.RunID,
			r.RunID)
	}
	return nil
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
		round := &c.Rounds[i]
		p := Pair{Index: round.Index, Discarded: round.Index == 0, Base: round.Trials[base], Head: round.Trials[head]}
		for _, name := range []string{"cpu", "loopback"} {
			s := Sentinel{Name: name, Base: round.Sentinels[base][name], Head: round.Sentinels[head][name]}
			if s.Base > 0 || s.Head > 0 {
				p.Sentinels = append(p.Sentinels, s)
			}
		}
		out.Pairs = append(out.Pairs, p)
	}
	return out
}

// complete returns the pairs of the cell ordered by index. It omits discarded pairs, and the last pair if one of its trials
// is still missing.
func (c *Cell) complete() []*Pair {
	var out []*Pair
	for i := range c.Pairs {
		if p := &c.Pairs[i]; !p.Discarded {
			out = append(out, p)
		}
	}
	slices.SortStableFunc(out, func(a, b *Pair) int { return cmp.Compare(a.Index, b.Index) })
	if n := len(out); n > 0 && (out[n-1].Base == nil || out[n-1].Head == nil) {
		out = out[:n-1]
	}
	return out
}

// hasTrials reports which arms have any trial in the cell.
func (c *Cell) hasTrials() (base, head bool) {
	for i := range c.Pairs {
		base = base || c.Pairs[i].Base != nil
		head = head || c.Pairs[i].Head != nil
	}
	return base, head
}

// Orders returns, for each round, the order in which the arms run. The same seed gives the same orders.
//
// Round 0 is the discarded warm-up and gets a random order. Later rounds come in blocks of two: a random order, then its
// reverse. That way neither drift of the machine nor the position within a round favours an arm.
func Orders(arms []string, rounds int, seed uint64) [][]string {
	const fixedSeed = 0x0bde5 // changing this would change the orders of every seed
	rng := rand.New(rand.NewPCG(seed, fixedSeed))
	var out [][]string
	for len(out) < rounds {
		order := slices.Clone(arms)
		rng.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		out = append(out, order)
		if len(out) > 1 { // round 0 has no reverse
			reverse := slices.Clone(order)
			slices.Reverse(reverse)
			out = append(out, reverse)
		}
	}
	return out[:max(0, rounds)] // the last reverse may be one order too many
}
