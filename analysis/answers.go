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

// answers are the answers to the questions of a grid. A grid is the list of cases that a session measured. It can ask how a
// result changes with one property of the cases, such as the payload size.
type answers []compare.Answer

// answerGrid answers the questions of a session's grid. It returns nil without an error if the session has none, or if the
// name does not stand for one session. The caller then tries another explanation, which reports what is wrong with the name.
func answerGrid(results, name string, say load.Say) (answers, error) {
	found, err := load.Find(results, name, func(string, ...any) {}) // remarks on other sessions don't matter here
	if err != nil {
		return nil, nil
	}
	text, err := os.ReadFile(filepath.Join(found.Session.Dir, runrecord.GridFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // the session measured no grid
	}
	var grid workload.Grid
	if err == nil {
		err = json.Unmarshal(text, &grid)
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

// WriteText writes each question with its answer, and the results from which the answer follows.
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

// WriteMarkdown writes the same as WriteText, with a section for each question.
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

// WriteJSON writes a list with an object for each question.
func (all answers) WriteJSON(w io.Writer) error {
	type jsonLevel struct {
		Level  string   `json:"level"`
		Median float64  `json:"median"`
		Low    *float64 `json:"low"` // interval of the median; null with a single trial
		High   *float64 `json:"high"`
		N      int      `json:"n"` // trials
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
		levels := []jsonLevel{} // never null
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
