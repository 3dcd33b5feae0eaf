package history

import (
	"fmt"
	"io"
	"math"
	"path/filepath"
	"strconv"
	"strings"
	"text/tabwriter"

	"felix/analysis/internal/flat"
	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// Schema is the format version of the JSON document.
const Schema = "felix.history/1"

// caveat is printed with every history.
const caveat = "A change can come from the machine, because the sessions ran at different times. " +
	"To be sure, compare the builds with matrix ab."

// WriteText writes the history as text, with one line per series.
func (r *Report) WriteText(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n%s\n\n", r.about(), caveat)
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, row := range r.rows() {
		for i := range row {
			row[i] = cells.Clean(row[i])
		}
		fmt.Fprintln(t, strings.Join(row, "\t"))
	}
	_ = t.Flush() // writes to memory, which cannot fail
	_, err := io.WriteString(w, b.String())
	return err
}

// WriteMarkdown writes the history as a Markdown table.
func (r *Report) WriteMarkdown(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "### History\n\n%s\n\n%s\n\n", cells.Escape(r.about()), cells.Escape(caveat))
	for i, row := range r.rows() {
		for k := range row {
			row[k] = cells.Escape(cells.Clean(row[k]))
		}
		fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|%s\n", strings.Repeat(" --- |", len(row)))
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// about describes the data behind the history.
func (r *Report) about() string {
	from, to := r.From.UTC().Format("2006-01-02 15:04"), r.To.UTC().Format("2006-01-02 15:04 UTC")
	text := fmt.Sprintf("%s from %s to %s, %d series; change points by E-divisive on the medians, permutation p at most %v",
		phrase.Count(r.Sessions, "session"), from, to, len(r.Series), r.Level)
	if r.Hosts > 1 {
		text += fmt.Sprintf("; %d hosts, each with its own series", r.Hosts)
	}
	if r.Disturbed > 0 {
		text += fmt.Sprintf("; left out %d cells that instruments disturbed", r.Disturbed)
	}
	return text
}

// rows returns the table for people, with its heading: a line per series and, below it, a line per further change.
func (r *Report) rows() [][]string {
	rows := [][]string{{"cell", "metric", "sessions", "first", "latest", "n", "changes"}}
	for i := range r.Series {
		s := &r.Series[i]
		var measured []*Point // the points with a median
		for k := range s.Points {
			if !math.IsNaN(s.Points[k].Figure.Median) {
				measured = append(measured, &s.Points[k])
			}
		}
		first, latest, trials := "n/a", "n/a", "0"
		if len(measured) > 0 {
			from, to := &measured[0].Figure, &measured[len(measured)-1].Figure
			unit := cells.UnitOf(s.Metric.Unit(), math.Max(from.Median, to.Median))
			first, latest = unit.Number(from.Median)+" "+unit.Name, unit.Number(to.Median)+" "+unit.Name
			trials = strconv.Itoa(to.N)
		}
		changes := "none"
		switch {
		case len(s.Changes) > 0:
			changes = s.changeText(&s.Changes[0])
		case len(measured) < r.MinPoints: // so "none" would claim too much
			changes = fmt.Sprintf("n/a: needs %d sessions, has %d", r.MinPoints, len(measured))
		}
		rows = append(rows, []string{s.Cell, s.Label(), strconv.Itoa(len(s.Points)), first, latest, trials, changes})
		for k := 1; k < len(s.Changes); k++ {
			rows = append(rows, []string{"", "", "", "", "", "", s.changeText(&s.Changes[k])})
		}
	}
	return rows
}

// changeText describes a change: the date, the commit, the size and the p-value.
func (s *Series) changeText(c *Change) string {
	before, after := &s.Points[c.At-1], &s.Points[c.At]
	unit := cells.UnitOf(s.Metric.Unit(), math.Max(c.Before, c.After))
	verdict := "better"
	if c.Worse {
		verdict = "worse"
	}
	date := after.Session.StartedAt.UTC().Format("2006-01-02")
	text := fmt.Sprintf("%s %s: %s -> %s %s, x%s (%s), p=%s", date, commitText(&after.Build),
		unit.Number(c.Before), unit.Number(c.After), unit.Name, cells.Ratio(c.Ratio), verdict, cells.PValue(c.P))
	if from := commitText(&before.Build); from != commitText(&after.Build) {
		text += ", before: " + from
	}
	if after.NewSettings {
		text += ", other settings"
	}
	return text
}

func commitText(b *runrecord.Build) string {
	if b.Commit == nil {
		return "unknown"
	}
	text := (*b.Commit)[:min(9, len(*b.Commit))]
	if optional.OrZero(b.Dirty) { // the source had changes that are in no commit
		text += "-DIRTY"
	}
	return text
}

// fieldsOf returns the fields of a point, in the order of the columns. Change is the change that begins there, or nil.
// Other programs read the fields. So never rename one, and add new ones at the end.
func fieldsOf(s *Series, p *Point, change *Change) flat.Row {
	var commit, dirty, changeRatio, changeP, changeWorse any
	if p.Build.Commit != nil {
		commit = *p.Build.Commit
	}
	if p.Build.Dirty != nil {
		dirty = *p.Build.Dirty
	}
	if change != nil {
		changeRatio, changeP, changeWorse = flat.Number(change.Ratio), flat.Number(change.P), change.Worse
	}
	return flat.Row{
		{"cell", s.Cell},
		{"key", p.Key},
		{"kind", p.Kind},
		{"host", p.Host},
		{"metric", string(s.Metric)},
		{"unit", s.Metric.Unit()},
		{"better", s.Metric.Better()},
		{"session_id", p.Session.SessionID},
		{"session", filepath.Base(p.Session.Dir)},
		{"started_at", p.Session.StartedAt.UTC().Format("2006-01-02T15:04:05Z")},
		{"commit", commit},
		{"dirty", dirty},
		{"cell_id", p.ID},
		{"n", p.Figure.N},
		{"invalid", p.Invalid + p.Failed},
		{"median", flat.Number(p.Figure.Median)},
		{"low", flat.Number(p.Figure.Low)},
		{"high", flat.Number(p.Figure.High)},
		{"marks", flat.Text(cells.JoinMarks(p.Marks, "; "))},
		{"settings_differ", p.NewSettings},
		{"change_ratio", changeRatio},
		{"change_p", changeP},
		{"change_worse", changeWorse},
	}
}

// changeAt returns the change that begins at point i, or nil if none does.
func (s *Series) changeAt(i int) *Change {
	for k := range s.Changes {
		if s.Changes[k].At == i {
			return &s.Changes[k]
		}
	}
	return nil
}

// WriteCSV writes one line per point, after a line of column names. The points of a series are in order, oldest first.
func (r *Report) WriteCSV(w io.Writer) error {
	empty := &Point{Session: &runrecord.Session{}, Cell: &cells.Cell{}}
	header := fieldsOf(&Series{}, empty, nil) // the names are the same for every point
	return flat.WriteCSV(w, header, r.points())
}

// points returns a row for each point of each series. The list is never nil.
func (r *Report) points() []flat.Row {
	rows := []flat.Row{}
	for k := range r.Series {
		s := &r.Series[k]
		for i := range s.Points {
			rows = append(rows, fieldsOf(s, &s.Points[i], s.changeAt(i)))
		}
	}
	return rows
}

// WriteJSON writes the history as one JSON document.
func (r *Report) WriteJSON(w io.Writer) error {
	doc := struct {
		Schema   string     `json:"schema"`
		Sessions int        `json:"sessions"`
		Level    float64    `json:"level"`
		Caveat   string     `json:"caveat"`
		Points   []flat.Row `json:"points"`
	}{Schema, r.Sessions, r.Level, caveat, r.points()}
	return flat.WriteJSON(w, doc)
}
