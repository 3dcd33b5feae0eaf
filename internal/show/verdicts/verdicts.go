// Package verdicts puts the result of a session with arms into words, tables and a chart, for a terminal and as Markdown.
// It decides nothing. The commands that measure and those that judge again all print a result through Of.
package verdicts

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"felix/internal/judge/explain"
	"felix/internal/judge/gate"
	"felix/internal/judge/rank"
	"felix/internal/judge/verdict"
	"felix/internal/show/display"
	"felix/internal/show/explained"
	"felix/internal/show/ranks"
	"felix/internal/small/phrase"
)

// Report is a gate.Result, laid out.
type Report struct {
	Headline string         // one line, such as "PASS after 20 pairs"
	Screen   display.Screen // for a terminal
	Comment  string         // Markdown without the tables, for a pull request

	summary string            // Comment without its closing remarks
	chart   string            // of the summary
	why     *explained.Report // nil without an explanation
}

// Of lays out a result.
func Of(result gate.Result) Report {
	switch r := result.(type) {
	case gate.TwoArms:
		return ledByAmounts(r, twoArmsReport(r)).withComment()
	case gate.ManyArms:
		return manyArmsReport(r).withComment()
	case gate.Sweep:
		return sweepReport(r).withComment()
	case *rank.Ranking:
		comment := ranks.Comment(r)
		return Report{Headline: ranks.Headline(r), Screen: ranks.Screen(r), Comment: comment, summary: comment}
	}
	panic(fmt.Sprintf("no layout for %T", result))
}

// Explained lays out the result of a gate with its explanation, which may be nil. The cause and the next step stand right below
// the headline, and the evidence below the tables.
func Explained(result gate.Result, x *explain.Explanation, verbose bool) Report {
	r := Of(result)
	if x == nil {
		return r
	}
	outcome, _ := result.Why()
	failed := outcome == verdict.Fail
	for _, p := range explained.Answer(x, failed) {
		for i, line := range p.Lines {
			r.Screen.Answer = append(r.Screen.Answer, display.Remark{Label: phrase.Either(i == 0, p.Label, ""), Text: line, Command: p.HoldsCommands()})
		}
	}
	r.why = new(explained.Only(x, explained.Evidence(x, failed, verbose)))
	r.Screen.Evidence = r.why.Lines()
	return r.withComment()
}

func (r Report) withComment() Report {
	r.summary = markdownSummary(r.Headline, r.Screen, r.chart)
	r.Comment = r.summary + markdownClosing(r.Screen)
	return r
}

// WriteMarkdown writes the full report for a CI summary, with the tables collapsed. The output
// stays below 900 KiB.
func (r Report) WriteMarkdown(w io.Writer) error {
	var page, tables bytes.Buffer
	page.WriteString(r.summary)
	if r.why != nil {
		if err := r.why.WriteMarkdown(&page); err != nil {
			return err
		}
	}
	folded := r.Screen
	folded.Closing = slices.DeleteFunc(slices.Clone(folded.Closing), func(c display.Remark) bool { return !c.Detail }) // the others end the page
	if folded.MarkdownBody(&tables); tables.Len() > 0 {
		fmt.Fprintf(&page, "\n<details><summary>All metrics</summary>\n%s\n</details>\n", &tables)
	}
	_, err := io.WriteString(w, page.String()+markdownClosing(r.Screen))
	return err
}

// newScreen returns a screen with the headline of r.
func newScreen(r gate.Result, headline string, reasons []string) display.Screen {
	outcome, _ := r.Why()
	return display.Screen{
		Headline: fmt.Sprintf("%s (exit code %d)", headline, r.ExitCode()),
		Passed:   outcome == verdict.Pass,
		Reasons:  reasons,
	}
}
