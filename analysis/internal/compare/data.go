package compare

import (
	"encoding/csv"
	"encoding/json"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cells"
)

// Schema is the format version of the JSON document.
const Schema = "felix.compare/1"

// field is a column in CSV and a member of a row in JSON. A nil value is unknown. It is empty in CSV and null in JSON.
type field struct {
	name  string
	value any
}

// fieldsOf returns the fields of a row, in the order of the columns. Other programs read them. So never rename one, and add new
// fields at the end.
func fieldsOf(c *Comparison, r *Row) []field {
	var pairs, droppedPairs any
	if c.Paired() {
		pairs, droppedPairs = r.Pairs, r.DroppedPairs
	}
	fields := []field{
		{"base", c.Base.Label},
		{"head", c.Head.Label},
		{"paired_by", textOrNil(c.Factor)},
		{"cell", r.Cell},
		{"key", r.Key},
		{"metric", string(r.Metric)},
		{"unit", r.Metric.Unit()},
		{"better", r.Metric.Better()},
		{"finding", string(r.Finding)},
		{"why", textOrNil(r.Why)},
		{"ratio", numberOrNil(r.Ratio)},
		{"ratio_low", numberOrNil(r.Interval.Low)},
		{"ratio_high", numberOrNil(r.Interval.High)},
		{"coverage", numberOrNil(r.Interval.Coverage)},
		{"enough", r.Enough},
		{"pairs", pairs},
		{"pairs_dropped", droppedPairs},
		{"p_two_sided", numberOrNil(r.P)},
		{"p_more_slow", numberOrNil(r.SlowP)},
	}
	fields = append(fields, sideFields("base_", &r.Base)...)
	fields = append(fields, sideFields("head_", &r.Head)...)
	return append(fields, field{"unequal_promises", textOrNil(c.Unequal)})
}

func sideFields(prefix string, s *SideResult) []field {
	var marks []string
	for _, m := range slices.Concat(s.Marks, s.Caveats) {
		marks = append(marks, string(m))
	}
	return []field{
		{prefix + "cell_id", s.CellID},
		{prefix + "n", len(s.values)},
		{prefix + "median", numberOrNil(s.Figure.Median)},
		{prefix + "low", numberOrNil(s.Figure.Low)},
		{prefix + "high", numberOrNil(s.Figure.High)},
		{prefix + "spread", numberOrNil(s.Figure.Spread)},
		{prefix + "valid", s.Valid},
		{prefix + "invalid", s.Invalid},
		{prefix + "failed", s.Failed},
		{prefix + "interrupted", s.Interrupted},
		{prefix + "noisy", s.Noisy},
		{prefix + "slow", s.Slow},
		{prefix + "slow_of", s.SlowOf},
		{prefix + "marks", textOrNil(strings.Join(marks, "; "))},
	}
}

func textOrNil(s string) any {
	if s == "" {
		return nil
	}
	return s
}

// numberOrNil rounds a figure to nine digits. Further digits are not significant, and differ between processors.
func numberOrNil(v float64) any {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return nil
	}
	v, err := strconv.ParseFloat(strconv.FormatFloat(v, 'g', 9, 64), 64)
	if err != nil {
		return nil // unreachable: the text was just formatted
	}
	return v
}

// WriteCSV writes one line per row, in the order of the report, after a line of column names.
func (r *Report) WriteCSV(w io.Writer) error {
	out := csv.NewWriter(w)
	var line []string
	for _, f := range fieldsOf(&Comparison{}, &Row{}) { // the names are the same for every row
		line = append(line, f.name)
	}
	if err := out.Write(line); err != nil {
		return err
	}
	for _, c := range r.Comparisons {
		for i := range c.Rows {
			for j, f := range fieldsOf(c, &c.Rows[i]) {
				line[j] = cells.CSVText(f.value)
			}
			if err := out.Write(line); err != nil {
				return err
			}
		}
	}
	out.Flush()
	return out.Error()
}

// These types are the JSON document. Lists are never null.
type (
	jsonReport struct {
		Schema      string           `json:"schema"`
		Comparisons []jsonComparison `json:"comparisons"`
		Best        []string         `json:"best"`
	}
	jsonComparison struct {
		Base        jsonSide         `json:"base"`
		Head        jsonSide         `json:"head"`
		PairedBy    *string          `json:"paired_by"` // factor whose levels are compared; null for two sessions
		How         string           `json:"how"`
		Differences []string         `json:"differences"`
		Shared      string           `json:"shared"`
		Rows        []map[string]any `json:"rows"` // see fieldsOf
		Missing     []jsonMissing    `json:"missing"`
	}
	jsonSide struct {
		Label     string  `json:"label"`
		SessionID *string `json:"session_id"`
		Is        string  `json:"is"`
	}
	jsonMissing struct {
		Cell string `json:"cell"`
		Key  string `json:"key"`
		Why  string `json:"why"`
	}
)

// WriteJSON writes the report as one JSON document.
func (r *Report) WriteJSON(w io.Writer) error {
	doc := jsonReport{Schema: Schema, Comparisons: []jsonComparison{}, Best: append([]string{}, r.Best...)}
	for _, c := range r.Comparisons {
		out := jsonComparison{
			Base: jsonSideOf(&c.Base), Head: jsonSideOf(&c.Head), How: c.How(), Differences: append([]string{}, c.Differences...),
			Shared: c.Shared, Rows: []map[string]any{}, Missing: []jsonMissing{},
		}
		if c.Paired() {
			out.PairedBy = &c.Factor
		}
		for i := range c.Rows {
			row := map[string]any{}
			for _, f := range fieldsOf(c, &c.Rows[i]) {
				row[f.name] = f.value
			}
			out.Rows = append(out.Rows, row)
		}
		for _, m := range c.Missing {
			out.Missing = append(out.Missing, jsonMissing(m))
		}
		doc.Comparisons = append(doc.Comparisons, out)
	}
	b, err := json.MarshalIndent(doc, "", " ")
	if err != nil {
		return err
	}
	_, err = w.Write(append(b, '\n'))
	return err
}

func jsonSideOf(s *Side) jsonSide {
	out := jsonSide{Label: s.Label, Is: describe(s)}
	if s.Session != nil {
		out.SessionID = &s.Session.SessionID
	}
	return out
}
