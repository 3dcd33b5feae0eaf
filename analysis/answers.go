package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// answers holds one answer per question of a grid (the list of benchmark cases that a session measured). A question asks how a
// metric changes with one parameter, for example latency with payload size. The values of the parameter are its levels.
type answers []compare.Answer

// answerGrid answers the grid questions of the named session.
//
// It returns nil, nil if the session has no questions, or if name does not identify exactly one session. The caller then falls
// back to another kind of explanation, which reports a bad name.
func answerGrid(resultsDir, name string, say load.Say) (answers, error) {
	found, err := load.Find(resultsDir, name, func(string, ...any) {}) // remarks on other sessions don't matter here
	if err != nil {
		return nil, nil
	}
	gridJSON, err := os.ReadFile(filepath.Join(found.Session.Dir, runrecord.GridFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // the session measured no grid
	}
	var grid workload.Grid
	if err == nil {
		err = json.Unmarshal(gridJSON, &grid)
	}
	if err != nil {
		return nil, fmt.Errorf("read the grid of the session: %w", err)
	}
	if len(grid.Questions) == 0 {
		return nil, nil
	}
	session, err := readSide(name, found, say)
	if err != nil {
		return nil, err
	}
	return compare.AnswerQuestions(grid.Questions, session), nil
}

// WriteText writes each question and its answer, followed by the measured value at each level.
func (all answers) WriteText(w io.Writer) error {
	var b strings.Builder
	for i, a := range all {
		if i > 0 {
			b.WriteString("\n")
		}
		fmt.Fprintf(&b, "%s\n%s\n", a.Question.Text, a.Text)
		table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
		for _, l := range a.Levels {
			fmt.Fprintf(table, "  %s=%s\t%s\tn=%d\n", a.Question.Factor, l.Name, l.Figure.String(), l.Figure.N)
		}
		_ = table.Flush() // writes to memory, which cannot fail
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// WriteMarkdown writes one section per question, with the answer and a table of the levels.
func (all answers) WriteMarkdown(w io.Writer) error {
	var b strings.Builder
	for i, a := range all {
		if i > 0 {
			b.WriteString("\n")
		}
		fmt.Fprintf(&b, "### %s\n\n%s\n\n", cells.Escape(a.Question.Text), cells.Escape(a.Text))
		fmt.Fprintf(&b, "| %s | median | n |\n| --- | --- | --- |\n", a.Question.Factor)
		for _, l := range a.Levels {
			fmt.Fprintf(&b, "| %s | %s | %d |\n", cells.Escape(l.Name), l.Figure.String(), l.Figure.N)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// WriteJSON writes an array with one object per question.
func (all answers) WriteJSON(w io.Writer) error {
	type jsonLevel struct {
		Level  string   `json:"level"`
		Median float64  `json:"median"`
		Low    *float64 `json:"low"` // Low and High bound the median's confidence interval; null for a single trial
		High   *float64 `json:"high"`
		N      int      `json:"n"` // number of trials
	}
	type jsonAnswer struct {
		Question string           `json:"question"`
		Factor   string           `json:"factor"`
		Metric   runrecord.Metric `json:"metric"`
		Trend    workload.Trend   `json:"trend"`
		Answer   string           `json:"answer"`
		Levels   []jsonLevel      `json:"levels"`
	}
	list := []jsonAnswer{}
	for _, a := range all {
		levels := []jsonLevel{} // encodes as [] rather than null
		for _, l := range a.Levels {
			level := jsonLevel{Level: l.Name, Median: l.Figure.Median, N: l.Figure.N}
			if l.Figure.N > 1 {
				level.Low, level.High = &l.Figure.Low, &l.Figure.High
			}
			levels = append(levels, level)
		}
		list = append(list, jsonAnswer{a.Question.Text, a.Question.Factor, a.Metric, a.Trend, a.Text, levels})
	}
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(list)
}
