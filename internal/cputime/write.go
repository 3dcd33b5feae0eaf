package cputime

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"

	"felix/internal/cells"
)

// Schema identifies the format and version of the document that WriteJSON writes.
const Schema = "felix.cpu/1"

// WriteText writes the report as a table with aligned columns, for a terminal.
func (r *Report) WriteText(w io.Writer) error {
	rows := r.rows()
	widths := make([]int, len(rows[0])) // per column, in characters
	for _, row := range rows {
		for i := range row {
			row[i] = cells.Clean(row[i]) // process names come from file names and may contain control characters
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", r.caption())
	for _, row := range rows {
		fmt.Fprintf(&b, "%-*s", widths[0], row[0])
		for i, text := range row[1:] {
			fmt.Fprintf(&b, "   %*s", widths[i+1], text)
		}
		b.WriteByte('\n')
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// WriteMarkdown writes the table as Markdown.
func (r *Report) WriteMarkdown(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "### CPU time\n\n%s\n\n", r.caption())
	for i, row := range r.rows() {
		for k := range row {
			row[k] = strings.ReplaceAll(cells.Clean(row[k]), "|", `\|`)
		}
		fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "| --- |%s\n", strings.Repeat(" ---: |", len(row)-1)) // right-align the numbers
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// figure is the CPU time that one process spent on one group (a purpose such as "crypto"). It is one row of the CSV
// output and one element of "cells" in the JSON output.
type figure struct {
	Process  string   `json:"process"`
	Group    Group    `json:"group"`
	Samples  int64    `json:"samples"`
	CPUNs    int64    `json:"cpu_ns"`
	Share    float64  `json:"share"`        // fraction of the process's total CPU time
	SecPerGB *float64 `json:"cpu_s_per_gb"` // null if the published bytes are unknown
}

// figures returns one figure per process and group. With several processes, their sum follows as the process "all".
func (r *Report) figures() []figure {
	var out []figure
	for _, p := range r.columns() {
		for _, g := range Groups {
			s := p.ByGroup[g]
			f := figure{Process: p.Name, Group: g, Samples: s.Samples, CPUNs: int64(s.CPU), Share: share(s.CPU, p.Total.CPU)}
			if r.RunBytes > 0 {
				perGB := r.perGB(s.CPU)
				f.SecPerGB = &perGB
			}
			out = append(out, f)
		}
	}
	return out
}

// WriteCSV writes one line per process and group.
func (r *Report) WriteCSV(w io.Writer) error {
	c := csv.NewWriter(w)
	_ = c.Write([]string{"process", "group", "samples", "cpu_ns", "share", "cpu_s_per_gb"}) // c.Error reports a failed write
	for _, f := range r.figures() {
		perGB := ""
		if f.SecPerGB != nil {
			perGB = strconv.FormatFloat(*f.SecPerGB, 'g', -1, 64)
		}
		_ = c.Write([]string{f.Process, string(f.Group), strconv.FormatInt(f.Samples, 10), strconv.FormatInt(f.CPUNs, 10),
			strconv.FormatFloat(f.Share, 'g', -1, 64), perGB})
	}
	c.Flush()
	return c.Error()
}

// WriteJSON writes the report as one JSON document.
func (r *Report) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	var runBytes *int64 // null if unknown
	if r.RunBytes > 0 {
		runBytes = &r.RunBytes
	}
	return e.Encode(struct {
		Schema   string   `json:"schema"`
		Runs     int      `json:"runs"`
		RunBytes *int64   `json:"run_bytes"`
		Cells    []figure `json:"cells"`
	}{Schema, r.Runs, runBytes, r.figures()})
}
