package gate

import (
	"bytes"
	"fmt"
	"io"

	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// Result is the printable verdict of a performance gate, which compares versions of a program,
// called arms. It is implemented by TwoArms and ManyArms. Its JSON encoding is that of the embedded
// verdict.
type Result interface {
	// ExitCode returns the process exit code for the outcome.
	ExitCode() int
	// Headline returns a one-line summary, such as "PASS at look 1 of 1, 20 pairs". A pair is one
	// measurement of each arm, and a look is a pair count at which the gate tries to decide.
	Headline() string
	// Why returns the outcome and the reasons for it.
	Why() (verdict.Outcome, []string)
	// WriteText writes the full report as plain text.
	WriteText(w io.Writer) error
	// WriteMarkdown writes the full report for a CI summary, with the tables collapsed. The output
	// stays below 900 KiB.
	WriteMarkdown(w io.Writer) error
	// WriteComment writes the Markdown report without the tables, for a pull request comment.
	WriteComment(w io.Writer) error
}

// TwoArms is the Result of comparing an old version, base, with a new version, head.
type TwoArms struct{ *verdict.Verdict }

// Headline implements Result.
func (t TwoArms) Headline() string {
	outcome := outcomeText(t.Outcome, "a regression")
	look := lookText(t.Look, t.Looks, t.Pairs, "pairs")
	return outcome + look + runrecord.UnequalWarning(t.Unequal)
}

// Why implements Result.
func (t TwoArms) Why() (verdict.Outcome, []string) { return t.Outcome, t.Reasons }

// WriteText writes the outcome and its reasons, a table of the metrics that decide it, a table of
// those that are only shown, and the footnotes.
func (t TwoArms) WriteText(w io.Writer) error {
	var b bytes.Buffer
	writeReasons(&b, t)
	if len(t.Metrics) > 0 {
		fmt.Fprintf(&b, "\njudged (worse means that head is worse); %s\n", t.levelText())
		writeTable(&b, judgedRows(t.Metrics))
	}
	if len(t.Shown) > 0 {
		b.WriteString("\nshown, but not judged\n")
		writeTable(&b, shownRows(t.Shown))
	}
	for _, line := range remarks(t.Verdict) {
		fmt.Fprintln(&b, line)
	}
	_, err := w.Write(b.Bytes())
	return err
}

// WriteMarkdown writes the outcome, its reasons and a chart, followed by the tables and footnotes.
func (t TwoArms) WriteMarkdown(w io.Writer) error {
	var details bytes.Buffer
	if len(t.Metrics) > 0 {
		markdownTable(&details, "Judged; "+t.levelText(), judgedRows(t.Metrics))
	}
	if len(t.Shown) > 0 {
		markdownTable(&details, "Shown, but not judged", shownRows(t.Shown))
	}
	markdownRemarks(&details, remarks(t.Verdict))
	report := markdownReport{result: t, chart: textChart(t.Verdict), details: details.String()}
	return report.write(w)
}

// WriteComment writes the outcome, its reasons and a chart.
func (t TwoArms) WriteComment(w io.Writer) error {
	report := markdownReport{result: t, chart: textChart(t.Verdict)}
	return report.write(w)
}

// levelText explains how to read the p-values: the correction for multiple tests, and the
// significance level.
func (t TwoArms) levelText() string {
	return fmt.Sprintf("p_worse is corrected for %d tests (Holm); level of each look %.3g", t.Tests, t.Level)
}
