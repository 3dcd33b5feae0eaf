package compare

import (
	"io"
	"slices"

	"felix/analysis/internal/flat"
	"felix/internal/judge/bycase"
	"felix/internal/judge/evidence"
	"felix/internal/judge/gate"
	"felix/internal/small/optional"
)

// Schema is the format version of the JSON document.
const Schema = "felix.compare/1"

// WriteCSV writes a header line followed by one line per row, in report order.
func (r *Report) WriteCSV(w io.Writer) error {
	var rows []flat.Row
	for _, c := range r.Comparisons {
		rows = append(rows, c.flatRows()...)
	}
	return flat.WriteCSV(w, csvHeader(), rows)
}

// csvHeader returns the fields of a blank row, so that even a report without rows has column names.
func csvHeader() flat.Row {
	blank := SideResult{MeasuredCase: &bycase.MeasuredCase{}}
	return fieldsOf(&Comparison{}, &Row{Base: blank, Head: blank})
}

// WriteJSON writes the report as one JSON document. Empty lists are written as [], never as null.
func (r *Report) WriteJSON(w io.Writer) error {
	doc := jsonReport{
		Schema:      Schema,
		Comparisons: make([]jsonComparison, len(r.Comparisons)),
		Best:        emptyIfNil(r.Best),
	}
	for i, c := range r.Comparisons {
		doc.Comparisons[i] = jsonComparisonOf(c)
	}
	if r.FailOn > 0 {
		doc.FailOn, doc.Verdict = r.FailOn, VerdictText(r.gravest().answer)
	}
	return flat.WriteJSON(w, doc)
}

type jsonReport struct {
	Schema      string           `json:"schema"`
	Comparisons []jsonComparison `json:"comparisons"`
	Best        []Best           `json:"best"`
	FailOn      float64          `json:"fail_on,omitempty"`
	Verdict     string           `json:"verdict,omitempty"`
}

type jsonComparison struct {
	Base        jsonSide   `json:"base"`
	Head        jsonSide   `json:"head"`
	PairedBy    any        `json:"paired_by"` // the compared parameter; null for two sessions
	Method      string     `json:"how"`
	Differences []string   `json:"differences"`
	Shared      string     `json:"shared"`
	Rows        []flat.Row `json:"rows"`
	Missing     []Missing  `json:"missing"`
	Unjudged    []string   `json:"unjudged,omitempty"`
	LeftOut     []LeftOut  `json:"left_out,omitempty"`
	Conclusion  string     `json:"conclusion"`
	Pooled      []flat.Row `json:"pooled"`
	Where       []string   `json:"where,omitempty"`
	Next        string     `json:"next,omitempty"`

	Unclear *gate.Unclear `json:"unclear,omitempty"`

	Weight    evidence.Weight   `json:"weight,omitempty"` // of the faults and anomalies of head
	Anomalies []evidence.Shares `json:"anomalies,omitempty"`
}

type jsonSide struct {
	Label        string  `json:"label"`
	SessionLabel string  `json:"session_label,omitempty"`
	SessionID    *string `json:"session_id"`
	Description  string  `json:"is"` // session, build and host
}

func jsonComparisonOf(c *Comparison) jsonComparison {
	return jsonComparison{
		Base:        jsonSideOf(&c.Base),
		Head:        jsonSideOf(&c.Head),
		PairedBy:    flat.Text(c.Factor),
		Method:      c.How(),
		Differences: emptyIfNil(append(c.Unvaried.Sentences(), c.Differences...)),
		Shared:      c.Shared,
		Rows:        c.flatRows(),
		Missing:     emptyIfNil(c.Missing),
		Unjudged:    c.Unjudged(),
		LeftOut:     c.LeftOut,
		Conclusion:  c.Headline(c.Conclusion()),
		Pooled:      c.flatPools(),
		Where:       c.Where(),
		Next:        c.Next(),
		Unclear:     c.unclear(),
		Weight:      c.found.Weight(),
		Anomalies:   c.found.Shares,
	}
}

func jsonSideOf(s *Side) jsonSide {
	side := jsonSide{Label: s.Label, SessionLabel: s.sessionLabel(), Description: s.description()}
	if s.Session != nil {
		side.SessionID = &s.Session.SessionID
	}
	return side
}

func (s Side) sessionLabel() string { return optional.OrZero(s.Session).Label }

func emptyIfNil[T any](list []T) []T {
	return append([]T{}, list...)
}

func (c *Comparison) flatRows() []flat.Row {
	rows := make([]flat.Row, len(c.Rows))
	for i := range c.Rows {
		rows[i] = fieldsOf(c, &c.Rows[i])
	}
	return rows
}

func (c *Comparison) flatPools() []flat.Row {
	rows := make([]flat.Row, len(c.Pools))
	for i, p := range c.Pools {
		rows[i] = flat.Row{
			{"metric", string(p.Metric)},
			{"label", p.Label},
			{"cases", p.Cases},
			{"finding", string(p.Change.Finding())},
			{"judged_ratio", flat.Number(p.Change.Ratio)},
			{"judged_low", flat.Number(p.Change.Low)},
			{"judged_high", flat.Number(p.Change.High)},
		}
	}
	return rows
}

// fieldsOf returns the fields of a row in column order.
func fieldsOf(c *Comparison, r *Row) flat.Row {
	var pairs, droppedPairs any // nil unless the trials were compared in pairs
	if c.Paired() || r.FromPairs() {
		pairs = r.Pairs
		droppedPairs = r.DroppedPairs
	}
	fields := flat.Row{
		{"base", c.Base.Label},
		{"head", c.Head.Label},
		{"paired_by", flat.Text(c.Factor)},
		{"cell", r.Case},
		{"key", r.Key},
		{"metric", string(r.Metric)},
		{"unit", r.unit()},
		{"better", r.Metric.Better()},
		{"finding", string(r.Finding)},
		{"why", flat.Text(r.Why)},
		{"ratio", flat.Number(r.Ratio)},
		{"ratio_low", flat.Number(r.Low)},
		{"ratio_high", flat.Number(r.High)},
		{"coverage", flat.Number(r.Coverage)},
		{"enough", r.Enough},
		{"pairs", pairs},
		{"pairs_dropped", droppedPairs},
		{"p_two_sided", flat.Number(r.P())},
		{"p_more_slow", flat.Number(r.SlowP)},
		{"unequal_promises", flat.Text(c.Unequal)},
		{"speed_ratio", flat.Number(r.Faster)},
		{"common_base", flat.Text(c.CommonBase)},
	}
	labels := flat.Row{{"base_session_label", flat.Text(c.Base.sessionLabel())}, {"head_session_label", flat.Text(c.Head.sessionLabel())}}
	return slices.Concat(fields, sideFields("base_", &r.Base), sideFields("head_", &r.Head), labels)
}

// sideFields returns the fields that describe one side of a row. The prefix is "base_" or "head_".
func sideFields(prefix string, s *SideResult) flat.Row {
	marks := bycase.JoinMarks(slices.Concat(s.Marks, s.Caveats), "; ")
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
		{prefix + "marks", flat.Text(marks)},
	}
}
