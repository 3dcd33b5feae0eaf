package why

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/plan/grid"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/display"
	"felix/internal/show/markup"
)

// answers is what "analysis explain" prints for a session whose grid has questions.
//
// A grid is the list of benchmark cases that a session measured. A question asks how a metric changes
// with one parameter, the factor: for example, how latency changes with payload size. Each value of the
// factor is called a level.
type answers []compare.Answer

// AnswerGrid answers the grid questions of the named session, or else says how its result depends on the factors that were
// varied. It returns nil answers and no error if there is nothing to answer, or if name does not identify one session.
func AnswerGrid(resultsDir, name string, say load.Say) (answers, error) {
	found, err := load.Find(resultsDir, name, load.SayNothing) // warnings about other sessions do not matter here
	if err != nil {
		return nil, nil // the caller falls back to another explanation, which reports the bad name
	}
	if all, err := AnswerFound(name, found, say); all != nil || err != nil {
		return all, err
	}
	return answer(name, found, input.GridSweeps, say)
}

// AnswerFound answers the questions that the grid of a session asks itself.
func AnswerFound(name string, found load.Found, say load.Say) (answers, error) {
	return answer(name, found, input.GridQuestions, say)
}

func answer(name string, found load.Found, ask func(*store.Session) ([]grid.Question, error), say load.Say) (answers, error) {
	questions, err := ask(found.Session)
	if err != nil {
		return nil, fmt.Errorf("read the grid of the session: %w", err)
	}
	if len(questions) == 0 {
		return nil, nil
	}
	session, err := input.ReadSide(name, found, say)
	if err != nil {
		return nil, err
	}
	return compare.AnswerQuestions(questions, session), nil
}

// WriteText writes each question and its answer, followed by the measured value at each level.
func (all answers) WriteText(w io.Writer) error {
	var b strings.Builder
	for i, a := range all {
		if i > 0 {
			b.WriteString("\n")
		}
		p := display.Document{Format: display.Text}
		p.Paragraph("", a.Question.Text)
		p.Paragraph("", a.Sentence())
		b.WriteString(p.String())
		aligned := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
		for _, l := range a.Levels {
			fmt.Fprintf(aligned, "  %s=%s\t%s\tn=%d\n", a.Question.Factor, l.Name, l.Figure.String(), l.Figure.N)
		}
		_ = aligned.Flush() // writes to memory, which cannot fail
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
		question, answer := markup.Escape(a.Question.Text), markup.Escape(a.Sentence())
		fmt.Fprintf(&b, "### %s\n\n%s\n\n", markup.Block(question), markup.Block(answer))
		var lines markup.Table
		b.WriteString(lines.Head(markup.EscapeSparingly(a.Question.Factor), "median", "n"))
		for _, l := range a.Levels {
			b.WriteString(lines.Row(markup.Escape(l.Name), l.Figure.String(), strconv.Itoa(l.Figure.N)))
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// WriteJSON writes an array with one answerJSON per question.
func (all answers) WriteJSON(w io.Writer) error {
	list := []answerJSON{} // encodes as [] rather than null
	for _, a := range all {
		list = append(list, newAnswerJSON(a))
	}
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(list)
}

// answerJSON is the JSON form of one answer.
type answerJSON struct {
	Question string           `json:"question"`
	Factor   string           `json:"factor"`
	Metric   runrecord.Metric `json:"metric"`
	Trend    grid.Trend       `json:"trend"`
	Answer   string           `json:"answer"`
	TooFew   string           `json:"too_few,omitempty"`
	Levels   []levelJSON      `json:"levels"`
}

// levelJSON is the measurement at one level. Low and High bound the confidence interval of the median.
// They are null if there was only one trial.
type levelJSON struct {
	Level  string   `json:"level"`
	Median float64  `json:"median"`
	Low    *float64 `json:"low"`
	High   *float64 `json:"high"`
	N      int      `json:"n"` // number of trials
}

func newAnswerJSON(a compare.Answer) answerJSON {
	levels := []levelJSON{} // encodes as [] rather than null
	for _, l := range a.Levels {
		level := levelJSON{Level: l.Name, Median: l.Figure.Median, N: l.Figure.N}
		if l.Figure.N > 1 {
			level.Low = &l.Figure.Low
			level.High = &l.Figure.High
		}
		levels = append(levels, level)
	}
	return answerJSON{
		Question: a.Question.Text,
		Factor:   a.Question.Factor,
		Metric:   a.Metric,
		Trend:    a.Trend,
		Answer:   a.Text,
		TooFew:   a.TooFew,
		Levels:   levels,
	}
}
