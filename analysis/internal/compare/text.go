package compare

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/phrase"
)

// Report is the output of the "analysis compare" command: one or more comparisons of a candidate (head) with the same
// baseline (base). Each comparison is printed as a table with one row per metric and cell. A cell holds the trials (repeated
// runs) of one benchmark case.
type Report struct {
	Comparisons []*Comparison
	Best        []string // sentences that name the best value of the compared parameter, if any
}

// WriteText writes the report for a terminal. Lines have at most 140 characters, unless a word is longer.
func (r *Report) WriteText(w io.Writer) error { return r.write(w, cells.Text) }

// WriteMarkdown writes the report for a web page or a CI summary.
func (r *Report) WriteMarkdown(w io.Writer) error { return r.write(w, cells.Markdown) }

func (r *Report) write(w io.Writer, format cells.Format) error {
	p := &page{cells.Page{Format: format}}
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

// write writes one comparison: its title, what was measured, the method, the table, and the cells that were not compared.
func (c *Comparison) write(p *page) {
	p.Title(c.Headline(c.Head.Label + " against " + c.Base.Label))
	if c.Paired() { // both sides are parts of one session
		p.item("session", describe(&c.Base))
	} else {
		p.item("base", describe(&c.Base))
		p.item("head", describe(&c.Head))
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

// How returns a paragraph that explains how the trials were compared and how far the method can be trusted.
func (c *Comparison) How() string {
	switch {
	case !c.Paired():
		return "Unpaired: the sessions ran at different times, so a difference can come from the machine. " +
			"Mann-Whitney's p is only a hint: if the speed of the machine changes, it is below 0.05 for 21 to 44 % of identical " +
			"builds. To be sure, compare the builds with matrix ab."
	case c.Factor == armFactor:
		return "Paired: the trials of a pair ran close together. Pair 0 is left out. For a verdict, run analysis gate."
	}
	return "Paired: trial 1 of one level is compared with trial 1 of the other, and so on. These trials ran minutes apart. " +
		"To be sure, compare the levels with matrix ab."
}

// describe returns a one-line summary of a side: its session, builds, hosts and trial counts.
func describe(s *Side) string {
	var parts []string
	if s.Session != nil {
		session := "session " + filepath.Base(s.Session.Dir)
		if s.Session.Grid != nil {
			session += " (grid " + s.Session.Grid.Name + ")"
		}
		parts = append(parts, session)
	}
	var sources, hosts, goVersions, quicVersions []string
	valid, trials := 0, 0
	for i := range s.Cells {
		c := &s.Cells[i]
		source := StateOf(c)
		source.Arm = "" // the title already says which side this is
		sources = append(sources, source.String())
		hosts = append(hosts, "host "+optional.Text(&c.HostName))
		if c.Build.Go != "" {
			goVersions = append(goVersions, c.Build.Go)
		}
		quicVersions = append(quicVersions, "quic-go "+optional.Text(c.Build.QuicGo))
		valid += c.N
		trials += len(c.Trials)
	}
	for _, values := range [][]string{sources, hosts, goVersions, quicVersions} {
		if len(values) > 0 {
			parts = append(parts, joinFirst(phrase.Distinct(values), " and "))
		}
	}
	parts = append(parts, fmt.Sprintf("n=%d valid of %d trials in %d cells", valid, trials, len(s.Cells)))
	return strings.Join(parts, ", ")
}

// writeTable writes the table of c.Rows. If a text table would be too wide, it replaces the cell names with numbers and
// lists the names below the table.
func (c *Comparison) writeTable(p *page) {
	countHeading := "n"
	if c.Paired() {
		countHeading = "pairs"
	}
	t := cells.TextTable{
		Heads: []string{"cell", "metric", "base", "head", "unit", "head/base [95 %]", "finding",
			countHeading, "p", "slow base head", "remarks"},
		Tight: true,
		Left:  []bool{true, true, false, false, true, true, true, false, false, true, true},
	}
	var names []string
	for i := range c.Rows {
		r := &c.Rows[i]
		names = append(names, r.Cell)
		base, head, unit := r.medians()
		t.Rows = append(t.Rows, []string{
			r.Cell, r.Label, base, head, unit, r.ratioText(), string(r.Finding),
			r.countText(c.Paired()), cells.PValue(r.P), r.slowText(), r.remarks(),
		})
	}
	const remarksWidth = 16
	if p.Format == cells.Markdown || t.Fits(remarksWidth) {
		p.Table(t)
		return
	}
	names = phrase.Distinct(names)
	for i := range t.Rows {
		t.Rows[i][0] = strconv.Itoa(slices.Index(names, c.Rows[i].Cell) + 1)
	}
	p.Table(t)
	for i, name := range names {
		p.item("cell "+strconv.Itoa(i+1), name)
	}
}

// writeLegend explains the table columns, and says how many significant findings to expect by chance alone.
func (r *Report) writeLegend(p *page) {
	var paired, hasStar bool
	slowAgainstBase := true // whether a slow head trial must also be slow relative to base; see countSlow
	significantRows, judgedRows := 0, 0
	for _, c := range r.Comparisons {
		paired = paired || c.Paired()
		if c.Paired() && c.Factor != armFactor {
			slowAgainstBase = false
		}
		for i := range c.Rows {
			row := &c.Rows[i]
			switch row.Finding {
			case Worse, Better:
				significantRows++
				judgedRows++
			case Unclear:
				judgedRows++
			}
			hasStar = hasStar || strings.HasSuffix(row.ratioText(), "*") // marks an interval from too few trials
		}
	}
	figures := "[ ]: ratio of medians with its bootstrap interval (10,000 resamples, fixed seed); base, head: medians; " +
		"n: valid trials, base/head; p: Mann-Whitney, two-sided."
	if paired {
		figures = "[ ]: Hodges-Lehmann estimate of the ratio in pairs, with the interval of the exact signed-rank test; " +
			"base, head: medians; pairs (-dropped); p: signed-rank, two-sided."
	}
	slow := " slow: trials more than 1.5 times slower than the fastest tenth of their side"
	if slowAgainstBase {
		slow += ", in head of both sides; p: Fisher's test for more slow trials in head, from 8 trials a side"
	}
	p.Blank()
	p.prose(figures + slow + ". " +
		"Order: rows whose interval excludes 1 first, the clearest difference on top; then by the ratio. " +
		"delivered: higher is better; CPU, p50, p99: lower is better.")
	if hasStar {
		p.prose("*: too few trials for a 95 % interval, which needs five on each side, or six pairs.")
	}
	if judgedRows > 1 {
		byChance := (1 - cells.Confidence) * float64(judgedRows)
		p.prose(fmt.Sprintf("%d of %d rows exclude 1. If nothing had changed, about %.1f would still do so by chance.",
			significantRows, judgedRows, byChance))
	}
}
