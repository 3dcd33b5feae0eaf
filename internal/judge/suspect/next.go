package suspect

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/judge/stat"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

const (
	// patience is the number of pairs for which a comparison that looks as if it mattered goes before the others.
	patience = 16
	// stint is the number of pairs that an open comparison gets in a row, so that a short budget decides some instead of none.
	stint = 8
	// largeTailGain is the estimate from which p99, which varies more than the median, is worth further pairs.
	largeTailGain = 1.3
)

// urgency orders the comparisons that want a pair, the most urgent first.
type urgency int

const (
	leading urgency = iota
	usersSettings
	promising
	firstLook
	undecided
)

type wish struct {
	head    workload.PlannedCase
	urgency urgency
	rank    float64 // within its urgency; the least goes first
}

// Next returns the head of the next pair, unless the investigation is over. No comparison gets more than mostPairs.
//
// The first head is the unchanged case. That pair shows whether the case can be measured at all, and gives the counters.
func Next(g *grid.Grid, records []*runrecord.Record, mostPairs int) (head workload.PlannedCase, more bool) {
	r := judge(g, records)
	if first := r.rowOf(g.Cells[0]); !slices.ContainsFunc(r.trials.ofCase, counts) {
		return first.Head, first.Obstacle == "" && len(r.trials.ofCase) <= g.Investigation.Retries
	}
	var wishes []wish
	add := func(row *Row, u urgency, rank float64) {
		if row.Obstacle == "" && row.Tried < mostPairs {
			wishes = append(wishes, wish{row.Head, u, rank})
		}
	}
	for _, row := range r.judged {
		if u, rank, wants := row.wish(); wants {
			add(&row, u, rank)
		}
	}
	const lastOfFirstStint = 0.5
	for _, row := range r.With(Lever) {
		if row.Tried < stint { // at the moment of its proof, its interval hardly excludes 1
			add(&row, undecided, lastOfFirstStint)
		}
	}
	if row := r.Together; row != nil && !row.Against.Enough {
		add(row, undecided, lastOfFirstStint)
	}
	if row := r.Relay; row != nil && row.Against.Pairs < stat.FewestPairs && !slices.Contains(g.Investigation.Refused, row.Head.Key()) {
		add(row, undecided, lastOfFirstStint)
	}
	if len(wishes) == 0 {
		return head, false
	}
	return slices.MinFunc(wishes, func(a, b wish) int { return cmp.Or(cmp.Compare(a.urgency, b.urgency), cmp.Compare(a.rank, b.rank)) }).head, true
}

// wish says how urgently the row wants another pair. One that is ruled out goes on for a while if it looks harmful, or good for p99.
func (r *Row) wish() (_ urgency, rank float64, wants bool) {
	gain, early := Gain(r.Against), r.Tried < patience
	unproved := r.Verdict == RuledOut && gain <= 1/LeastGain || r.Verdict != Lever && !r.TailLever && Gain(r.Tail) >= largeTailGain
	switch {
	case r.Verdict != Open && !(unproved && early):
		return 0, 0, false
	case r.Leads() && early:
		return leading, -gain, true
	case r.Undoes() && r.Tried == 0:
		return usersSettings, math.Inf(-1), true
	case r.Undoes() && r.Verdict == Open && (early || gain >= LeastGain):
		return usersSettings, -gain, true
	case r.Tried == 0:
		return firstLook, 0, true
	case early && gain >= LeastGain:
		return promising, -gain, true
	}
	return undecided, float64(r.Tried / stint), true
}
