package explain

import (
	"encoding/json"
	"math"

	"felix/internal/judge/compare"
	"felix/internal/plan/crowded"
	"felix/internal/record/runrecord"
)

// Ablation holds a few pairs of a crowded case from which one ingredient was left out.
type Ablation struct {
	Without *crowded.Ingredient

	base, head []*runrecord.Record // the pairs that are valid on both sides
	headFaults int                 // the pairs in which base is valid and head has a fault
}

// AddPair adds two trials that ran back to back. A missing trial is nil.
func (a *Ablation) AddPair(base, head *runrecord.Record) {
	switch {
	case !finished(base) || !base.Valid:
	case head.HasFault():
		a.headFaults++
	case finished(head) && head.Valid:
		a.base, a.head = append(a.base, base), append(a.head, head)
	}
}

// Need says whether a regression needs an ingredient of its case.
type Need struct {
	Ingredient string `json:"ingredient"`
	// Needed is set if most of the regression goes away without the ingredient. It is nil if too few pairs were valid to say.
	Needed *bool `json:"needed"`

	// What is left without the ingredient.
	Metric     runrecord.Metric `json:"metric,omitempty"` // the one that has regressed most; "" if head has faults instead
	Left       compare.Cell     `json:"-"`                // of Metric; the few pairs give no interval
	Pairs      int              `json:"pairs"`            // that are valid on both sides
	HeadFaults int              `json:"head_faults"`      // further pairs, in which only head had a fault

	Name, Label string `json:"-"` // of the ingredient and the metric
}

// MarshalJSON adds the ratio that is left to the fields.
func (n Need) MarshalJSON() ([]byte, error) {
	type plain Need
	return json.Marshal(struct {
		plain
		Ratio Number `json:"ratio"`
	}{plain(n), Number(n.Left.Ratio)})
}

// minAblatedPairs is the least number of pairs on which a Need rests.
const minAblatedPairs = 2

// needs returns a Need for each ablation, if a gate has found a regression or a fault in the case. An ingredient is needed if
// less than half of the regression remains without it, on a logarithmic scale.
func (t *Trials) needs() (needs []Need) {
	if len(t.Ablations) == 0 { // only paired trials have any
		return nil
	}
	var worst runrecord.Metric
	var full float64
	for _, m := range t.KnownWorse {
		if change := ofPairs(m, t.Base, t.Head).Centre(); math.Abs(change) > math.Abs(full) {
			worst, full = m, change
		}
	}
	if worst == "" && !t.OnlyHeadInvalid {
		return nil
	}
	for _, a := range t.Ablations {
		n := Need{Ingredient: a.Without.ID, Name: a.Without.Name, Metric: worst, Left: compare.Unknown(compare.Pairs),
			Pairs: len(a.base), HeadFaults: a.headFaults}
		switch {
		case a.headFaults > 0:
			n.Needed = new(false)
		case n.Pairs < minAblatedPairs:
		case worst == "":
			n.Needed = new(true)
		default:
			if left := ofPairs(worst, a.base, a.head); left.Pairs > 0 {
				n.Left, n.Label, n.Needed = left.ByItself(), t.Case.Label(worst), new(left.Centre()/full < 0.5)
			}
		}
		needs = append(needs, n)
	}
	return needs
}

// ofPairs compares the pairs that have the metric.
func ofPairs(m runrecord.Metric, base, head []*runrecord.Record) compare.Sample {
	var logs []float64
	for i := range base {
		if b, h := m.Value(base[i]), m.Value(head[i]); b > 0 && h > 0 {
			logs = append(logs, math.Log(h/b))
		}
	}
	return compare.OfPairs(compare.Pairs, logs)
}
