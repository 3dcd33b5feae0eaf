package compare

import (
	"cmp"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/evidence"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// IsCost reports whether the row is about what the results have cost.
func (r *Row) IsCost() bool { return r.Counted || r.Metric.Info().Kind == runrecord.CostMetric }

// largest returns the largest change with the finding, or nil. A cost counts only if no result has changed.
func (c *Comparison) largest(finding contrast.Finding) *Row {
	rows := c.rowsThat(func(r *Row) bool { return r.Finding == finding })
	if results := slices.DeleteFunc(slices.Clone(rows), (*Row).IsCost); len(results) > 0 {
		rows = results
	}
	if len(rows) == 0 {
		return nil
	}
	return slices.MaxFunc(rows, func(a, b *Row) int { return cmp.Compare(a.Change().Size(), b.Change().Size()) })
}

// largestText words the largest change with a finding that some row has, as "delivered is 53.1 % lower with 200 streams".
func (c *Comparison) largestText(finding contrast.Finding) string {
	r := c.largest(finding)
	names := c.caseNames()
	return r.Label + " is " + r.Change().Words() + phrase.Either(len(names) > 1, " with "+names.Of(r.Case), "")
}

// LargestChanges returns the largest change for the worse and that for the better, as far as there are any. It returns none if
// faults weigh more than figures.
func (c *Comparison) LargestChanges() []*Row {
	if weight := c.found.Weight(); weight == evidence.Guilty || weight == evidence.Suspect && c.count(contrast.Worse) == 0 {
		return nil
	}
	return slices.DeleteFunc([]*Row{c.largest(contrast.Worse), c.largest(contrast.Better)}, func(r *Row) bool { return r == nil })
}

// SortWorstFirst puts the heads with most faults first, then those with the largest change for the worse, and the best one last.
func SortWorstFirst(all []*Comparison) {
	harm := func(c *Comparison) float64 {
		var shown []float64
		for _, r := range c.rowsThat(func(r *Row) bool { return r.Finding.Differs() }) {
			shown = append(shown, worseBy(r.Change()))
		}
		for _, p := range c.Pools {
			if p.Change.Significant {
				shown = append(shown, worseBy(p.Change))
			}
		}
		if len(shown) == 0 {
			return 0
		}
		return slices.Max(shown)
	}
	slices.SortStableFunc(all, func(a, b *Comparison) int {
		return cmp.Or(cmp.Compare(b.weight(), a.weight()), cmp.Compare(harm(b), harm(a)))
	})
}
