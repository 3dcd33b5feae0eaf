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

// An A/B session compares two versions of a program, its arms. Each trial measures one arm and leaves one record.
const (
	Base = "base" // the old version
	Head = "head" // the new one
)

// Pair is one trial of each arm. They ran back to back, so that the machine was in the same state.
type Pair struct {
	Index     int               `json:"index"`     // from 0
	Discarded bool              `json:"discarded"` // true for pair 0, which only warms up the machine
	Base      *runrecord.Record `json:"base"`      // nil if the trial is missing
	Head      *runrecord.Record `json:"head"`
	Sentinels []Sentinel        `json:"sentinels"` // the speed of the machine beside the two trials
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
	Sentinels map[string]map[string]float64 // by arm and name
}

// ArmCell is a Cell for any number of arms.
type ArmCell struct {
	Name   string
	Case   runrecord.Case
	Rounds []Round // ordered by index
}

// Pairs groups the records of an A/B session into cells, in the order of their first records. It keeps cells and pairs
// that only one arm has, for Judge to report.
//
// ArmFactors are the settings in which the arms differ on purpose, named as in a case's key: batch,
// broker.subscriber_queue_capacity. They are left out of the cell's name, so that both arms share a cell. Any other
// difference makes two cells.
//
// A record that is read twice counts once. If an interrupted trial was run again, only the new one counts. Pairs fails
// if there are no records, if a record has no pair or an unknown arm, and if an arm has two trials in a pair.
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
		if r == nil || r.RunID != "" && seen[r.RunID] {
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
	// A probe, a trial without a broker, belongs to a cell of its own. Old records name the probe only in their kind.
	if r.Kind != "" && r.Kind != "case" && r.Kind != SentinelKind && r.Case.Probe == workload.ProbeNone {
		settings = slices.Insert(settings, 0, r.Kind)
	}
	return strings.Join(settings, " ")
}

// round returns the round with this index. It begins the round if there is none.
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

func (round *Round) add(r *runrecord.Record) error {
	arm := *r.Arm
	if r.Kind == SentinelKind {
		round.Sentinels[arm] = sentinelRates(r) // a repeated trial replaces the earlier reading
		return nil
	}
	switch known := round.Trials[arm]; {
	case known == nil || known.Interrupted:
		round.Trials[arm] = r
	case r.Interrupted: // keep the known trial
	default:
		return fmt.Errorf("two trials of %s (%s, %s): do the records come from different sessions?", arm, known.RunID,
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

// Between returns the pairs of two of the arms. One of them takes the part of base, the other that of head.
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

// complete returns the cell's pairs ordered by index, without discarded ones. It leaves out the last pair if a trial of
// it is still missing.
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

// Orders plans in which order the arms run in each round. Round 0 is discarded later, so its order is random. The others
// come in blocks of two: a random order, then its reverse. So neither a drift of the machine nor the place in a round
// favours an arm. The same seed gives the same orders.
func Orders(arms []string, rounds int, seed uint64) [][]string {
	rng := rand.New(rand.NewPCG(seed, 0x0bde5)) // any other constant would change the orders of every seed
	var out [][]string
	for len(out) < rounds {
		order := slices.Clone(arms)
		rng.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		out = append(out, order)
		if len(out) > 1 {
			reverse := slices.Clone(order)
			slices.Reverse(reverse)
			out = append(out, reverse)
		}
	}
	return out[:max(0, rounds)] // the last reverse may be one order too many
}
