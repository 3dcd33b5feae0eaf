package effect

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/estimate"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// LeastGain is the ratio by which a lever makes a case faster.
const LeastGain = 1.1

// Suspect is one change with what the trials say of it.
type Suspect struct {
	grid.Suspect
	// Against compares it with the unchanged case: a lever in its fresh rounds, and any other in all.
	Against estimate.Comparison
	// Gains is Better for a lever, whose fresh trials show a gain and put it at LeastGain or more. It is Same if the interval
	// leaves no room for LeastGain, which rules the suspect out, and otherwise Unclear.
	Gains    contrast.Finding
	Unvaried unvaried.Differences // what has changed with it, unasked
	Obstacle string               // why none of its trials is valid, or ""
}

// Together is the case with all levers that go together.
type Together struct {
	Case    workload.PlannedCase
	Levers  int
	Against estimate.Comparison
}

// Investigation says which change makes a case faster, and which are ruled out.
//
// A suspect is compared with the unchanged case in the rounds that have a trial of both. The rounds that have first made it look
// like a lever only select it. Whether it is one, and how large, is decided by the later rounds alone.
type Investigation struct {
	Grid     *grid.Grid
	Base     *bycase.MeasuredCase // nil before its first trial
	Rows     []Suspect            // by gain, the largest first
	Together *Together            // nil without a lever

	Relay      *bycase.MeasuredCase // nil before its first trial
	RelayShare bycase.Ceiling
}

// Gain returns by what ratio head is faster than base. It is 0 if that is unknown.
func Gain(c estimate.Comparison) float64 { return gainOf(c, c.Ratio) }

func gainOf(c estimate.Comparison, ratio float64) float64 {
	switch {
	case math.IsNaN(ratio):
		return 0
	case c.HigherIsBetter:
		return ratio
	}
	return 1 / ratio
}

// Investigate judges the trials of g, which must have an Investigation.
func Investigate(g *grid.Grid, cases []bycase.MeasuredCase) *Investigation {
	r := &Investigation{Grid: g, Base: caseOf(cases, &g.Cells[0])}
	inv := g.Investigation
	for _, s := range inv.Suspects {
		r.Rows = append(r.Rows, r.rowOf(s, caseOf(cases, &g.Cells[s.Cell])))
	}
	slices.SortStableFunc(r.Rows, func(a, b Suspect) int { return cmp.Compare(Gain(b.Against), Gain(a.Against)) })
	r.addTogether(cases)
	if inv.Relay > 0 && r.Base != nil {
		if r.Relay = caseOf(cases, &g.Cells[inv.Relay]); r.Relay != nil {
			r.RelayShare = bycase.Ceilings([]bycase.MeasuredCase{*r.Base, *r.Relay})[r.Base.ID]
		}
	}
	return r
}

// With returns the rows that have the finding.
func (r *Investigation) With(f contrast.Finding) []Suspect {
	return slices.DeleteFunc(slices.Clone(r.Rows), func(row Suspect) bool { return row.Gains != f })
}

// caseOf returns the trials of a cell, or nil. Those that left no record can form a case of their own.
func caseOf(cases []bycase.MeasuredCase, cell *workload.PlannedCase) (found *bycase.MeasuredCase) {
	key := cell.Key()
	for i := range cases {
		if c := &cases[i]; c.Key == key && (found == nil || c.N > found.N) {
			found = c
		}
	}
	return found
}

func (r *Investigation) rowOf(s grid.Suspect, head *bycase.MeasuredCase) Suspect {
	logs := r.changes(head)
	row := Suspect{Suspect: s, Against: r.compare(logs), Gains: contrast.Unclear, Obstacle: Obstacle(head)}
	if len(logs) == 0 {
		return row
	}
	row.Unvaried = unvaried.Find(r.Base.Side("the case"), head.Side("the change"))
	// The suspects share one risk of a false lever. Ruling one out has the usual risk, since it rests on that suspect alone.
	risk := RiskOfEffects / float64(len(r.Grid.Investigation.Suspects))
	fresh := r.compare(r.afterSelection(logs)).AtRisk(risk)
	mostGain := max(gainOf(row.Against, row.Against.Low), gainOf(row.Against, row.Against.High))
	switch {
	case fresh.Finding() == contrast.Better && Gain(fresh) >= LeastGain:
		row.Against, row.Gains = fresh, contrast.Better
	case row.Against.Enough && mostGain < LeastGain:
		row.Gains = contrast.Same
	}
	return row
}

// changes returns log(head/base) of the main figure in each round that has both.
func (r *Investigation) changes(head *bycase.MeasuredCase) []float64 {
	if r.Base == nil || head == nil {
		return nil
	}
	pairs := bycase.PairsOf(r.Base, head, r.Base.Main.Metric)
	return pairs.Changes()
}

func (r *Investigation) compare(logs []float64) estimate.Comparison {
	if len(logs) == 0 {
		return estimate.Unknown(estimate.Rounds)
	}
	c := estimate.OfPairs(estimate.Rounds, logs)
	c.Unit, c.HigherIsBetter = r.Base.Main.Metric.Unit(), r.Base.Main.Metric.HigherIsBetter()
	return c
}

// afterSelection returns the rounds after the first ones that have together shown LeastGain.
func (r *Investigation) afterSelection(logs []float64) []float64 {
	for n := 1; n < len(logs); n++ {
		if Gain(r.compare(logs[:n])) >= LeastGain {
			return logs[n:]
		}
	}
	return nil
}

func (r *Investigation) addTogether(cases []bycase.MeasuredCase) {
	var levers []grid.Suspect
	for _, row := range r.With(contrast.Better) {
		levers = append(levers, row.Suspect)
	}
	cell, taken := r.Grid.Together(levers)
	if len(taken) == 0 {
		return
	}
	r.Together = &Together{Case: cell, Levers: len(taken), Against: r.compare(r.changes(caseOf(cases, &cell)))}
	index := r.Grid.CellOf(cell.Key())
	if i := slices.IndexFunc(r.Rows, func(row Suspect) bool { return row.Cell == index }); i >= 0 {
		r.Together.Against = r.Rows[i].Against
	}
}

// Obstacle returns the most frequent reason why c, which may be nil, has trials but no valid one. Otherwise it returns "".
func Obstacle(c *bycase.MeasuredCase) string {
	if c == nil || c.N > 0 || len(c.Reasons) == 0 {
		return ""
	}
	return phrase.MostFrequentFirst(c.Reasons)[0]
}

// TooBrief reports whether all that is wrong with a trial is that buffers held too much of it.
func TooBrief(r *runrecord.Record) bool {
	found := r.AllFindings()
	absorbed := func(f finding.Finding) bool { return f.Code == finding.CodeBufferAbsorbed }
	other := func(f finding.Finding) bool { return f.Invalidates && !absorbed(f) }
	return slices.ContainsFunc(found, absorbed) && !slices.ContainsFunc(found, other)
}
