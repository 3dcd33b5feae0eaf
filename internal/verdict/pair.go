package verdict

import (
	"cmp"
	"slices"
	"strings"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// An A/B session compares two versions of a program, called arms. Each benchmark run, or trial,
// measures one arm and produces one record. Pairs groups the records so that they can be compared:
//
//	Cell             one benchmark case, such as "payload=4096 batch=64"
//	  Pair 0         warm-up, discarded
//	  Pair 1, 2 ...  one record of base and one of head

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
	Sentinels []Sentinel        `json:"sentinels"` // readings of the machine's own speed, taken next to the two trials
}

func (p *Pair) lacksTrial() bool { return p.Base == nil || p.Head == nil }

// Cell holds all pairs that ran one benchmark case, such as one message size at one rate.
type Cell struct {
	Name  string         `json:"name"`  // see CellName
	Case  runrecord.Case `json:"case"`  // the case of base, or that of head if base has no trial
	Pairs []Pair         `json:"pairs"` // ordered by index
}

// Pairs groups the records of an A/B session into cells, in order of first appearance. It keeps cells
// and pairs that only one arm has, so that Judge can report them.
//
// armFactors names the settings in which the arms differ on purpose, such as "batch" or
// "broker.subscriber_queue_capacity". These settings are left out of the cell name, so that both arms
// share a cell. Any other difference makes two cells.
//
// Duplicate records count once. If an interrupted trial was repeated, only the repeat counts. Pairs
// fails if there are no records, if a record has no pair index or an unknown arm, or if an arm has
// two trials in one pair.
func Pairs(records []*runrecord.Record, armFactors ...string) ([]Cell, error) {
	cells, err := Rounds(records, []string{Base, Head}, armFactors...)
	return between(cells, Base, Head), err
}

// CellName returns the name of the cell to which a record belongs: the key of its case, such as "payload=4096 batch=64",
// without the settings in armFactors.
func CellName(r *runrecord.Record, armFactors ...string) string {
	settings := slices.DeleteFunc(strings.Fields(r.Case.Key), func(setting string) bool {
		factor, _, _ := strings.Cut(setting, "=")
		return slices.Contains(armFactors, factor)
	})
	// A probe needs a cell of its own. Old records name the probe only in Kind, not in the case.
	if isProbeKind(r.Kind) && r.Case.Probe == workload.ProbeNone {
		settings = slices.Insert(settings, 0, r.Kind)
	}
	return strings.Join(settings, " ")
}

// isProbeKind reports whether a record of this kind measured a probe, a stand-in for the broker.
func isProbeKind(kind string) bool {
	const realBrokerKind = "case"
	return kind != "" && kind != realBrokerKind && kind != SentinelKind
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
	if last := len(out) - 1; last >= 0 && out[last].lacksTrial() {
		out = out[:last]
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
