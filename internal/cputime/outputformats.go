package cputime

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"

	"felix/internal/cells/table"
)

// Schema identifies the format and version of the document that WriteJSON writes.
const Schema = "felix.cpu/1"

// WriteText writes the report as a table with aligned columns, for a terminal.
func (r *Report) WriteText(w io.Writer) error {
	rows := r.printableRows()
	widths := columnWidths(rows)
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", r.caption())
	for _, row := range rows {
		fmt.Fprintf(&b, "%-*s", widths[0], row[0]) // the label is left-aligned, the numbers are not
		for i := 1; i < len(row); i++ {
			fmt.Fprintf(&b, "   %*s", widths[i], row[i])
		}
		b.WriteByte('\n')
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// columnWidths returns the length of the longest text in each column, in characters.
func columnWidths(rows [][]string) []int {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, text := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(text))
		}
	}
	return widths
}

// WriteMarkdown writes the table as Markdown.
func (r *Report) WriteMarkdown(w io.Writer) error {
	rows := r.printableRows()
	heading, body := rows[0], rows[1:]
	var b strings.Builder
	fmt.Fprintf(&b, "### CPU time\n\n%s\n\n", r.caption())
	b.WriteString(markdownRow(heading))
	fmt.Fprintf(&b, "| --- |%s\n", strings.Repeat(" ---: |", len(heading)-1)) // right-align the numbers
	for _, row := range body {
		b.WriteString(markdownRow(row))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func markdownRow(row []string) string {
	escaped := make([]string, len(row))
	for i, text := range row {
		escaped[i] = strings.ReplaceAll(text, "|", `\|`)
	}
	return "| " + strings.Join(escaped, " | ") + " |\n"
}

// printableRows returns the table without control characters, which process names may contain
// because they come from file names.
func (r *Report) printableRows() [][]string {
	rows := r.rows()
	for _, row := range rows {
		for i := range row {
			row[i] = table.Clean(row[i])
		}
	}
	return rows
}

// figure is the CPU time that one process spent on one group. It is one row of the CSV output and
// one element of "cells" in the JSON output.
type figure struct {
	Process  string   `json:"process"`
	Group    Group    `json:"group"`
	Samples  int64    `json:"samples"`
	CPUNs    int64    `json:"cpu_ns"`
	Share    float64  `json:"share"`        // fraction of the process's total CPU time
	SecPerGB *float64 `json:"cpu_s_per_gb"` // null if the published bytes are unknown
}

// figures returns one figure per process and group. With several processes, their sum follows
// as the process "all".
func (r *Report) figures() []figure {
	var out []figure
	for _, p := range r.columns() {
		for _, g := range Groups {
			s := p.ByGroup[g]
			f := figure{
				Process: p.Name,
				Group:   g,
				Samples: s.Samples,
				CPUNs:   int64(s.CPU),
				Share:   share(s.CPU, p.Total.CPU),
			}
			if r.knowsBytes() {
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
	heading := []string{"process", "group", "samples", "cpu_ns", "share", "cpu_s_per_gb"}
	rows := [][]string{heading}
	for _, f := range r.figures() {
		rows = append(rows, f.csvRow())
	}
	return csv.NewWriter(w).WriteAll(rows)
}

func (f figure) csvRow() []string {
	perGB := ""
	if f.SecPerGB != nil {
		perGB = strconv.FormatFloat(*f.SecPerGB, 'g', -1, 64)
	}
	return []string{
		f.Process,
		string(f.Group),
		strconv.FormatInt(f.Samples, 10),
		strconv.FormatInt(f.CPUNs, 10),
		strconv.FormatFloat(f.Share, 'g', -1, 64),
		perGB,
	}
}

// jsonReport is the document that WriteJSON writes.
type jsonReport struct {
	Schema   string   `json:"schema"`
	Runs     int      `json:"runs"`
	RunBytes *int64   `json:"run_bytes"` // null if unknown
	Cells    []figure `json:"cells"`
}

// WriteJSON writes the report as one JSON document.
func (r *Report) WriteJSON(w io.Writer) error {
	doc := jsonReport{Schema: Schema, Runs: r.Runs, Cells: r.figures()}
	if r.knowsBytes() {
		doc.RunBytes = &r.RunBytes
	}
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(doc)
}
