package history

import (
	"io"
	"path/filepath"
	"time"

	"felix/analysis/internal/flat"
	"felix/internal/cells"
	"felix/internal/runrecord"
)

// This file writes a Report for other programs, as CSV or JSON. Both formats have one row per point of
// each series, with the fields that fieldsOf lists.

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
	}
}

func valueOrNil[T any](p *T) any {
	if p == nil {
		return nil
	}
	return *p
}
