// Package verdicts puts the result of a session with arms into words, tables and a chart, for a terminal and as Markdown.
// It decides nothing. The commands that measure and those that judge again all print a result through Of.
package verdicts

import (
	"bytes"
	"fmt"
	"io"

	"felix/internal/judge/gate"
	"felix/internal/judge/rank"
	"felix/internal/judge/verdict"
	"felix/internal/show/display"
	"felix/internal/show/ranks"
)

// Report is a gate.Result, laid out.
type Report struct {
	Headline string         // one line, such as "PASS after 20 pairs"
	Screen   display.Screen // for a terminal
	Comment  string         // Markdown without the tables, for a pull request
}

// Of lays out a result.
func Of(result gate.Result) Report {
	switch r := result.(type) {
	case gate.TwoArms:
		return ledByAmounts(r, twoArmsReport(r))
	case gate.ManyArms:
		return manyArmsReport(r)
	case gate.Sweep:
		return sweepReport(r)
	case *rank.Ranking:
		return Report{Headline: ranks.Headline(r), Screen: ranks.Screen(r), Comment: ranks.Comment(r)}
	}
	panic(fmt.Sprintf("no layout for %T", result))
}

// WriteMarkdown writes the full report for a CI summary, with the tables collapsed. The output
// stays below 900 KiB.
func (r Report) WriteMarkdown(w io.Writer) error {
	var b bytes.Buffer
	r.Screen.MarkdownBody(&b)
	if _, err := io.WriteString(w, r.Comment); err != nil || b.Len() == 0 {
		return err
	}
	_, err := fmt.Fprintf(w, "\n<details><summary>All metrics</summary>\n%s\n</details>\n", &b)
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
