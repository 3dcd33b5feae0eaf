package main

import (
	"fmt"
	"slices"
	"strings"

	"felix/analysis/internal/report"
	"felix/internal/cells"
	"felix/internal/runrecord"
)

// addTable builds the results table of the HTML report. It has one row per cell, the summary of the
// trials of one benchmark case. Each row carries the list of its trials, which a click reveals.
// Columns without any value are omitted.
func (sr *sessionReport) addTable(p *report.Page) {
	all := sr.cells()
	columns := withoutEmptyColumns(tableColumnsFor(all), all)
	p.Columns = []report.Column{{Text: "case"}}
	for _, column := range columns {
		p.Columns = append(p.Columns, report.Column{Text: column.heading, Minor: column.hideOnPhones})
	}

	// The parameters that all cases share appear once in a note, not in every row.
	shortNames, sharedParameters := cells.ShortNames(sr.rowNames())
	if sharedParameters != "" {
		p.TableNote += " All cases: " + sharedParameters + "."
	}

	for i := range all {
		c := &all[i]
		row := []report.Value{{Text: shortNames[i]}}
		for _, column := range columns {
			row = append(row, column.value(c))
		}
		p.Rows = append(p.Rows, row)
		p.Trials = append(p.Trials, trialsOf(c))
	}
}

// withoutEmptyColumns returns the columns in which at least one of the cells has a value.
func withoutEmptyColumns(columns []tableColumn, all []cells.Cell) []tableColumn {
	var kept []tableColumn
	for _, column := range columns {
		hasValue := func(c cells.Cell) bool { return column.value(&c) != noValue }
		if slices.ContainsFunc(all, hasValue) {
			kept = append(kept, column)
		}
	}
	return kept
}

// rowNames returns the full name of each cell, in the order of sr.cells. In a comparison, a name
// ends with the cell's side: "payload=256 head".
func (sr *sessionReport) rowNames() []string {
	var names []string
	for _, s := range sr.sessions {
		for i := range s.Cells {
			c := &s.Cells[i]
			names = append(names, strings.TrimSpace(s.fullCaseName(c)+" "+c.Arm))
		}
	}
	return names
}

// fullCaseName returns the session's name for the cell's case, or the case's key if it has no name.
func (s *loadedSession) fullCaseName(c *cells.Cell) string {
	if name := s.Names[c.Key]; name != "" {
		return name
	}
	return c.Key
}

// trialsOf lists the trials of a cell.
func trialsOf(c *cells.Cell) []report.Trial {
	var list []report.Trial
	for i := range c.Trials {
		t := &c.Trials[i]
		row := report.Trial{
			Run:  t.RunID,
			Name: trialDisplayName(t),
			Main: withUnit(c.Main.Metric, c.MainOf(t)),
			Note: trialRemarks(t),
		}
		if !c.MainIsRate {
			row.Tail = "p99 " + withUnit(runrecord.P99, t.Values.Of(runrecord.P99))
		}
		list = append(list, row)
	}
	return list
}

// trialDisplayName names a trial by its number or, if that is unknown, by the end of its run id.
func trialDisplayName(t *cells.Trial) string {
	if t.Number >= 0 {
		return fmt.Sprintf("trial %d", t.Number)
	}
	const idSuffixLen = 8
	suffixStart := max(0, len(t.RunID)-idSuffixLen)
	return "run …" + t.RunID[suffixStart:]
}

// trialRemarks lists what is unusual about a trial, separated by commas.
func trialRemarks(t *cells.Trial) string {
	var remarks []string
	if !t.Valid {
		remarks = append(remarks, string(t.Outcome))
	}
	if t.Slow {
		remarks = append(remarks, "slow")
	}
	if t.Superseded {
		remarks = append(remarks, "repeated")
	}
	if t.Noisy() {
		remarks = append(remarks, "other programs used the machine")
	}
	return strings.Join(remarks, ", ")
}
