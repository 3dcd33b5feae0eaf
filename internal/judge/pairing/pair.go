package pairing

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/enum"
	"felix/internal/small/optional"
)

// The names of the two arms.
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
}

func (p *Pair) IsWhole() bool {
	return p.Base != nil && p.Head != nil && !p.Base.Interrupted && !p.Head.Interrupted
}

// PairedCase holds all pairs that ran one benchmark case, such as one message size at one rate.
type PairedCase struct {
	Name  string         `json:"name"`  // see CaseName
	Case  runrecord.Case `json:"case"`  // the case of base, or that of head if base has no trial
	Pairs []Pair         `json:"pairs"` // ordered by index
}

// Pairs groups the records of an A/B session into cases, in order of first appearance. It keeps cases
// and pairs that only one arm has, so that Judge can report them.
//
// armFactors names the settings in which the arms differ on purpose, such as "batch" or
// "broker.subscriber_queue_capacity". These settings are left out of the case name, so that both arms
// share a case. Any other difference makes two cases.
//
// Duplicate records count once. If an interrupted trial was repeated, only the repeat counts, unless
// that would hide a fault. Pairs fails if there are no records, if a record has no pair index or an unknown arm, or if an arm has
// two trials in one pair.
func Pairs(records []*runrecord.Record, armFactors ...string) ([]PairedCase, error) {
	cases, err := Rounds(records, []string{Base, Head}, armFactors...)
	return Between(cases, Base, Head), err
}

// CaseName returns the name of the case to which a record belongs: its key, such as "payload=4096 batch=64",
// without the settings in armFactors.
func CaseName(r *runrecord.Record, armFactors ...string) string {
	key := casekey.ParseKey(r.Case.Key).Without(armFactors...)
	// A probe needs a case of its own. Old records name the probe only in Kind, not in the case.
	if isProbeKind(r.Kind) && r.Case.Probe == workload.ProbeNone {
		key = slices.Insert(key, 0, casekey.ParseTerm(r.Kind))
	}
	return key.String()
}

// isProbeKind reports whether a record of this kind measured a probe, a stand-in for the broker.
func isProbeKind(kind string) bool {
	const realBrokerKind = "case"
	return kind != "" && kind != realBrokerKind
}

// Complete returns the pairs of the case ordered by index. It omits discarded pairs, and the last pair if one of its trials
// is still missing or was interrupted, since a resumed session repeats it.
func (c *PairedCase) Complete() []*Pair {
	var out []*Pair
	for i := range c.Pairs {
		if p := &c.Pairs[i]; !p.Discarded {
			out = append(out, p)
		}
	}
	slices.SortStableFunc(out, func(a, b *Pair) int { return cmp.Compare(a.Index, b.Index) })
	if last := len(out) - 1; last >= 0 && !out[last].IsWhole() {
		out = out[:last]
	}
	return out
}

// HasTrials reports which arms have any trial in the case.
func (c *PairedCase) HasTrials() (base, head bool) {
	for i := range c.Pairs {
		base = base || c.Pairs[i].Base != nil
		head = head || c.Pairs[i].Head != nil
	}
	return base, head
}

// ArmCase holds all measurements of one benchmark case, for any number of arms. Between reduces an
// ArmCase to a PairedCase, which has exactly two arms.
type ArmCase struct {
	Name   string
	Case   runrecord.Case
	Rounds []Round // ordered by index
}

// Round is one trial of each arm. With two arms, it is called a Pair.
type Round struct {
	Index  int
	Trials map[string]*runrecord.Record // by arm
}

// Rounds groups records as Pairs does, but for two or more arms with any names.
func Rounds(records []*runrecord.Record, arms []string, armFactors ...string) ([]ArmCase, error) {
	if len(records) == 0 {
		return nil, errors.New("no records: nothing was measured")
	}
	var cases []ArmCase // in order of first appearance
	seen := map[string]bool{}
	for _, r := range records {
		if r == nil || r.RunID != "" && seen[r.RunID] {
			continue
		}
		seen[r.RunID] = true
		if err := checkArmAndPair(r, arms); err != nil {
			return nil, err
		}
		name := CaseName(r, armFactors...)
		i := slices.IndexFunc(cases, func(c ArmCase) bool { return c.Name == name })
		if i < 0 {
			i, cases = len(cases), append(cases, ArmCase{Name: name})
		}
		if err := cases[i].round(*r.Pair).add(r); err != nil {
			return nil, fmt.Errorf("%s: pair %d: %w", name, *r.Pair, err)
		}
	}
	for i := range cases {
		cases[i].setCase(arms)
	}
	return cases, nil
}

// checkArmAndPair returns an error unless r has a pair index and belongs to one of arms.
func checkArmAndPair(r *runrecord.Record, arms []string) error {
	if r.Arm == nil || r.Pair == nil || *r.Pair < 0 {
		return fmt.Errorf("record %s has no arm or no pair: it does not belong to a session of matrix ab",
			r.RunID)
	}
	if !slices.Contains(arms, *r.Arm) {
		return fmt.Errorf("record %s: arm %q: want %s", r.RunID, *r.Arm, enum.OneOf(arms))
	}
	return nil
}

// round returns the round with the given index, creating it if necessary.
func (c *ArmCase) round(index int) *Round {
	i, found := slices.BinarySearchFunc(c.Rounds, index, func(r Round, index int) int { return cmp.Compare(r.Index, index) })
	if !found {
		c.Rounds = slices.Insert(c.Rounds, i, Round{index, map[string]*runrecord.Record{}})
	}
	return &c.Rounds[i]
}

// add stores r as the trial of its arm. It fails if the arm would have two uninterrupted trials.
func (round *Round) add(r *runrecord.Record) error {
	arm := *r.Arm
	existing := round.Trials[arm]
	if existing == nil || existing.Interrupted && (!existing.HasFault() || r.HasFault()) {
		round.Trials[arm] = r
		return nil
	}
	if existing.Interrupted || r.Interrupted {
		return nil // keep the trial that showed a fault, or ran to its end
	}
	return fmt.Errorf("two trials of %s (%s, %s): do the records come from different sessions?",
		arm, existing.RunID, r.RunID)
}

// setCase takes the case from the first arm that has a trial.
func (c *ArmCase) setCase(arms []string) {
	for _, arm := range arms {
		for _, round := range c.Rounds {
			if r := round.Trials[arm]; r != nil {
				c.Case = r.Case
				return
			}
		}
	}
}

// Between reduces the case to the two named arms, turning each round into a pair.
func (c *ArmCase) Between(base, head string) PairedCase {
	out := PairedCase{Name: c.Name, Case: c.Case}
	for _, r := range c.Rounds {
		out.Pairs = append(out.Pairs, Pair{Index: r.Index, Discarded: r.Index == 0, Base: r.Trials[base], Head: r.Trials[head]})
	}
	return out
}

// Between reduces the cases to two arms, with a as base and b as head.
func Between(cases []ArmCase, a, b string) []PairedCase {
	var paired []PairedCase
	for i := range cases {
		paired = append(paired, cases[i].Between(a, b))
	}
	return paired
}

// IsValid reports whether r is a valid measurement. A nil r stands for a missing trial.
func IsValid(r *runrecord.Record) bool {
	return r != nil && r.Outcome() == runrecord.Valid
}

// Valid returns the pairs in which both trials are valid.
func Valid(pairs []*Pair) []*Pair {
	return slices.DeleteFunc(slices.Clone(pairs), func(p *Pair) bool { return !IsValid(p.Base) || !IsValid(p.Head) })
}

// ByNumber is a lenient Pairs for the records of one case, whose arms armOf tells. It leaves out those of other arms and those
// without a number. A trial that was run again replaces the earlier one, and repeated tells of it.
func ByNumber(records []*runrecord.Record, base, head string, armOf func(*runrecord.Record) string) (pairs []Pair, repeated bool) {
	var c ArmCase
	for _, r := range records {
		if arm := armOf(r); r.Pair != nil && (arm == base || arm == head) {
			trials := c.round(*r.Pair).Trials
			repeated, trials[arm] = repeated || trials[arm] != nil, r
		}
	}
	for _, round := range c.Rounds {
		pairs = append(pairs, Pair{Index: round.Index, Base: round.Trials[base], Head: round.Trials[head]})
	}
	return pairs, repeated
}

// ArmOf returns the arm that a record names, or "".
func ArmOf(r *runrecord.Record) string { return optional.OrZero(r.Arm) }

// MeasuredAlike reports whether the ways in which the two trials were measured allow a comparison of the metrics.
func (p *Pair) MeasuredAlike(metrics ...runrecord.Metric) bool {
	return runrecord.MeasuringOf(p.Base).Comparable(runrecord.MeasuringOf(p.Head), metrics...)
}
