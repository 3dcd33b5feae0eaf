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

// This file writes a history Report. A report consists of series, each of which tracks one metric of one benchmark case
// (a "cell") with one point per session. Text and Markdown show one line per series; CSV and JSON list every point.

// Schema is the format version of the JSON document.
const Schema = "felix.history/1"

// caveat warns the reader against attributing every change to the code.
const caveat = "A change can come from the machine, because the sessions ran at different times. " +
	"To be sure, compare the builds with matrix ab."

// WriteText writes the history as text, with one line per series.
func (r *Report) WriteText(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n%s\n\n", r.summary(), caveat)
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, row := range r.tableRows() {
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
	fmt.Fprintf(&b, "### History\n\n%s\n\n%s\n\n", cells.Escape(r.summary()), cells.Escape(caveat))
	for i, row := range r.tableRows() {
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

// summary returns a line that describes the sessions and the method of change detection.
func (r *Report) summary() string {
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

// tableRows returns the table for text and Markdown output, starting with the header row. Each series has one row, which
// includes its first change. Every further change gets a row of its own.
func (r *Report) tableRows() [][]string {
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
			oldest, newest := &measured[0].Figure, &measured[len(measured)-1].Figure
			unit := cells.UnitOf(s.Metric.Unit(), math.Max(oldest.Median, newest.Median))
			first = unit.Number(oldest.Median) + " " + unit.Name
			latest = unit.Number(newest.Median) + " " + unit.Name
			trials = strconv.Itoa(newest.N)
		}
		changes := "none"
		switch {
		case len(s.Changes) > 0:
			changes = s.changeText(&s.Changes[0])
		case len(measured) < r.MinPoints: // too few points to detect a change, so "none" would mislead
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
	if previousCommit := commitText(&before.Build); previousCommit != commitText(&after.Build) {
		text += ", before: " + previousCommit
	}
	if after.NewSettings {
		text += ", other settings"
	}
	return text
}

// commitText returns the abbreviated commit ID of a build, with "-DIRTY" appended if the source had uncommitted changes.
func commitText(b *runrecord.Build) string {
	if b.Commit == nil {
		return "unknown"
	}
	const shortCommitLen = 9
	text := (*b.Commit)[:min(shortCommitLen, len(*b.Commit))]
	if optional.OrZero(b.Dirty) {
		text += "-DIRTY"
	}
	return text
}

// fieldsOf returns the CSV and JSON fields of a point in column order. The change is nil unless one begins at p. Other
// programs depend on these fields: never rename a field, and add new fields at the end.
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

// WriteCSV writes a header line followed by one line per point. The points of each series are listed oldest first.
func (r *Report) WriteCSV(w io.Writer) error {
	empty := &Point{Session: &runrecord.Session{}, Cell: &cells.Cell{}}
	header := fieldsOf(&Series{}, empty, nil) // only the field names are used
	return flat.WriteCSV(w, header, r.pointRows())
}

// pointRows returns one row for each point of each series. The result is never nil, so JSON encodes it as a list.
func (r *Report) pointRows() []flat.Row {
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
	}{Schema, r.Sessions, r.Level, caveat, r.pointRows()}
	return flat.WriteJSON(w, doc)
}
