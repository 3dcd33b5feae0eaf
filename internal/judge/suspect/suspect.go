// Package suspect judges an investigation: which change makes a case faster, and which is to be tried next. Both follow from the
// stored grid and the records alone.
//
// Suspects that a counter has not ruled out are compared with the case in pairs, a whole group at once. A group that matters is
// halved, and so on until single suspects are left. Every comparison has the sequential interval of a gate, so it may end after any pair.
package suspect

import (
	"cmp"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// LeastGain is the ratio by which a change matters.
const LeastGain = 1.1

const (
	// sureGain makes a lever of a gain that may be just below LeastGain, and would otherwise stay open for ever.
	sureGain = 1.05
	// largeGain is an estimate that noise hardly gives, even in one pair.
	largeGain = 2
)

// Verdict is what the pairs say of a change. The order is that of the table.
type Verdict int

const (
	Lever    Verdict = iota // it is shown to gain, by an estimated LeastGain or at least sureGain
	Harms                   // it is shown to lose
	Open                    // the pairs cannot tell yet
	RuledOut                // the interval leaves no room for LeastGain
)

// Row is the comparison of the case with one suspect, or with several at once.
type Row struct {
	Suspects []grid.Suspect
	Head     workload.PlannedCase // the case with their changes, as it is measured
	Verdict  Verdict

	Against   compare.Cell // of the main figure
	Tail      compare.Cell // of p99, if the main figure is a latency
	TailLever bool
	// AtLength has the pairs of full length, if Against is of shortened ones.
	AtLength compare.Cell

	Tried    int                  // pairs, with or without a figure
	Obstacle string               // why its pairs were given up, or ""
	Unvaried unvaried.Differences // what has changed with it, unasked

	pairs series
}

// Name returns that of the suspect or the group.
func (r *Row) Name() string {
	if len(r.Suspects) > 1 {
		return r.Suspects[0].Group
	}
	return r.Suspects[0].Name
}

// Undoes reports whether the row takes back settings of the user.
func (r *Row) Undoes() bool { return len(r.Suspects) > 0 && r.Suspects[0].Undoes }

// Leads reports whether the row looks like a large lever, which too few pairs have yet to show.
func (r *Row) Leads() bool {
	return r.Verdict == Open && r.Obstacle == "" && len(r.pairs) > 0 && (Gain(r.Against) >= largeGain || r.AtLength.Pairs > 0)
}

// Investigation says which changes make a case faster or slower, and which are ruled out.
type Investigation struct {
	Grid *grid.Grid
	Base *bycase.MeasuredCase // the unchanged case; nil before its first trial

	Rows    []Row          // by verdict, then the user's settings first, then by gain
	Counted []grid.Suspect // ruled out by a counter
	Refused []grid.Suspect // cannot run alone

	Together *Row                 // all levers that go together; nil without a lever
	Levers   workload.PlannedCase // the case with them, under its own load
	Relay    *Row                 // has a relay as head; nil if there is none

	Sliced     bool // a flood was compared as a saturating load
	Undersized int  // trials that decide nothing, because they only filled buffers

	trials *trials
	judged []Row // Rows, and the groups that their halves have replaced
}

// Investigate judges the records of g, which must have an Investigation.
func Investigate(g *grid.Grid, records []*runrecord.Record) *Investigation {
	r := judge(g, records)
	r.Base, r.Undersized = measured(r.trials.ofCase), r.trials.undersized
	for i := range r.Rows {
		row := &r.Rows[i]
		if base, head := row.pairs.sides(); len(base) > 0 {
			row.Unvaried = unvaried.Find(measured(base).Side("the case"), measured(head).Side("the change"))
			r.Sliced = r.Sliced || row.Head.Case.Load != g.Cells[0].Case.Load && !g.IsShortened(&row.Head)
		} else if valid := pairing.Valid(r.trials.byHead[row.Head.Key()]); len(valid) > 0 { // they have a figure, but decide nothing
			row.Against = series(valid).asMeasured(r.trials.main)
			row.Against.Enough, row.Against.Significant = false, false
		}
	}
	return r
}

// measured sums up the trials of one case, or returns nil. Those that left no record can form a case of their own.
func measured(records []*runrecord.Record) *bycase.MeasuredCase {
	cases := bycase.Group(records)
	if len(cases) == 0 {
		return nil
	}
	return new(slices.MaxFunc(cases, func(a, b bycase.MeasuredCase) int { return cmp.Compare(a.N, b.N) }))
}

// judge is the part of Investigate on which the next pair depends.
func judge(g *grid.Grid, records []*runrecord.Record) *Investigation {
	inv := g.Investigation
	r := &Investigation{Grid: g, trials: trialsOf(g, records)}
	groups := groupsOf(inv.Suspects)
	// The user's settings are the likeliest cause, and weigh as much as all the rest.
	weight := func(group []grid.Suspect) float64 {
		if group[0].Undoes {
			return float64(len(groups))
		}
		return 1
	}
	weights := 0.0
	for _, group := range groups {
		weights += weight(group)
	}
	for _, group := range groups {
		risk := compare.RiskOfLever * weight(group) / weights
		if group = slices.DeleteFunc(group, func(s grid.Suspect) bool { return s.Counter != "" }); len(group) > 0 {
			r.Rows = append(r.Rows, r.narrow(group, risk)...)
		}
	}
	r.Counted = slices.DeleteFunc(slices.Clone(inv.Suspects), func(s grid.Suspect) bool { return s.Counter == "" })
	slices.SortStableFunc(r.Rows, func(a, b Row) int {
		return cmp.Or(slices.Compare(a.place(), b.place()), cmp.Compare(Gain(b.Against), Gain(a.Against)))
	})
	r.addTogether()
	if inv.Relay > 0 {
		r.Relay = new(r.rowOf(g.Cells[inv.Relay]))
		r.Relay.Against = r.Relay.pairs.asMeasured(r.trials.main)
	}
	return r
}

// place orders the rows. The levers for p99 follow the others.
func (r *Row) place() []int {
	place := []int{int(r.Verdict), 0, 1}
	if r.TailLever && r.Verdict != Lever {
		place = []int{int(Lever), 1, 1}
	}
	if r.Undoes() {
		place[2] = 0
	}
	return place
}

func groupsOf(suspects []grid.Suspect) (groups [][]grid.Suspect) {
	for _, s := range suspects {
		if i := slices.IndexFunc(groups, func(g []grid.Suspect) bool { return s.Group != "" && g[0].Group == s.Group }); i >= 0 {
			groups[i] = append(groups[i], s)
		} else {
			groups = append(groups, []grid.Suspect{s})
		}
	}
	return groups
}

// narrow returns the row of a group, or those of its halves if it matters or cannot run. A group that gains more than its halves
// keeps its row, since some settings act, or are valid, only together.
func (r *Investigation) narrow(group []grid.Suspect, risk float64) []Row {
	halves := func() []Row {
		const half = 0.5
		middle := len(group) / 2
		return slices.Concat(r.narrow(group[:middle], half*risk), r.narrow(group[middle:], half*risk))
	}
	row, runs := r.compare(group, risk)
	switch alone := len(group) == 1; {
	case !runs && alone:
		r.Refused = append(r.Refused, group[0])
		return nil
	case !runs:
		return halves()
	}
	r.judged = append(r.judged, row)
	couldHideLever := row.Obstacle != "" || row.Verdict == Harms && Gain(row.Against) <= 1/LeastGain
	if len(group) == 1 || row.Verdict != Lever && !row.TailLever && !couldHideLever {
		return []Row{row}
	}
	rows, gain, tailGain := halves(), 1.0, 1.0
	for _, part := range rows {
		if part.Verdict == Lever {
			gain *= mostGain(part.Against)
		}
		if part.TailLever {
			tailGain *= mostGain(part.Tail)
		}
	}
	if len(rows) == 0 || row.Verdict == Lever && leastGain(row.Against) > gain || row.Verdict != Lever && row.TailLever && leastGain(row.Tail) > tailGain {
		rows = append(rows, row)
	}
	return rows
}

// compare judges the suspects as one change, unless they cannot run together.
//
// Pairs in slices vary far less than ordinary ones, but cannot show what a flood gains from its buffers. So they rule out no
// change of a buffer. The user's settings try them first even so, because they do show a buffer that is too small.
func (r *Investigation) compare(suspects []grid.Suspect, risk float64) (_ Row, runs bool) {
	head, taken := r.Grid.Together(suspects)
	if len(taken) < len(suspects) {
		return Row{}, false
	}
	if short, ok := r.Grid.Shortened(head); ok {
		return r.compareAtLength(head, short, suspects, risk/2)
	}
	sliced := r.Grid.ForSlices(head)
	switch {
	case !slices.ContainsFunc(suspects, changesBuffer):
		return r.compareAs(sliced, suspects, risk)
	case suspects[0].Undoes && sliced.Case.Load != head.Case.Load:
		risk /= 2
		if row, runs := r.compareAs(sliced, suspects, risk); runs && row.Verdict != RuledOut {
			return row, true
		}
	}
	return r.compareAs(head, suspects, risk)
}

// compareAtLength judges a head whose trials are long. Once it leads, short pairs prove the gain, for as long as they show one.
// They see only the start of a connection, so they rule nothing out and make no lever by themselves.
func (r *Investigation) compareAtLength(head, short workload.PlannedCase, suspects []grid.Suspect, risk float64) (_ Row, runs bool) {
	long, runs := r.compareAs(head, suspects, risk)
	if !runs || !long.Leads() {
		return long, runs
	}
	switch row, runs := r.compareAs(short, suspects, risk); {
	case !runs || row.Obstacle != "":
	case row.Against.Pairs == 0:
		long.Head = short
	case Gain(row.Against) >= LeastGain:
		row.AtLength = long.Against
		return row, true
	}
	return long, true
}

func (r *Investigation) compareAs(head workload.PlannedCase, suspects []grid.Suspect, risk float64) (_ Row, runs bool) {
	if slices.Contains(r.Grid.Investigation.Refused, head.Key()) {
		return Row{}, false
	}
	row := r.rowOf(head)
	row.Suspects = suspects
	if r.HasTail() {
		risk /= 2
		row.Tail = row.pairs.compare(runrecord.P99, risk)
		row.TailLever = isLever(row.Tail)
	}
	switch row.Against = row.pairs.compare(r.trials.main, risk); {
	case isLever(row.Against):
		row.Verdict = Lever
	case row.Against.Finding() == contrast.Worse:
		row.Verdict = Harms
	case mostGain(row.Against) < LeastGain:
		row.Verdict = RuledOut
	}
	return row, true
}

func (r *Investigation) rowOf(head workload.PlannedCase) Row {
	pairs, unknown := r.trials.byHead[head.Key()], compare.Unknown(compare.Pairs)
	return Row{
		Head: head, Verdict: Open, Against: unknown, Tail: unknown,
		Tried: len(pairs), Obstacle: pairs.obstacle(r.Grid.Investigation.Retries), pairs: pairs.usable(),
	}
}

// HasTail reports whether the rows compare p99 too.
func (r *Investigation) HasTail() bool { return r.trials.main == runrecord.P50 }

func isLever(c compare.Cell) bool {
	return c.Finding() == contrast.Better && (Gain(c) >= LeastGain || leastGain(c) >= sureGain)
}

// Gain returns by what ratio head is faster than base. It is NaN if that is unknown.
func Gain(c compare.Cell) float64 { return gainOf(c, c.Ratio) }

func leastGain(c compare.Cell) float64 { return min(gainOf(c, c.Low), gainOf(c, c.High)) }

func mostGain(c compare.Cell) float64 { return max(gainOf(c, c.Low), gainOf(c, c.High)) }

func gainOf(c compare.Cell, ratio float64) float64 {
	if c.HigherIsBetter {
		return ratio
	}
	return 1 / ratio
}

// With returns the rows that have the verdict.
func (r *Investigation) With(v Verdict) []Row {
	return slices.DeleteFunc(slices.Clone(r.Rows), func(row Row) bool { return row.Verdict != v })
}

// Count returns the number of suspects that have the verdict. Those in several rows have that of the smallest.
func (r *Investigation) Count(v Verdict) (n int) {
	smallest := map[int]Row{} // by cell
	for _, row := range r.Rows {
		for _, s := range row.Suspects {
			if other, seen := smallest[s.Cell]; !seen || len(row.Suspects) < len(other.Suspects) {
				smallest[s.Cell] = row
			}
		}
	}
	for _, row := range smallest {
		if row.Verdict == v {
			n++
		}
	}
	if v == RuledOut {
		n += len(r.Counted)
	}
	return n
}

func (r *Investigation) addTogether() {
	var levers []grid.Suspect
	for _, row := range r.With(Lever) {
		for _, s := range row.Suspects {
			if !slices.ContainsFunc(levers, func(other grid.Suspect) bool { return other.Cell == s.Cell }) {
				levers = append(levers, s)
			}
		}
	}
	if r.Levers, levers = r.Grid.Together(levers); len(levers) == 0 {
		return
	}
	isSame := func(other Row) bool {
		head, _ := r.Grid.Together(other.Suspects)
		return head.Key() == r.Levers.Key()
	}
	if i := slices.IndexFunc(r.judged, isSame); i >= 0 { // or the same pairs would have two intervals
		r.Together = &r.judged[i]
	} else if row, runs := r.compare(levers, compare.RiskOfRulingOut); runs {
		r.Together = &row
	}
}

// Obstacle returns the most frequent reason why c, which may be nil, has trials but no valid one. Otherwise it returns "".
func Obstacle(c *bycase.MeasuredCase) string {
	if c == nil || c.N > 0 || len(c.Reasons) == 0 {
		return ""
	}
	return phrase.MostFrequentFirst(c.Reasons)[0]
}
