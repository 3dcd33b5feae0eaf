// Package compare computes how benchmark results differ between a baseline, "base", and a candidate,
// "head".
//
// A trial is one run of a benchmark case, and a session is a series of trials. A cell holds the trials
// of one case on one build and host. The package compares cell by cell, in one of two ways:
//
//   - Sessions compares two sessions, for example from before and after a commit.
//   - Levels compares the values of one parameter within a session, such as payload=256 and
//     payload=4096. The parameter is called a factor, and its values levels.
//
// Each metric of each cell gives a Row, with the ratio head/base, its confidence interval, and any data
// quality problems.
//
// The package gives no pass/fail verdict. A verdict needs pairs of trials that ran close together, and
// is the job of the command "analysis gate".
package compare

import (
	"fmt"
	"slices"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/stat"
)

// Side is base or head. If levels of a factor are compared, both sides hold the same session.
type Side struct {
	Label   string // the session as the user named it, or the level, as "payload=256"
	Session *runrecord.Session
	Cells   []cells.Cell
	Names   map[string]string // the session's names for its cells, by cells.Cell.Key
}

// Comparison is the result of comparing Head with Base.
type Comparison struct {
	Base, Head Side
	Factor     string // the factor whose levels are compared; "" if two sessions are compared

	Rows    []Row // statistically significant findings first, then by size of the difference
	Missing []Missing
	Shared  string // factors that all cells share, as "payload=4096 batch=64"; left out of Row.Cell

	// Differences describes, in sentences, what else differs between the sides, the most important first.
	Differences []string
	// Unequal describes how the systems' delivery guarantees differ, or is "" if they are comparable.
	// The text is also included in Differences.
	Unequal string
}

// Missing is a cell that could not be compared, because it has no unique counterpart on the other side.
type Missing struct {
	Cell string `json:"cell"`
	Key  string `json:"key"`
	Why  string `json:"why"`
}

// Headline returns text for use as a title, with a warning appended if the delivery guarantees differ.
func (c *Comparison) Headline(text string) string {
	if c.Unequal != "" {
		return text + runrecord.UnequalSuffix
	}
	return text
}

// Paired reports whether trials were compared in pairs.
func (c *Comparison) Paired() bool { return c.Factor != "" }

// Sessions compares two sessions cell by cell. It returns an error if they have no cell in common.
func Sessions(base, head Side) (*Comparison, error) {
	matched, missing := matchByCase(base, head)
	if len(matched) == 0 {
		return nil, fmt.Errorf("%s and %s have no cell in common", base.Label, head.Label)
	}
	c := &Comparison{Base: base, Head: head, Missing: missing, Differences: differences(matched)}
	for _, m := range matched {
		c.Rows = append(c.Rows, m.compareUnpaired()...)
	}
	c.notePromises(matched)
	c.sortRows()
	c.shortenNames()
	return c, nil
}

// compareUnpaired compares the base and head cells as independent samples. Trials of two sessions cannot
// be paired, because they ran at different times.
func (m *Matched) compareUnpaired() []Row {
	whyNotJudged := m.whyNotJudged()
	judged := whyNotJudged == ""
	rows := m.newRows()
	for i := range rows {
		r := &rows[i]
		base, head := r.Base.values, r.Head.values
		r.Ratio, r.Interval, r.HasEnoughTrials = stat.RatioOfMedians(base, head, cells.Confidence)
		if judged && len(base) > 0 && len(head) > 0 {
			r.P = stat.MannWhitney(head, base).TwoSided
		}
		r.countSlow(judged)
		r.setFinding(whyNotJudged)
	}
	return rows
}

// notePromises sets Unequal from the first case in which the sides promise different delivery guarantees.
func (c *Comparison) notePromises(matched []Matched) {
	for _, m := range matched {
		if m.Base.N == 0 || m.Head.N == 0 {
			continue // a side has no valid trial, so there is no ratio
		}
		base := promiseOf(c.Base.Label, m.Base)
		head := promiseOf(c.Head.Label, m.Head)
		c.Unequal = runrecord.PromiseDifference(base, head)
		if c.Unequal != "" {
			c.Differences = slices.Insert(c.Differences, 0, c.Unequal)
			return
		}
	}
}

// promiseOf returns the delivery guarantee of the system that a cell measures.
func promiseOf(side string, c *cells.Cell) runrecord.SidePromise {
	return runrecord.SidePromise{Side: side, System: c.Case.System, Text: c.Promise}
}
