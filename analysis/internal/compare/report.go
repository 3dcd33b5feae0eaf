package compare

import (
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cells"
	"felix/internal/cells/table"
	"felix/internal/markup"
	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// Report is the output of the "analysis compare" command: one or more comparisons of a candidate, head,
// with the same baseline, base.
//
// Each comparison is printed as a table with one row per metric and cell.
type Report struct {
	Comparisons []*Comparison
	Best        []string // sentences that name the best value of the compared parameter, if any
}

// WriteText writes the report for a terminal. Lines have at most 140 characters, unless a word is longer.
func (r *Report) WriteText(w io.Writer) error { return r.write(w, table.Text) }

// WriteMarkdown writes the report for a web page or a CI summary.
func (r *Report) WriteMarkdown(w io.Writer) error { return r.write(w, table.Markdown) }

func (r *Report) write(w io.Writer, format table.Format) error {
	p := &page{table.Page{Format: format}}
	for _, c := range r.Comparisons {
		c.write(p)
	}
	if len(r.Best) > 0 {
		p.Title("best level")
		for _, sentence := range r.Best {
			p.prose(sentence)
		}
	}
	r.writeLegend(p)
	_, err := io.WriteString(w, p.String())
	return err
}

// write writes one comparison: its title, what was measured, the method, the table, and the cells that
// were not compared.
func (c *Comparison) write(p *page) {
	p.Title(c.Headline(c.Head.Label + " against " + c.Base.Label))
	if c.Paired() { // both sides are parts of one session
		p.item("session", c.Base.description())
	} else {
		p.item("base", c.Base.description())
		p.item("head", c.Head.description())
	}
	for _, d := range c.Differences {
		p.item("mind", d)
	}
	if c.Shared != "" {
		p.item("cells", c.Shared)
	}
	p.Blank()
	p.prose(c.How())
	p.Blank()
	if len(c.Rows) > 0 {
		c.writeTable(p)
	}
	for _, m := range c.Missing {
		p.item("missing", m.Cell+": "+m.Why)
	}
}

// How returns a paragraph that explains how the trials were compared and how far to trust the method.
func (c *Comparison) How() string {
	switch {
	case !c.Paired():
		return "Unpaired: the sessions ran at different times, so a difference can come from the machine. " +
			"Mann-Whitney's p is only a hint: if the speed of the machine changes, " +
			"it is below 0.05 for 21 to 44 % of identical builds. " +
			"To be sure, compare the builds with matrix ab."
	case c.Factor == ArmFactor:
		return "Paired: the trials of a pair ran close together. Pair 0 is left out. " +
			"For a verdict, run analysis gate."
	}
	return "Paired: trial 1 of one level is compared with trial 1 of the other, and so on. " +
		"These trials ran minutes apart. To be sure, compare the levels with matrix ab."
}

// description returns a one-line summary of the side: its session, builds, hosts and trial counts.
func (s Side) description() string {
	var parts []string
	if s.Session != nil {
		session := "session " + filepath.Base(s.Session.Dir)
		if s.Session.Grid != nil {
			session += " (grid " + s.Session.Grid.Name + ")"
		}
		parts = append(parts, session)
	}
	parts = append(parts, describeBuildsAndHosts(s.Cells)...)
	parts = append(parts, describeTrialCounts(s.Cells))
	return strings.Join(parts, ", ")
}

// describeBuildsAndHosts returns one phrase each for the cells' builds, hosts, Go versions and quic-go
// versions, such as "go1.25 and go1.26".
func describeBuildsAndHosts(all []cells.Cell) []string {
	var builds, hosts, goVersions, quicVersions []string
	for i := range all {
		c := &all[i]
		build := StateOf(c)
		build.Arm = "" // the title already says which side this is
		builds = append(builds, build.String())
		hosts = append(hosts, "host "+optional.Text(&c.HostName))
		if c.Build.Go != "" {
			goVersions = append(goVersions, c.Build.Go)
		}
		quicVersions = append(quicVersions, "quic-go "+optional.Text(c.Build.QuicGo))
	}
	var phrases []string
	for _, values := range [][]string{builds, hosts, goVersions, quicVersions} {
		if len(values) > 0 {
			phrases = append(phrases, joinFirst(phrase.Distinct(values), " and "))
		}
	}
	return phrases
}

func describeTrialCounts(all []cells.Cell) string {
	var valid, total int
	for i := range all {
		valid += all[i].N
		total += len(all[i].Trials)
	}
	return fmt.Sprintf("n=%d valid of %d trials in %d cells", valid, total, len(all))
}

// writeTable writes the table of c.Rows. If a text table would be too wide, it replaces the cell names
// with numbers and lists the names below the table.
func (c *Comparison) writeTable(p *page) {
	const minRemarksWidth = 16 // longer remarks can wrap
	t := c.table()
	if p.Format == table.Markdown || t.Fits(minRemarksWidth) {
		p.Table(t)
		return
	}
	names := numberCells(t.Rows)
	p.Table(t)
	for i, name := range names {
		p.item("cell "+strconv.Itoa(i+1), name)
	}
}

// table formats c.Rows. The first column holds the name of the cell.
func (c *Comparison) table() table.TextTable {
	countHeading := "n"
	if c.Paired() {
		countHeading = "pairs"
	}
	columns := []struct {
		heading   string
		alignLeft bool
	}{
		{heading: "cell", alignLeft: true},
		{heading: "metric", alignLeft: true},
		{heading: "base"},
		{heading: "head"},
		{heading: "unit", alignLeft: true},
		{heading: "head/base [95 %]", alignLeft: true},
		{heading: "finding", alignLeft: true},
		{heading: countHeading},
		{heading: "p"},
		{heading: "slow base head", alignLeft: true},
		{heading: "remarks", alignLeft: true},
	}
	t := table.TextTable{Tight: true}
	for _, column := range columns {
		t.Heads = append(t.Heads, column.heading)
		t.Left = append(t.Left, column.alignLeft)
	}
	for i := range c.Rows {
		r := &c.Rows[i]
		base, head, unit := r.medians()
		t.Rows = append(t.Rows, []string{
			r.Cell, r.Label, base, head, unit, r.ratioText(), string(r.Finding),
			r.countText(c.Paired()), cells.PValue(r.P), r.slowText(), r.remarks(),
		})
	}
	return t
}

// numberCells replaces the cell name that starts each row with a number, counting from 1. It returns
// the names in the order of their numbers.
func numberCells(rows [][]string) (names []string) {
	for _, row := range rows {
		name := row[0]
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
		row[0] = strconv.Itoa(slices.Index(names, name) + 1)
	}
	return names
}

// page builds a comparison report as either terminal text or Markdown. It extends table.Page with paragraphs and labelled
// list items.
type page struct{ table.Page }

// prose writes a paragraph. In Markdown, a blank line follows it.
func (p *page) prose(text string) {
	text = markup.Clean(text)
	if p.Format == table.Markdown {
		p.WriteString(markup.Block(markup.Escape(text)) + "\n\n")
		return
	}
	p.Paragraph("", text)
}

// item writes a labelled list entry. In Markdown it is a bullet, "- label: text". In terminal text the label is padded, so
// that consecutive entries line up.
func (p *page) item(label, text string) {
	text = markup.Clean(text)
	if p.Format == table.Markdown {
		p.WriteString("- " + label + ": " + markup.Escape(text) + "\n")
		return
	}
	p.Paragraph(fmt.Sprintf("%-8s ", label), text)
}

// medians formats both medians in the unit that suits the larger one, as "483", "471", "MB/s".
func (r *Row) medians() (base, head, unitName string) {
	baseMedian, headMedian := r.Base.Figure.Median, r.Head.Figure.Median
	unit := cells.UnitOf(r.Metric.Unit(), maxIgnoringNaN(baseMedian, headMedian))
	return unit.Number(baseMedian), unit.Number(headMedian), unit.Name
}

func maxIgnoringNaN(a, b float64) float64 {
	switch {
	case math.IsNaN(a):
		return b
	case math.IsNaN(b):
		return a
	}
	return math.Max(a, b)
}

// fewTrialsMark follows an interval that has too few trials for 95 % confidence.
const fewTrialsMark = "*"

// ratioText formats the ratio head/base with its confidence interval, as "0.975 [0.960, 0.991]".
func (r *Row) ratioText() string {
	if math.IsNaN(r.Ratio) {
		return "n/a"
	}
	text := cells.Ratio(r.Ratio)
	if math.IsNaN(r.Interval.Low) || math.IsNaN(r.Interval.High) {
		return text // a single trial has no interval
	}
	text += fmt.Sprintf(" [%s, %s]", cells.Ratio(r.Interval.Low), cells.Ratio(r.Interval.High))
	if !r.HasEnoughTrials {
		text += fewTrialsMark
	}
	return text
}

// countText formats the trial counts of base and head, as "5/5". For a paired comparison it formats
// the number of pairs instead, as "12", or "12 (-1)" if one pair was dropped.
func (r *Row) countText(paired bool) string {
	if !paired {
		return fmt.Sprintf("%d/%d", len(r.Base.values), len(r.Head.values))
	}
	if r.DroppedPairs > 0 {
		return fmt.Sprintf("%d (-%d)", r.Pairs, r.DroppedPairs)
	}
	return strconv.Itoa(r.Pairs)
}

// slowText formats how many trials of base and of head were unusually slow, as "0/5 1/5". If head
// has more of them and that was tested, the p-value follows. Only the row of the main metric has this
// text; the others get "-".
func (r *Row) slowText() string {
	noTrials := r.Base.SlowOf == 0 && r.Head.SlowOf == 0
	if !r.Main || noTrials {
		return "-"
	}
	text := fmt.Sprintf("%d/%d %d/%d", r.Base.Slow, r.Base.SlowOf, r.Head.Slow, r.Head.SlowOf)
	if !math.IsNaN(r.SlowP) && r.Head.Slow > r.Base.Slow {
		text += " p=" + cells.PValue(r.SlowP)
	}
	return text
}

// remarks formats the reasons to distrust the row: why it is not judged, and the problems with each
// side's trials.
func (r *Row) remarks() string {
	var remarks []string
	if r.Why != "" {
		remarks = append(remarks, r.Why)
	}
	base, head := r.Base.problems(), r.Head.problems()
	if base == head && base != "" {
		return strings.Join(append(remarks, "both: "+base), "; ")
	}
	if base != "" {
		remarks = append(remarks, "base: "+base)
	}
	if head != "" {
		remarks = append(remarks, "head: "+head)
	}
	return strings.Join(remarks, "; ")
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
		case cells.MarkInvalid, cells.MarkFailed, cells.MarkNoisy, cells.CaveatInterrupted:
			// counted above
		case cells.CaveatDirty, cells.CaveatNoBuild:
			// already shown in the description of the build, above the table
		default:
			problems = append(problems, string(mark))
		}
	}
	return strings.Join(problems, ", ")
}

// The sentences of the legend below a report's tables.
const (
	unpairedLegend = "[ ]: ratio of medians with its bootstrap interval (10,000 resamples, fixed seed); " +
		"base, head: medians; n: valid trials, base/head; p: Mann-Whitney, two-sided."
	pairedLegend = "[ ]: Hodges-Lehmann estimate of the ratio in pairs, " +
		"with the interval of the exact signed-rank test; " +
		"base, head: medians; pairs (-dropped); p: signed-rank, two-sided."

	slowLegend            = "slow: trials more than 1.5 times slower than the fastest tenth of their side."
	slowAgainstBaseLegend = "A head trial must also be that much slower than the fastest tenth of base; " +
		"p: Fisher's test for more slow trials in head, given at least 8 trials per side."

	orderLegend = "Order: rows whose interval excludes 1 first, the clearest difference on top; " +
		"then by the ratio."
	directionLegend = "delivered: higher is better; CPU, p50, p99: lower is better."
	backlogLegend   = "drain: higher is better; catch-up and the p99 of publishes: lower is better."

	fewTrialsLegend = fewTrialsMark +
		": too few trials for a 95 % interval, which needs five on each side, or six pairs."
)

// writeLegend explains the table columns, and says how many significant findings to expect by chance.
func (r *Report) writeLegend(p *page) {
	p.Blank()
	p.prose(r.columnLegend())

	var rows []Row
	for _, c := range r.Comparisons {
		rows = append(rows, c.Rows...)
	}
	if slices.ContainsFunc(rows, hasFewTrialsMark) {
		p.prose(fewTrialsLegend)
	}
	if significant, judged := countFindings(rows); judged > 1 {
		byChance := (1 - cells.Confidence) * float64(judged)
		p.prose(fmt.Sprintf("%d of %d rows exclude 1. If nothing had changed, about %.1f would still do so by chance.",
			significant, judged, byChance))
	}
}

// columnLegend returns the sentences that apply to the report's kind of comparison.
func (r *Report) columnLegend() string {
	ratioLegend := unpairedLegend
	if slices.ContainsFunc(r.Comparisons, (*Comparison).Paired) {
		ratioLegend = pairedLegend
	}
	sentences := []string{ratioLegend, slowLegend}
	if !slices.ContainsFunc(r.Comparisons, judgesSlowTrialsPerSide) {
		sentences = append(sentences, slowAgainstBaseLegend)
	}
	sentences = append(sentences, orderLegend, directionLegend)
	if slices.ContainsFunc(r.Comparisons, hasDrainRate) {
		sentences = append(sentences, backlogLegend)
	}
	return strings.Join(sentences, " ")
}

func hasDrainRate(c *Comparison) bool {
	return slices.ContainsFunc(c.Rows, func(row Row) bool { return row.Metric == runrecord.DrainBytesPerSec })
}

// judgesSlowTrialsPerSide reports whether c's sides may differ in speed by design, as two payloads do.
// The slow trials of head are then not judged against base.
func judgesSlowTrialsPerSide(c *Comparison) bool {
	return c.Paired() && c.Factor != ArmFactor
}

func hasFewTrialsMark(r Row) bool {
	return strings.HasSuffix(r.ratioText(), fewTrialsMark)
}

// countFindings counts the rows that were judged by their interval, and those among them whose
// interval excludes 1.
func countFindings(rows []Row) (significant, judged int) {
	for i := range rows {
		switch rows[i].Finding {
		case Worse, Better:
			significant++
			judged++
		case Unclear:
			judged++
		}
	}
	return significant, judged
}
