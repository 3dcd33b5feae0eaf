package compare

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// riskOfPairs is shared by the rows from pairs. It is about what the rows and the pools that they replace have had.
const riskOfPairs = totalRisk / 2

// UsePairs replaces the timed rows of a comparison of two sessions by those of the settlements, the sessions in which matrix ab has
// measured both again. Each needs its Gate. Of several, a case takes the one with most pairs, whatever these show.
func (c *Comparison) UsePairs(settlements []Side) {
	var paired []Row
	for _, plain := range c.Rows {
		if !plain.Main {
			continue
		}
		var most []Row
		for _, s := range settlements {
			if rows := c.pairsOf(s, &plain); len(rows) > 0 && (most == nil || rows[0].Pairs > most[0].Pairs) {
				most = rows
			}
		}
		paired = append(paired, most...)
	}
	if len(paired) == 0 {
		return
	}
	plain := c.Rows
	c.Rows = slices.Concat(plain, paired)
	c.weigh() // a fault counts wherever it has happened
	c.Rows = plain

	paired = slices.DeleteFunc(paired, func(r Row) bool { return !r.judged() })
	for _, r := range paired {
		if r.ofGate == nil {
			r.decide(riskOfPairs / float64(len(paired)))
		}
		if i := slices.IndexFunc(c.Rows, func(old Row) bool { return old.Key == r.Key && old.Metric == r.Metric }); i >= 0 {
			c.Rows[i] = r
		}
		c.Pools = slices.DeleteFunc(c.Pools, func(p Pool) bool { return p.Metric == r.Metric })
	}
	c.Rows = slices.DeleteFunc(c.Rows, func(r Row) bool { // a time that the pairs have not confirmed
		return r.watched && !r.Counted && slices.ContainsFunc(paired, func(p Row) bool { return p.Key == r.Key && p.clears(r.Metric) })
	})
	c.sortRows()
}

// clears reports whether the trials of the row have another metric, and head is not several times worse in that.
func (r *Row) clears(m runrecord.Metric) bool {
	base, head := r.Base.MeasuredCase.Figure(m), r.Head.MeasuredCase.Figure(m)
	return min(base.N, head.N) > 0 && !verdict.SeveralTimesWorse(m, base.Median, head.Median)
}

// pairsOf returns the rows that a settlement has for the case of a plain row, the main one first, or nil.
func (c *Comparison) pairsOf(settlement Side, plain *Row) []Row {
	repeatOf := func(then *bycase.MeasuredCase, arm string) *bycase.MeasuredCase {
		for i := range settlement.Cells {
			now := &settlement.Cells[i]
			was, is := optional.OrZero(then.Versions.Server), optional.OrZero(now.Versions.Server)
			if now.Arm == arm && now.Key == then.Key && (was == is || was == "" || is == "") {
				return now
			}
		}
		return nil
	}
	baseArm, headArm := pairing.Base, pairing.Head
	settles, base, head := *settlement.Gate.Experiment.Settles, c.Base.WithCase(plain.Key).Session, c.Head.WithCase(plain.Key).Session
	reversed := settles == gate.Settled{Base: head.SessionID, Head: base.SessionID}
	if !reversed && settles != (gate.Settled{Base: base.SessionID, Head: head.SessionID}) { // of other members of joined sessions
		return nil
	}
	if reversed {
		baseArm, headArm = headArm, baseArm
	}
	m := Matched{Name: plain.Cell, Base: repeatOf(plain.Base.MeasuredCase, baseArm), Head: repeatOf(plain.Head.MeasuredCase, headArm)}
	if m.Base == nil || m.Head == nil {
		return nil
	}
	if m.gate = settlement.Gate.between(pairing.Base, pairing.Head); m.gate != nil {
		m.gate.reversed = reversed
	}
	rows := m.compareInPairs()
	for i := range rows {
		rows[i].settledIn = filepath.Base(settlement.Session.Dir)
	}
	return rows
}

// FromPairs reports whether the row compares two sessions by pairs that were measured later.
func (r *Row) FromPairs() bool { return r.settledIn != "" }

// AllFromPairs reports whether later pairs have replaced every row that is timed.
func (c *Comparison) AllFromPairs() bool {
	return len(c.Rows) > 0 && !slices.ContainsFunc(c.Rows, func(r Row) bool { return !r.Counted && !r.FromPairs() })
}

// PairsNote returns a sentence on the rows that come from later pairs, if there are any.
func (c *Comparison) PairsNote() []string {
	var sessions []string
	for i := range c.Rows {
		if r := &c.Rows[i]; r.FromPairs() {
			sessions = append(sessions, r.settledIn)
		}
	}
	if len(sessions) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d of %d figures come from the pairs in %s", len(sessions), len(c.Rows), strings.Join(phrase.Distinct(sessions), " and "))}
}
