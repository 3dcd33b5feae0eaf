package compare

import (
	"io"
	"slices"

	"felix/analysis/internal/flat"
	"felix/internal/cells"
)

// This file writes a comparison report in machine-readable form, as CSV or JSON. Both formats have one row per metric of
// each benchmark case, and share the fields that fieldsOf lists.

// Schema is the format version of the JSON document.
const Schema = "felix.compare/1"

// fieldsOf returns the fields of a row in column order. Other programs depend on these fields: never rename a field, and add
// new fields at the end.
func fieldsOf(c *Comparison, r *Row) flat.Row {
	var pairs, droppedPairs any // nil unless the runs were compared in pairs
	if c.Paired() {
		pairs, droppedPairs = r.Pairs, r.DroppedPairs
	}
	fields := flat.Row{
		{"base", c.Base.Label},
		{"head", c.Head.Label},
		{"paired_by", flat.Text(c.Factor)},
		{"cell", r.Cell},
		{"key", r.Key},
		{"metric", string(r.Metric)},
		{"unit", r.Metric.Unit()},
		{"better", r.Metric.Better()},
		{"finding", string(r.Finding)},
		{"why", flat.Text(r.Why)},
		{"ratio", flat.Number(r.Ratio)},
		{"ratio_low", flat.Number(r.Interval.Low)},
		{"ratio_high", flat.Number(r.Interval.High)},
		{"coverage", flat.Number(r.Interval.Coverage)},
		{"enough", r.Enough},
		{"pairs", pairs},
		{"pairs_dropped", droppedPairs},
		{"p_two_sided", flat.Number(r.P)},
		{"p_more_slow", flat.Number(r.SlowP)},
	}
	addedLater := flat.Row{{"unequal_promises", flat.Text(c.Unequal)}}
	return slices.Concat(fields, sideFields("base_", &r.Base), sideFields("head_", &r.Head), addedLater)
}

// sideFields returns the fields that describe one side of a row. The prefix is "base_" or "head_".
func sideFields(prefix string, s *SideResult) flat.Row {
	return flat.Row{
		{prefix + "cell_id", s.ID},
		{prefix + "n", len(s.values)},
		{prefix + "median", flat.Number(s.Figure.Median)},
		{prefix + "low", flat.Number(s.Figure.Low)},
		{prefix + "high", flat.Number(s.Figure.High)},
		{prefix + "spread", flat.Number(s.Figure.Spread)},
		{prefix + "valid", s.N},
		{prefix + "invalid", s.Invalid},
		{prefix + "failed", s.Failed},
		{prefix + "interrupted", s.Interrupted},
		{prefix + "noisy", s.Noisy},
		{prefix + "slow", s.Slow},
		{prefix + "slow_of", s.SlowOf},
		{prefix + "marks", flat.Text(cells.JoinMarks(slices.Concat(s.Marks, s.Caveats), "; "))},
	}
}

// WriteCSV writes a header line followed by one line per row, in report order.
func (r *Report) WriteCSV(w io.Writer) error {
	var rows []flat.Row
	for _, c := range r.Comparisons {
		rows = append(rows, c.flatRows()...)
	}
	empty := SideResult{Cell: &cells.Cell{}}
	header := fieldsOf(&Comparison{}, &Row{Base: empty, Head: empty}) // only the field names are used
	return flat.WriteCSV(w, header, rows)
}

func (c *Comparison) flatRows() []flat.Row {
	rows := make([]flat.Row, len(c.Rows))
	for i := range c.Rows {
		rows[i] = fieldsOf(c, &c.Rows[i])
	}
	return rows
}

// These types define the JSON document. Empty lists are encoded as [], never as null.
type (
	jsonReport struct {
		Schema      string           `json:"schema"`
		Comparisons []jsonComparison `json:"comparisons"`
		Best        []string         `json:"best"`
	}
	jsonComparison struct {
		Base        jsonSide   `json:"base"`
		Head        jsonSide   `json:"head"`
		PairedBy    any        `json:"paired_by"` // factor whose levels are compared; null for two sessions
		How         string     `json:"how"`
		Differences []string   `json:"differences"`
		Shared      string     `json:"shared"`
		Rows        []flat.Row `json:"rows"` // see fieldsOf
		Missing     []Missing  `json:"missing"`
	}
	jsonSide struct {
		Label     string  `json:"label"`
		SessionID *string `json:"session_id"`
		Is        string  `json:"is"` // description of the session, build and host
	}
)

// WriteJSON writes the report as one JSON document.
func (r *Report) WriteJSON(w io.Writer) error {
	doc := jsonReport{Schema: Schema, Comparisons: []jsonComparison{}, Best: append([]string{}, r.Best...)}
	for _, c := range r.Comparisons {
		doc.Comparisons = append(doc.Comparisons, jsonComparison{
			Base: jsonSideOf(&c.Base), Head: jsonSideOf(&c.Head), How: c.How(), Differences: append([]string{}, c.Differences...),
			Shared: c.Shared, Rows: c.flatRows(), Missing: append([]Missing{}, c.Missing...), PairedBy: flat.Text(c.Factor),
		})
	}
	return flat.WriteJSON(w, doc)
}

func jsonSideOf(s *Side) jsonSide {
	out := jsonSide{Label: s.Label, Is: describe(s)}
	if s.Session != nil {
		out.SessionID = &s.Session.SessionID
	}
	return out
}
