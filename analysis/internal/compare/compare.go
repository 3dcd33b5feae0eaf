// Package compare compares benchmark sessions, or the levels of a factor within one session. A session is a series of trials.
// A cell holds its trials of one case, a workload, on one build and host. A factor is a property in which cells differ, such as
// payload. Its levels are the values, such as 256 and 4096.
//
// For each metric of a cell, the package returns the ratio of head to base with its interval, and any doubts about the figures.
// It gives no verdict. That needs pairs of trials that ran close together, and comes from analysis gate.
package compare

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/stat"
)

// Side is one of the two sides of a comparison. If levels of a factor are compared, both sides hold the same session.
type Side struct {
	Label   string // the session as the user named it, or the level, as "payload=256"
	Session *runrecord.Session
	Cells   []cells.Cell
	Names   map[string]string // names that the grid, the session's list of cases, gives the cells; by cells.Cell.Key
}

// Comparison compares head with base.
type Comparison struct {
	Base, Head Side
	Factor     string // factor whose levels are compared, in pairs of trials; "" for two sessions, which have no pairs
	// Differences are sentences about what else differs between the sides, the most important first.
	Differences []string
	Rows        []Row // certain findings first, and large differences before small ones
	Missing     []Missing
	Shared      string // factors that all cells share, as "payload=4096 batch=64"; left out of the rows' cell names
	// Unequal says how the systems differ in what they promise for a message; "" if they do not. It is in Differences too.
	Unequal string
}

// notePromises sets Unequal from the first case in which the promises differ.
func (c *Comparison) notePromises(matched []Matched) {
	for _, m := range matched {
		if m.Base.N == 0 || m.Head.N == 0 {
			continue // there is no ratio
		}
		c.Unequal = runrecord.UnequalPromises(promiseOf(c.Base.Label, m.Base), promiseOf(c.Head.Label, m.Head))
		if c.Unequal != "" {
			c.Differences = slices.Insert(c.Differences, 0, c.Unequal)
			return
		}
	}
}

func promiseOf(side string, c *cells.Cell) runrecord.SidePromise {
	return runrecord.SidePromise{Side: side, System: c.Case.System, Text: c.Promise}
}

// Headline returns a title for the comparison. It appends a warning to text if the promises are unequal.
func (c *Comparison) Headline(text string) string {
	if c.Unequal != "" {
		return text + runrecord.BetweenUnequal
	}
	return text
}

// Paired reports whether trials were compared in pairs.
func (c *Comparison) Paired() bool { return c.Factor != "" }

// Row compares one metric of one cell.
type Row struct {
	Cell   string // name of the cell, without the factors that all cells share
	Key    string // identifies the case; if levels are compared, it is that of the base
	Metric runrecord.Metric
	Label  string // of the metric, for people
	Main   bool   // whether this is the main metric of the cell, such as the delivered rate

	Base, Head   SideResult
	Ratio        float64       // head / base; NaN if unknown
	Interval     stat.Interval // confidence interval of the ratio; all NaN if there is none
	Enough       bool          // whether there are enough trials or pairs for a 95 % interval
	Pairs        int           // pairs of trials that were compared; 0 for two sessions
	DroppedPairs int           // pairs in which a trial is not valid or lacks the metric
	P            float64       // two-sided p-value of Mann-Whitney, or for pairs of the signed-rank test; NaN if not tested
	SlowP        float64       // one-sided p-value of "head has more slow trials", by Fisher's exact test; NaN if not tested
	Finding      Finding
	Why          string // why the row is not judged or has no ratio
}

// SideResult is what the cell of one side measured, for the metric of the row.
type SideResult struct {
	*cells.Cell
	Figure       cells.Figure
	Slow, SlowOf int       // Slow of SlowOf trials were slow; see countSlow
	values       []float64 // of the valid trials
}

// Finding sums up a row for the reader. It is not a verdict.
type Finding string

const (
	Worse     Finding = "worse"       // the interval excludes 1, on the worse side
	Better    Finding = "better"      // the interval excludes 1, on the better side
	Unclear   Finding = "unclear"     // the interval includes 1
	Few       Finding = "n too small" // too few trials for a 95 % interval
	NotJudged Finding = "not judged"  // for example because the hosts differ
	NoRatio   Finding = "no ratio"
)

// Missing is a cell without exactly one partner on the other side.
type Missing struct {
	Cell string `json:"cell"`
	Key  string `json:"key"`
	Why  string `json:"why"`
}

// Sessions compares two sessions cell by cell. It returns an error if they have no cell in common.
func Sessions(base, head Side) (*Comparison, error) {
	matched, missing := match(base, head)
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

// compareUnpaired compares the cells of one case, base and head. Their trials form no pairs, because two sessions ran at
// different times.
func (m *Matched) compareUnpaired() []Row {
	whyNotJudged := m.whyNotJudged()
	rows := m.newRows()
	for i := range rows {
		r := &rows[i]
		base, head := r.Base.values, r.Head.values
		r.Ratio, r.Interval, r.Enough = stat.RatioOfMedians(base, head, cells.Confidence)
		if whyNotJudged == "" && len(base) > 0 && len(head) > 0 {
			r.P = stat.MannWhitney(head, base).TwoSided
		}
		r.countSlow(whyNotJudged == "")
		r.setFinding(whyNotJudged)
	}
	return rows
}

// newRows returns a row for each metric, the main one first. Nothing is compared yet.
func (m *Matched) newRows() []Row {
	var rows []Row
	for i, metric := range m.Base.Case.ComparedMetrics() {
		rows = append(rows, Row{
			Cell: m.Name, Key: m.Base.Key, Metric: metric, Label: m.Base.Case.Label(metric), Main: i == 0,
			Base: resultOf(m.Base, metric), Head: resultOf(m.Head, metric), P: math.NaN(), SlowP: math.NaN(),
		})
	}
	return rows
}

func resultOf(c *cells.Cell, m runrecord.Metric) SideResult {
	return SideResult{Cell: c, Figure: c.Figure(m), values: c.Values(m)}
}

// countSlow counts the slow trials of each side: those much slower than the fastest ones of their side. With againstBase, a
// trial of head counts only if it is also slow beside base. Then countSlow also tests whether head has more slow trials.
func (r *Row) countSlow(againstBase bool) {
	base, head := r.speeds(r.Base.values), r.speeds(r.Head.values)
	baseLimit, headLimit := stat.SlowLimit(base), stat.SlowLimit(head)
	if againstBase {
		baseLimit, headLimit = stat.SlowLimits(base, head)
	}
	r.Base.Slow, r.Base.SlowOf = countBelow(baseLimit, base), len(base)
	r.Head.Slow, r.Head.SlowOf = countBelow(headLimit, head), len(head)
	const enough = 8 // trials of a side; with fewer, head would have to be slow in most of them to stand out
	if againstBase && len(base) >= enough && len(head) >= enough {
		r.SlowP = stat.FisherExact(r.Head.Slow, r.Head.SlowOf, r.Base.Slow, r.Base.SlowOf)
	}
}

// speeds converts values of the metric so that higher is better. A latency of 0 has no speed, and is left out.
func (r *Row) speeds(values []float64) []float64 {
	var speeds []float64
	for _, v := range values {
		if speed := r.Metric.Speed(v); !math.IsNaN(speed) {
			speeds = append(speeds, speed)
		}
	}
	return speeds
}

func countBelow(limit float64, values []float64) int {
	n := 0
	for _, v := range values {
		if v < limit {
			n++
		}
	}
	return n
}

// setFinding sets the finding that follows from the interval. WhyNotJudged is "" if the row may be judged.
func (r *Row) setFinding(whyNotJudged string) {
	higher, lower := r.Interval.Low > 1, r.Interval.High < 1 // whether head is certainly higher or lower than base
	switch {
	case math.IsNaN(r.Ratio):
		r.Finding, r.Why = NoRatio, r.whyNoRatio()
	case whyNotJudged != "":
		r.Finding, r.Why = NotJudged, whyNotJudged
	case !r.Enough:
		r.Finding = Few
	case higher && r.Metric.HigherIsBetter(), lower && !r.Metric.HigherIsBetter():
		r.Finding = Better
	case higher, lower:
		r.Finding = Worse
	default:
		r.Finding = Unclear
	}
}

func (r *Row) whyNoRatio() string {
	switch base, head := len(r.Base.values), len(r.Head.values); {
	case base == 0 && head == 0:
		return "no valid trial has a value"
	case base == 0:
		return "no valid trial of base has a value"
	case head == 0:
		return "no valid trial of head has a value"
	case r.Pairs == 0 && r.DroppedPairs > 0:
		return "no pair has a value on both sides"
	case r.Base.Figure.Median > 0: // trials without a number are in no pair
		return "no trial is in a pair"
	}
	return "the base is zero"
}
