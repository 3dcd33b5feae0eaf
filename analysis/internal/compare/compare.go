// Package compare computes how benchmark results differ between a baseline ("base") and a candidate ("head"). The two sides
// are either two sessions (series of benchmark runs, called trials), or two levels of one factor within a session, such as
// payload=256 and payload=4096.
//
// Results are compared cell by cell. A cell holds the trials of one case (workload) on one build and host. For each metric
// of a cell, the package reports the ratio head/base, its confidence interval, and any data quality problems.
//
// The package gives no pass/fail verdict. A verdict needs pairs of trials that ran close together, and is the job of the
// command "analysis gate".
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
	Names   map[string]string // cell names from the grid (the session's list of cases), by cells.Cell.Key
}

// Comparison is the result of comparing Head with Base.
type Comparison struct {
	Base, Head Side
	Factor     string // the factor whose levels are compared; "" if two sessions are compared
	// Differences describes, in sentences, what else differs between the sides. The most important come first.
	Differences []string
	Rows        []Row // statistically significant findings first, then by size of the difference
	Missing     []Missing
	Shared      string // factors that all cells share, as "payload=4096 batch=64"; left out of the rows' cell names
	// Unequal describes how the systems' delivery guarantees differ, or is "" if they are comparable. The text is also
	// included in Differences.
	Unequal string
}

// notePromises sets Unequal from the first case in which the sides promise different delivery guarantees.
func (c *Comparison) notePromises(matched []Matched) {
	for _, m := range matched {
		if m.Base.N == 0 || m.Head.N == 0 {
			continue // there is no ratio
		}
		c.Unequal = runrecord.PromiseDifference(promiseOf(c.Base.Label, m.Base), promiseOf(c.Head.Label, m.Head))
		if c.Unequal != "" {
			c.Differences = slices.Insert(c.Differences, 0, c.Unequal)
			return
		}
	}
}

func promiseOf(side string, c *cells.Cell) runrecord.SidePromise {
	return runrecord.SidePromise{Side: side, System: c.Case.System, Text: c.Promise}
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

// Row compares one metric of one cell.
type Row struct {
	Cell   string // name of the cell, without the factors that all cells share
	Key    string // identifies the case; the base's key if levels are compared
	Metric runrecord.Metric
	Label  string // human-readable name of the metric
	Main   bool   // whether this is the main metric of the cell, such as the delivered rate

	Base, Head   SideResult
	Ratio        float64       // head / base; NaN if unknown
	Interval     stat.Interval // confidence interval of the ratio; all NaN if unavailable
	Enough       bool          // whether there are enough trials or pairs for a 95 % interval
	Pairs        int           // pairs of trials that were compared; 0 for two sessions
	DroppedPairs int           // pairs in which a trial is not valid or lacks the metric
	P            float64       // two-sided p-value (Mann-Whitney, or signed-rank if paired); NaN if not tested
	SlowP        float64       // one-sided p-value of "head has more slow trials", by Fisher's exact test; NaN if not tested
	Finding      Finding
	Why          string // why the row is not judged or has no ratio
}

// SideResult is one side's measurement of a row's metric.
type SideResult struct {
	*cells.Cell
	Figure cells.Figure
	Slow   int       // number of slow trials; see countSlow
	SlowOf int       // number of trials that were checked for slowness
	values []float64 // one per valid trial that has the metric
}

// Finding summarises a row for the reader. It is not a pass/fail verdict.
type Finding string

const (
	Worse     Finding = "worse"       // the interval excludes 1, on the worse side
	Better    Finding = "better"      // the interval excludes 1, on the better side
	Unclear   Finding = "unclear"     // the interval includes 1
	Few       Finding = "n too small" // too few trials for a 95 % interval
	NotJudged Finding = "not judged"  // for example because the hosts differ
	NoRatio   Finding = "no ratio"
)

// Missing is a cell that could not be compared, because it has no unique counterpart on the other side.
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

// compareUnpaired compares the base and head cells as independent samples. Trials of two sessions cannot be paired, because
// they ran at different times.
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

// newRows returns one row per metric, main metric first. The caller fills in the ratio and the finding.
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

// countSlow counts the trials of each side that are much slower than the side's fastest trials. If againstBase is set, a
// head trial counts only if it is also slow relative to base, and countSlow tests whether head has more slow trials.
func (r *Row) countSlow(againstBase bool) {
	base, head := r.speeds(r.Base.values), r.speeds(r.Head.values)
	baseLimit, headLimit := stat.SlowLimit(base), stat.SlowLimit(head)
	if againstBase {
		baseLimit, headLimit = stat.SlowLimits(base, head)
	}
	r.Base.Slow, r.Base.SlowOf = countBelow(baseLimit, base), len(base)
	r.Head.Slow, r.Head.SlowOf = countBelow(headLimit, head), len(head)
	const minTrials = 8 // per side; with fewer, most head trials would have to be slow for a significant result
	if againstBase && len(base) >= minTrials && len(head) >= minTrials {
		r.SlowP = stat.FisherExact(r.Head.Slow, r.Head.SlowOf, r.Base.Slow, r.Base.SlowOf)
	}
}

// speeds converts values of the metric so that higher is better. It omits latencies of 0, which have no reciprocal.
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

// setFinding derives Finding from the confidence interval. A non-empty whyNotJudged is the reason to withhold judgement.
func (r *Row) setFinding(whyNotJudged string) {
	higher, lower := r.Interval.Low > 1, r.Interval.High < 1 // whether head is significantly higher or lower than base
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
	case r.Base.Figure.Median > 0: // unnumbered trials cannot be paired
		return "no trial is in a pair"
	}
	return "the base is zero"
}
