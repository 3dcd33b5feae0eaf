package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/show/display"
	"felix/internal/show/verdicts"
	"felix/internal/small/phrase"
)

// screens returns the best levels, if any, and then each comparison. What holds for all comparisons follows the last.
func (r *Report) screens(whole bool) []display.Screen {
	var screens []display.Screen
	if len(r.Orders) > 0 {
		screens = append(screens, ordersScreen(r.Orders))
	}
	if len(r.Best) > 0 {
		s := display.Screen{Headline: "The best level"}
		for _, best := range r.Best {
			s.Reasons = append(s.Reasons, cmp.Or(best.TooFew, best.Text))
		}
		screens = append(screens, s)
	}
	for i, c := range r.Comparisons {
		s := c.briefScreen()
		if whole {
			s = c.wholeScreen()
		}
		if r.FailOn > 0 || len(c.unread()) > 0 {
			s.Reasons = append(c.Unjudged(), s.Reasons...)
		}
		if c.Newer != "" {
			s.Reasons = slices.Insert(s.Reasons, 0, "a newer session has uncommitted changes: "+c.Newer)
		}
		if same := c.Sameness(); same != "" && r.FailOn == 0 {
			s.Headline, s.Reasons = same, slices.Insert(s.Reasons, 0, s.Headline)
		}
		if r.FailOn > 0 {
			s.Headline, s.Reasons = c.judge(r.FailOn).headline(), slices.Insert(s.Reasons, 0, s.Headline)
		}
		if whole && i == len(r.Comparisons)-1 {
			s.Remarks = append(s.Remarks, c.methodRemarks()...)
		}
		if next := c.Next(); next != "" {
			s.Remarks = append(s.Remarks, display.Remark{Label: "next", Text: next, Command: true})
		}
		screens = append(screens, s)
	}
	return screens
}

// methodRemarks says how the findings came about.
func (c *Comparison) methodRemarks() []display.Remark {
	base, head := c.Sides.Words()
	remarks := []display.Remark{{Label: "change", Text: "of the medians; the interval allows for variance between sessions; n: valid trials of " + base + "/" + head}}
	if c.CommonBase != "" {
		remarks = []display.Remark{{Label: "change", Text: "of the ratio to the common base; n: pairs of " + base + "/" + head}}
	}
	if c.Paired() {
		remarks = []display.Remark{
			{Label: "measured", Text: c.Base.source()},
			{Label: "change", Text: "within the pairs (Hodges-Lehmann); n: pairs"},
			{Label: "method", Text: c.How()},
		}
	}
	if c.decided {
		remarks = append(remarks, display.Remark{Label: "chance", Text: "the 95 % hold for all judged intervals of a comparison at once"})
	}
	return remarks
}

// wholeScreen has every figure, and the case with the clearest difference first.
func (c *Comparison) wholeScreen() display.Screen {
	rows := c.rowsThat(func(*Row) bool { return true })
	s := c.screenOf(rows, slices.Concat(c.Pooled(), c.Where()))
	remark := func(label, text string) { s.Remarks = append(s.Remarks, display.Remark{Label: label, Text: text}) }
	for _, p := range c.Pools {
		if !p.Change.Significant {
			remark("average", p.sentence())
		}
	}
	s.Remarks = slices.Concat(s.Remarks, c.doubtRemarks(rows, len(rows)), c.leftOutRemarks(), c.missingRemarks())
	for _, f := range c.caseNames().Facts() {
		remark("case", f.Text)
	}
	if c.Shared != "" {
		remark("all cases", c.Shared)
	}
	if baseName, headName := c.Sides.Words(); !c.Paired() {
		remark(baseName, c.Base.source())
		remark(headName, c.Head.source())
	}
	return s
}

// screenOf returns the conclusion with its reasons, and a table in which the rows of a case stand together.
func (c *Comparison) screenOf(rows []*Row, findings []string) display.Screen {
	baseName, headName := c.Sides.Words()
	s := display.Screen{
		Headline: c.Headline(c.Conclusion()),
		Reasons:  slices.Concat(c.Unvaried.Sentences(), c.Evidence(), c.Sources(), findings, c.warnings()),
		Table:    display.Table{Header: []string{"metric", baseName + " -> " + headName, "change", c.IntervalName(), "n", "finding"}},
	}
	names := c.caseNames()
	for _, name := range casesOf(rows) {
		for _, r := range rows {
			if r.Case == name {
				s.Table.Rows = append(s.Table.Rows, display.Row{Case: names.Of(name), Columns: r.columns()})
			}
		}
	}
	if base, head := c.Names(); c.Paired() && !c.Sides.Named() && (base != pairing.Base || head != pairing.Head) {
		s.Table.Title = "base is " + base + ", head is " + head
	}
	if slices.ContainsFunc(rows, func(r *Row) bool { return r.Pairs > 0 }) {
		s.Remarks = []display.Remark{{Label: "values", Text: "of pairs: the median of " + baseName + ", and that median with the change applied"}}
	}
	return s
}

func casesOf(rows []*Row) []string {
	return phrase.Distinct(phrase.Each(rows, func(r *Row) string { return r.Case }))
}

// caseNames returns names that only tell the cases apart.
func (c *Comparison) caseNames() verdicts.CaseNames {
	return bycase.ShortestNames(casesOf(c.rowsThat(func(*Row) bool { return true })))
}

// doubtRemarks gives each doubt about the rows once. Unless all cases have it, it names up to maxNamed of them.
func (c *Comparison) doubtRemarks(rows []*Row, maxNamed int) (doubts []display.Remark) {
	names, rowsWith := c.caseNames(), map[display.Remark][]*Row{}
	for _, r := range rows {
		for _, doubt := range r.doubts(c.Sides) {
			if rowsWith[doubt] == nil {
				doubts = append(doubts, doubt)
			}
			rowsWith[doubt] = append(rowsWith[doubt], r)
		}
	}
	for i, doubt := range doubts {
		if where := casesOf(rowsWith[doubt]); len(where) < len(names) {
			doubts[i].Text += " (" + strings.Join(phrase.FirstFew(phrase.Each(where, names.Of), maxNamed), "; ") + ")"
		}
	}
	return doubts
}

func (c *Comparison) missingRemarks() (remarks []display.Remark) {
	for _, m := range c.Missing {
		remarks = append(remarks, display.Remark{Label: "missing", Text: m.Cell + ": " + c.ForPeople(m.Why)})
	}
	return remarks
}

// leftOutRemarks names the figures that some case leaves out, by their reasons.
func (c *Comparison) leftOutRemarks() (remarks []display.Remark) {
	var reasons []string
	labels := map[string][]string{}
	for _, l := range c.LeftOut {
		reasons, labels[l.Why] = append(reasons, l.Why), append(labels[l.Why], l.Metric.Label())
	}
	for _, why := range phrase.Distinct(reasons) {
		text := strings.Join(phrase.Distinct(labels[why]), ", ") + ", unless several times worse: " + why
		remarks = append(remarks, display.Remark{Label: "left out", Text: text})
	}
	return remarks
}

// warnings returns what a reader must know before believing the conclusion.
func (c *Comparison) warnings() []string {
	var warnings []string
	for _, d := range c.Differences {
		warnings = append(warnings, c.ForPeople(d))
	}
	if few := c.TooFew(); few != "" {
		warnings = slices.Insert(warnings, 0, few)
	}
	var base, head int
	for i := range c.Rows {
		if r := &c.Rows[i]; r.Main {
			base, head = base+r.Base.Invalid+r.Base.Failed, head+r.Head.Invalid+r.Head.Failed
		}
	}
	if base+head > 0 {
		baseName, headName := c.Sides.Words()
		warnings = append(warnings, fmt.Sprintf("the figures leave out invalid and failed trials: %d of %s, %d of %s", base, baseName, head, headName))
	}
	if note := c.SpeedNote(); note != "" {
		warnings = append(warnings, note)
	}
	if c.CommonBase != "" {
		return append(warnings, "the figures are ratios to the common base "+c.CommonBase)
	}
	if c.KnowsSpeed() && !c.Sides.Named() || c.AllFromPairs() {
		return warnings
	}
	if !c.Paired() && c.Sides.Named() {
		warnings = append(warnings, "the sessions ran at different times, so a difference can come from the machine: "+
			RankHint(c.Sides.Base, c.Sides.Head))
	} else if !c.Paired() {
		warnings = append(warnings, "the sessions ran at different times, so a difference can come from the machine: "+
			"a change of its speed can set identical builds apart. To be sure, use matrix ab")
	}
	return warnings
}

// columns formats the row. It has no interval if that would cover less than the heading says.
func (r *Row) columns() []string {
	change, interval := r.Change(), phrase.NotAvailable
	if r.Enough {
		interval = change.Interval()
	}
	n := strconv.Itoa(r.Pairs)
	switch {
	case r.FromPairs():
		n += " pairs"
	case r.Design == compare.Sessions:
		n = fmt.Sprintf("%d/%d", len(r.Base.values), len(r.Head.values))
	case r.DroppedPairs > 0:
		n += fmt.Sprintf(" (%d dropped)", r.DroppedPairs)
	}
	return []string{r.Label, change.Values(), change.Percent(), interval, n, r.FindingText()}
}

// doubts returns the reasons to distrust the row: why it is not judged, and the problems with each side's trials.
func (r *Row) doubts(sides contrast.Sides) []display.Remark {
	baseName, headName := sides.Words()
	var doubts []display.Remark
	add := func(label, prefix, text string) {
		if text != "" {
			doubts = append(doubts, display.Remark{Label: label, Text: prefix + text})
		}
	}
	add(string(r.Finding), "", r.WhyFor(sides))
	if base, head := r.Base.problems(), r.Head.problems(); base == head {
		add("trials", "both: ", base)
	} else {
		add("trials", baseName+": ", base)
		add("trials", headName+": ", head)
	}
	if r.Main && r.Base.Slow+r.Head.Slow > 0 {
		text := fmt.Sprintf("%d of %d trials of %s and %d of %d of %s", r.Base.Slow, r.Base.SlowOf, baseName, r.Head.Slow, r.Head.SlowOf, headName)
		if !math.IsNaN(r.SlowP) && r.Head.Slow > r.Base.Slow {
			text += ", p=" + phrase.PValue(r.SlowP)
		}
		add("slow", "over 1.5 times slower than the fastest: ", text)
	}
	return doubts
}

// problems formats what is wrong with the side's trials, as "1 invalid, 2 noisy, spread".
func (s *SideResult) problems() string {
	var problems []string
	addCount := func(trials int, problem string) {
		if trials > 0 {
			problems = append(problems, fmt.Sprintf("%d %s", trials, problem))
		}
	}
	addCount(s.Invalid, "invalid")
	addCount(s.Failed, "failed")
	addCount(s.Interrupted, "interrupted")
	addCount(s.Noisy, "noisy")
	addCount(s.Superseded, "repeated")
	for _, mark := range slices.Concat(s.Marks, s.Caveats) {
		switch mark {
		case bycase.MarkInvalid, bycase.MarkFailed, bycase.MarkNoisy, bycase.CaveatInterrupted:
			// counted above
		case bycase.CaveatDirty, bycase.CaveatNoBuild:
			// shown in the description of the build
		default:
			problems = append(problems, string(mark))
		}
	}
	return strings.Join(problems, ", ")
}
