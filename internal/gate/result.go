package gate

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// Result is the printable verdict of a performance gate, which compares versions of a program, called arms. It is implemented
// by TwoArms (base and head) and ManyArms (three or more versions). Its JSON encoding is that of the embedded verdict.
type Result interface {
	// ExitCode returns the process exit code for the outcome.
	ExitCode() int
	// Headline returns a one-line summary, such as "PASS at look 1 of 1, 20 pairs". A pair is one measurement of each arm,
	// and a look is a pair count at which the gate tries to decide.
	Headline() string
	// Why returns the outcome and the reasons for it.
	Why() (verdict.Outcome, []string)
	// WriteText writes the full report as plain text.
	WriteText(w io.Writer) error
	// WriteMarkdown writes the full report for a CI summary, with the tables collapsed. The output stays below 900 KiB.
	WriteMarkdown(w io.Writer) error
	// WriteComment writes the Markdown report without the tables, for a pull request comment.
	WriteComment(w io.Writer) error
}

// TwoArms is the result of comparing two versions, base and head.
type TwoArms struct{ *verdict.Verdict }

func (t TwoArms) Headline() string {
	return outcomeText(t.Outcome, "a regression") +
		lookText(t.Look, t.Looks, t.Pairs, "pairs") + runrecord.UnequalWarning(t.Unequal)
}

func (t TwoArms) Why() (verdict.Outcome, []string) { return t.Outcome, t.Reasons }

// WriteText writes the outcome, the reasons, and every figure with its unit, number of pairs and interval.
func (t TwoArms) WriteText(w io.Writer) error {
	var b bytes.Buffer
	writeReasons(&b, t)
	if len(t.Metrics) > 0 {
		fmt.Fprintf(&b, "\njudged (worse means that head is worse); %s\n", t.levelText())
		writeTable(&b, metricRows(t.Metrics, true))
	}
	if len(t.Shown) > 0 {
		b.WriteString("\nshown, but not judged\n")
		writeTable(&b, metricRows(t.Shown, false))
	}
	for _, line := range remarks(t.Verdict) {
		fmt.Fprintln(&b, line)
	}
	_, err := w.Write(b.Bytes())
	return err
}

func (t TwoArms) WriteComment(w io.Writer) error { return writeMarkdown(w, t, picture(t.Verdict), "") }

func (t TwoArms) WriteMarkdown(w io.Writer) error {
	var figures bytes.Buffer
	if len(t.Metrics) > 0 {
		markdownTable(&figures, "Judged; "+t.levelText(), metricRows(t.Metrics, true))
	}
	if len(t.Shown) > 0 {
		markdownTable(&figures, "Shown, but not judged", metricRows(t.Shown, false))
	}
	markdownList(&figures, remarks(t.Verdict))
	return writeMarkdown(w, t, picture(t.Verdict), figures.String())
}

// levelText explains how to read the p-values: the correction for multiple tests, and the significance level.
func (t TwoArms) levelText() string {
	return fmt.Sprintf("p_worse is corrected for %d tests (Holm); level of each look %.3g", t.Tests, t.Level)
}

// ManyArms is the result of comparing each of three or more versions with every other. The first version is the reference.
type ManyArms struct{ *verdict.ArmsVerdict }

func (a ManyArms) Headline() string {
	reference := "the first"
	if len(a.Arms) > 0 {
		reference = a.Arms[0]
	}
	return outcomeText(a.Outcome, "an arm is worse than "+reference) +
		lookText(a.Look, a.Looks, a.Pairs, "rounds of "+strings.Join(a.Arms, ", ")) + runrecord.UnequalWarning(a.Unequal)
}

func (a ManyArms) Why() (verdict.Outcome, []string) { return a.Outcome, a.Reasons }

// WriteText writes the outcome, the reasons, and a table with one row per comparison and metric.
func (a ManyArms) WriteText(w io.Writer) error {
	var b bytes.Buffer
	writeReasons(&b, a)
	if rows := a.rows(); len(rows) > 1 { // the first row is the header
		fmt.Fprintf(&b, "\n%s\n", a.title())
		writeTable(&b, rows)
	}
	for _, line := range a.remarks() {
		fmt.Fprintln(&b, line)
	}
	_, err := w.Write(b.Bytes())
	return err
}

func (a ManyArms) WriteComment(w io.Writer) error { return writeMarkdown(w, a, "", "") }

func (a ManyArms) WriteMarkdown(w io.Writer) error {
	var figures bytes.Buffer
	if rows := a.rows(); len(rows) > 1 {
		markdownTable(&figures, a.title(), rows)
	}
	markdownList(&figures, a.remarks())
	return writeMarkdown(w, a, "", figures.String())
}

func (a ManyArms) title() string {
	return fmt.Sprintf("every pair of arms, the second compared with the first; "+
		"p_worse and p_better are corrected for %d tests (Holm); level of each look %.3g", a.Tests, a.Level)
}

// rows returns the table header, followed by one row per comparison and metric.
func (a ManyArms) rows() [][]string {
	rows := [][]string{{
		"arms", "cell", "metric", "first", "second", "ratio", "95 % interval", "n", "sd", "MDE", "p_worse", "p_better", "finding",
	}}
	for i := range a.Comparisons {
		c := &a.Comparisons[i] // compares arm c.B with arm c.A
		for k := range c.Metrics {
			m := &c.Metrics[k].Result
			rows = append(rows, []string{
				c.B + " / " + c.A, m.Cell, string(m.Metric), valueText(m.BaseMedian, m.Unit), valueText(m.HeadMedian, m.Unit),
				ratioText(m.Ratio), intervalText(m.Low, m.High), fmt.Sprint(m.N), percentText(m.SD), percentText(m.MDE),
				numberText(m.PWorse, "%.2g"), numberText(c.Metrics[k].PBetter, "%.2g"), c.Metrics[k].Finding.String(),
			})
		}
	}
	return rows
}

// remarks returns the footnotes of all comparisons, each prefixed with the names of the two arms.
func (a ManyArms) remarks() []string {
	var out []string
	for i := range a.Comparisons {
		c := &a.Comparisons[i]
		for _, line := range remarks(&c.Verdict) {
			out = append(out, fmt.Sprintf("%s / %s: %s", c.B, c.A, line))
		}
	}
	return out
}
