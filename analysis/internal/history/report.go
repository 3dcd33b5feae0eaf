package history

import (
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"felix/analysis/internal/flat"
	"felix/internal/cells"
	"felix/internal/markup"
	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// caveat warns the reader against attributing every change to the code.
const caveat = "A change can come from the machine, because the sessions ran at different times. " +
	"To be sure, compare the builds with matrix ab."

// WriteText writes the history as text, with one line per series.
func (r *Report) WriteText(w io.Writer) error {
	const columnGap = 2
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n%s\n\n", r.summary(), caveat)
	aligned := tabwriter.NewWriter(&b, 0, 0, columnGap, ' ', 0)
	fmt.Fprintln(aligned, textLine(headings))
	for _, row := range r.tableRows() {
		fmt.Fprintln(aligned, textLine(row))
	}
	_ = aligned.Flush() // writes to memory, which cannot fail
	if changes := r.versionChanges(); len(changes) > 0 {
		fmt.Fprintf(&b, "\n%s\n", strings.Join(changes, "\n"))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func textLine(row tableRow) string {
	entries := row.entries()
	for i, entry := range entries {
		entries[i] = markup.Clean(entry)
	}
	return strings.Join(entries, "\t")
}

// WriteMarkdown writes the history as a Markdown table.
func (r *Report) WriteMarkdown(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "### History\n\n%s\n\n%s\n\n", markup.Escape(r.summary()), markup.Escape(caveat))
	lines := markup.Table{Escape: markup.Escape}
	b.WriteString(lines.Head(headings.entries()...))
	for _, row := range r.tableRows() {
		b.WriteString(lines.Row(row.entries()...))
	}
	for i, change := range r.versionChanges() {
		if i == 0 {
			b.WriteString("\n")
		}
		fmt.Fprintf(&b, "- %s\n", markup.Escape(change))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// summary returns a line that describes the sessions and the method of change detection.
func (r *Report) summary() string {
	from := r.From.UTC().Format("2006-01-02 15:04")
	to := r.To.UTC().Format("2006-01-02 15:04 UTC")
	sessions := phrase.Count(r.Sessions, "session")
	text := fmt.Sprintf("%s from %s to %s, %d series", sessions, from, to, len(r.Series))
	text += fmt.Sprintf("; change points by E-divisive on the medians, permutation p at most %v", r.Level)
	if r.Hosts > 1 {
		text += fmt.Sprintf("; %d hosts, each with its own series", r.Hosts)
	}
	if r.Disturbed > 0 {
		text += fmt.Sprintf("; left out %d cells that instruments disturbed", r.Disturbed)
	}
	return text
}

// versionChanges returns a line for each change of a server's or client library's version, oldest first. The line appears
// even if no result changed with the version.
func (r *Report) versionChanges() []string {
	var lines []string
	for _, s := range r.Series {
		for _, p := range s.Points {
			for _, change := range p.NewVersions {
				date := p.Session.StartedAt.UTC().Format("2006-01-02 15:04")
				lines = append(lines, date+" "+markup.Clean(change.String()))
			}
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// tableRow is one line of the table.
type tableRow struct {
	cell, metric  string
	sessions      string // number of points
	first, latest string // oldest and newest median
	trials        string // number of trials behind the newest median
	change        string
}

var headings = tableRow{
	cell:     "cell",
	metric:   "metric",
	sessions: "sessions",
	first:    "first",
	latest:   "latest",
	trials:   "n",
	change:   "changes",
}

// entries returns the row's texts in column order.
func (row tableRow) entries() []string {
	return []string{row.cell, row.metric, row.sessions, row.first, row.latest, row.trials, row.change}
}

// tableRows returns one row for each series, which includes its first change. Every further change gets
// a row of its own.
func (r *Report) tableRows() []tableRow {
	var rows []tableRow
	for i := range r.Series {
		s := &r.Series[i]
		rows = append(rows, s.mainRow(r.MinPoints))
		for k := 1; k < len(s.Changes); k++ {
			rows = append(rows, tableRow{change: s.changeText(&s.Changes[k])})
		}
	}
	return rows
}

// mainRow returns the first row of a series. It takes minPoints medians to detect a change.
func (s *Series) mainRow(minPoints int) tableRow {
	row := tableRow{
		cell:     s.Cell,
		metric:   s.Label(),
		sessions: strconv.Itoa(len(s.Points)),
		first:    "n/a",
		latest:   "n/a",
		trials:   "0",
		change:   "none",
	}
	figures := s.figuresWithMedian()
	if len(figures) > 0 {
		oldest, newest := figures[0], figures[len(figures)-1]
		unit := cells.UnitOf(s.Metric.Unit(), math.Max(oldest.Median, newest.Median))
		row.first = unit.Number(oldest.Median) + " " + unit.Name
		row.latest = unit.Number(newest.Median) + " " + unit.Name
		row.trials = strconv.Itoa(newest.N)
	}
	switch {
	case len(s.Changes) > 0:
		row.change = s.changeText(&s.Changes[0])
	case len(figures) < minPoints: // "none" would mislead
		row.change = fmt.Sprintf("n/a: needs %d sessions, has %d", minPoints, len(figures))
	}
	return row
}

// figuresWithMedian returns the figures of the points that have a median, oldest first.
func (s *Series) figuresWithMedian() []cells.Figure {
	var figures []cells.Figure
	for _, point := range s.Points {
		if !math.IsNaN(point.Figure.Median) {
			figures = append(figures, point.Figure)
		}
	}
	return figures
}

// changeText describes a change: the date, the commit, the size and the p-value.
func (s *Series) changeText(c *Change) string {
	before, after := &s.Points[c.At-1], &s.Points[c.At]
	date := after.Session.StartedAt.UTC().Format(time.DateOnly)
	commit := commitText(&after.Build)
	unit := cells.UnitOf(s.Metric.Unit(), math.Max(c.Before, c.After))
	medians := fmt.Sprintf("%s -> %s %s", unit.Number(c.Before), unit.Number(c.After), unit.Name)
	direction := "better"
	if c.Worse {
		direction = "worse"
	}

	text := fmt.Sprintf("%s %s: %s, x%s (%s), p=%s",
		date, commit, medians, cells.Ratio(c.Ratio), direction, cells.PValue(c.P))
	if previousCommit := commitText(&before.Build); previousCommit != commit {
		text += ", before: " + previousCommit
	}
	if after.NewSettings {
		text += ", other settings"
	}
	for _, change := range after.NewVersions {
		text += ", other " + change.Of
	}
	return text
}

// commitText returns the abbreviated commit ID of a build, with "-DIRTY" appended if the source had
// uncommitted changes.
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

// Schema is the format version of the JSON document.
const Schema = "felix.history/1"

// WriteCSV writes a header line followed by one line per point. Each series is listed oldest first.
func (r *Report) WriteCSV(w io.Writer) error {
	blank := &Point{Session: &runrecord.Session{}, Cell: &cells.Cell{}}
	header := fieldsOf(&Series{}, blank, nil) // only the field names are used
	return flat.WriteCSV(w, header, r.pointRows())
}

// WriteJSON writes the history as one JSON document.
func (r *Report) WriteJSON(w io.Writer) error {
	return flat.WriteJSON(w, jsonReport{
		Schema:   Schema,
		Sessions: r.Sessions,
		Level:    r.Level,
		Caveat:   caveat,
		Points:   r.pointRows(),
	})
}

type jsonReport struct {
	Schema   string     `json:"schema"`
	Sessions int        `json:"sessions"`
	Level    float64    `json:"level"`
	Caveat   string     `json:"caveat"`
	Points   []flat.Row `json:"points"`
}

// pointRows returns one row for each point of each series.
func (r *Report) pointRows() []flat.Row {
	rows := []flat.Row{} // not nil, which JSON would encode as null
	for k := range r.Series {
		s := &r.Series[k]
		for i := range s.Points {
			rows = append(rows, fieldsOf(s, &s.Points[i], s.changeAt(i)))
		}
	}
	return rows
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

// fieldsOf returns the fields of a point in column order. The change is nil unless one begins at p.
// Other programs depend on these fields: never rename one, and add new ones at the end.
func fieldsOf(s *Series, p *Point, change *Change) flat.Row {
	var changeRatio, changeP, changeWorse any
	if change != nil {
		changeRatio = flat.Number(change.Ratio)
		changeP = flat.Number(change.P)
		changeWorse = change.Worse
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
		{"started_at", p.Session.StartedAt.UTC().Format(time.RFC3339)},
		{"commit", valueOrNil(p.Build.Commit)},
		{"dirty", valueOrNil(p.Build.Dirty)},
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
		{"server_version", valueOrNil(p.Versions.Server)},
		{"client_version", valueOrNil(p.Versions.Client)},
		{"versions_differ", len(p.NewVersions) > 0},
	}
}

func valueOrNil[T any](p *T) any {
	if p == nil {
		return nil
	}
	return *p
}
