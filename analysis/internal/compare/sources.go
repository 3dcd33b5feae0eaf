package compare

import (
	"fmt"
	"path/filepath"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// Paired is a session that has measured both sides of a comparison, as two of its arms.
type Paired struct {
	Side             // all of the session, with its Gate
	BaseArm, HeadArm string
	// Repeats is set if the pairs were measured to settle two sessions. It reports whether the sides have a case from these.
	Repeats func(key string) bool
}

// source is one measurement of both sides in a case.
type source struct {
	Matched
	rows  []Row   // the main one first
	pairs *Paired // nil if the sides ran apart
}

// sources returns the cases that both arms have.
func (p *Paired) sources(c *Comparison) (all []source) {
	cellsOf := func(arm string) Side {
		return Side{Names: p.Names, Cells: filterCells(p.Cells, func(c *bycase.MeasuredCase) bool { return c.Arm == arm })}
	}
	matched, _ := matchByCase(cellsOf(p.BaseArm), cellsOf(p.HeadArm))
	tests := p.Gate.between(p.BaseArm, p.HeadArm)
	for _, m := range matched {
		if p.Repeats != nil && !p.Repeats(m.Base.Key) {
			continue
		}
		if m.gate = tests; c.Base.Names[m.Base.Key] != "" {
			m.Name = commonName(m.Base, c.Base, c.Head)
		}
		s := source{Matched: m, rows: m.compareInPairs(append(m.newRows(), m.countedRows()...), nil, ArmFactor), pairs: p}
		for i := range s.rows {
			s.rows[i].pairedIn = p.Session
		}
		all = append(all, s)
	}
	return all
}

// merit is higher for the better evidence, in the order of slices.Compare. Decided pairs come before plain sessions, and other pairs
// only if they were measured to settle those. Then finished sessions come before unfinished ones, and then the newest.
func (s *source) merit() []int64 {
	decided, judged := slices.ContainsFunc(s.rows, func(r Row) bool { return r.isDecided() }), s.rows[0].judged()
	if s.pairs == nil {
		return []int64{0, point(judged), 1}
	}
	outcome, _ := s.pairs.Gate.Result.Why()
	finished := s.pairs.Session.EndedAt != nil && outcome != verdict.Inconclusive
	return []int64{point(decided), point(judged), point(decided || s.pairs.Repeats != nil), point(finished), s.pairs.Session.StartedAt.UnixNano()}
}

func point(holds bool) int64 {
	if holds {
		return 1
	}
	return 0
}

// addBestSources adds the rows of each case from its best source, and returns the measurements on which they rest. plain has those
// of the two sides themselves.
func (c *Comparison) addBestSources(plain []source, sessions []Paired) (used []Matched) {
	var paired []source
	for i := range sessions {
		paired = append(paired, sessions[i].sources(c)...)
	}
	slices.SortStableFunc(paired, func(a, b source) int { return slices.Compare(b.merit(), a.merit()) })
	taken := map[string]bool{}
	take := func(id string) *source { // a case that the sides have with several settings gets its pairs once
		i := slices.IndexFunc(paired, func(s source) bool { return s.Base.CaseID() == id })
		if i < 0 || taken[id] {
			return nil
		}
		taken[id] = true
		return &paired[i]
	}
	for _, own := range plain {
		best := take(own.Base.CaseID())
		switch {
		case best != nil && len(bycase.CommonSessions(own.Base, own.Head)) > 0: // the sides are arms, and so among the pairs
			own = *best
		case best != nil && slices.Compare(best.merit(), own.merit()) > 0:
			c.passedOver, used = append(c.passedOver, own.rows[0]), append(used, best.Matched)
			own.rows = best.beside(own.rows)
		}
		if c.addRows(&own.Matched, own.rows); own.pairs != nil || slices.ContainsFunc(own.rows, func(r Row) bool { return !r.FromPairs() }) {
			used = append(used, own.Matched)
		}
	}
	tooFew := 0
	for _, s := range paired {
		switch best := take(s.Base.CaseID()); {
		case best != nil && slices.Max(best.merit()[:2]) > 0:
			c.Rows, used = append(c.Rows, best.rows...), append(used, best.Matched)
			c.Missing = slices.DeleteFunc(c.Missing, func(m Missing) bool { return m.Key == s.Base.Key })
		case best != nil:
			tooFew++
		}
		if !slices.ContainsFunc(c.Rows, func(r Row) bool { return r.Main && r.Base.MeasuredCase == s.Base }) {
			c.passedOver = append(c.passedOver, s.rows[0])
		}
		c.readInPairs = append(c.readInPairs, s.Base.Key)
	}
	if tooFew > 0 {
		c.Differences = append(c.Differences, "left out: "+phrase.Count(tooFew, "case")+" with too few valid pairs, and no other trials")
	}
	return used
}

// beside returns the rows of the pairs, and those of the plain sessions that tell what the pairs do not. A count is steady
// between sessions, whose trials show a smaller change of it than a gate does.
func (s *source) beside(plain []Row) (rows []Row) {
	has := func(rows []Row, m runrecord.Metric) bool {
		return slices.ContainsFunc(rows, func(r Row) bool { return r.Metric == m })
	}
	for _, r := range s.rows {
		if r.Case = plain[0].Case; r.judged() && !r.Counted || r.exceedsMargin() || r.Main && !has(plain, r.Metric) {
			rows = append(rows, r)
		}
	}
	for _, r := range plain {
		base, head := s.Base.Figure(r.Metric), s.Head.Figure(r.Metric)
		unconfirmed := r.watched && !r.Counted && min(base.N, head.N) > 0 && !verdict.SeveralTimesWorse(r.Metric, base.Median, head.Median)
		if !has(rows, r.Metric) && !unconfirmed {
			rows = append(rows, r)
		}
	}
	return rows
}

// FromPairs reports whether the row of a comparison of two sessions or commits comes from pairs.
func (r *Row) FromPairs() bool { return r.pairedIn != nil }

// AllFromPairs reports whether every row that is timed comes from pairs.
func (c *Comparison) AllFromPairs() bool {
	return len(c.Rows) > 0 && !slices.ContainsFunc(c.Rows, func(r Row) bool { return !r.Counted && !r.FromPairs() })
}

// Sources returns a sentence that names the sessions of the figures, unless the user has named them all.
func (c *Comparison) Sources() []string {
	var ofPairs, others []string
	for i := range c.Rows {
		if r := &c.Rows[i]; r.FromPairs() {
			ofPairs = append(ofPairs, filepath.Base(r.pairedIn.Dir))
		} else if c.Base.Commit != nil || c.Head.Commit != nil {
			others = append(others, store.ShortID(c.Base.WithCase(r.Key).Session.SessionID), store.ShortID(c.Head.WithCase(r.Key).Session.SessionID))
		}
	}
	pairs := fmt.Sprintf("%d of %d figures come from the pairs in %s", len(ofPairs), len(c.Rows), phrase.List(phrase.Distinct(ofPairs)))
	switch sessions := "from the sessions " + phrase.List(phrase.Distinct(others)); {
	case ofPairs != nil && others != nil:
		return []string{pairs + ", the others " + sessions}
	case ofPairs != nil:
		return []string{pairs}
	case others != nil:
		return []string{"the figures come " + sessions}
	}
	return nil
}
