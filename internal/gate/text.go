package gate

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"strings"
	"text/tabwriter"

	"felix/internal/verdict"
)

// This file formats the parts of a performance gate's verdict on whether head (the new version) is slower than base (the old
// version). The plain-text and Markdown reports share these helpers.

// outcomeText returns the start of the headline, such as "PASS" or "FAIL: a regression". failure is the text after "FAIL: ".
func outcomeText(o verdict.Outcome, failure string) string {
	switch o {
	case verdict.Pass:
		return "PASS"
	case verdict.Fail:
		return "FAIL: " + failure
	case verdict.Inconclusive:
		return "INCONCLUSIVE"
	case verdict.Continue:
		return "NOT DECIDED YET"
	}
	return "CANNOT JUDGE"
}

// lookText describes when the gate decided, for example " at look 2 of 3, 20 pairs". A pair is one trial of each version, and a
// look is a pair count at which the gate tries to decide. Before the first look, lookText returns "".
func lookText(look, looks, n int, unit string) string {
	if look < 1 {
		return ""
	}
	return fmt.Sprintf(" at look %d of %d, %d %s", look, looks, n, unit)
}

// writeReasons writes the start of the plain-text report: the headline, the exit code and the reasons.
func writeReasons(b *bytes.Buffer, r Result) {
	fmt.Fprintf(b, "%s (exit code %d)\n", r.Headline(), r.ExitCode())
	_, reasons := r.Why()
	for _, reason := range reasons {
		fmt.Fprintf(b, "  - %s\n", reason)
	}
}

// writeTable writes the rows with aligned columns.
func writeTable(b *bytes.Buffer, rows [][]string) {
	t := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		fmt.Fprintln(t, strings.Join(row, "\t"))
	}
	_ = t.Flush() // writes to memory, which cannot fail
}

// metricRows returns a table header, followed by one row per metric and cell (benchmark case). If judged is set, the metrics
// count towards the verdict, and the table also shows their p-values and outcomes.
func metricRows(metrics []verdict.MetricResult, judged bool) [][]string {
	heading := []string{"cell", "metric", "base", "head", "head/base", "95 % interval", "n", "worse", "sd"}
	if judged {
		heading = append(heading, "MDE", "p_worse", "p_less", "outcome") // MDE is the minimum detectable effect
	}
	rows := [][]string{heading}
	for i := range metrics {
		m := &metrics[i]
		row := []string{
			m.Cell, string(m.Metric), valueText(m.BaseMedian, m.Unit), valueText(m.HeadMedian, m.Unit), ratioText(m.Ratio),
			intervalText(m.Low, m.High), fmt.Sprint(m.N), percentText(m.Worse), percentText(m.SD),
		}
		if judged {
			outcome := m.Outcome.String()
			if m.Waived {
				outcome += " (waived)"
			}
			row = append(row, percentText(m.MDE), numberText(m.PWorse, "%.2g"), numberText(m.PLess, "%.2g"), outcome)
		}
		rows = append(rows, row)
	}
	return rows
}

// remarks returns the footnotes of a report, one line each: unusually slow trials, changes in the machine's speed, discarded
// pairs and general notes.
func remarks(v *verdict.Verdict) []string {
	var out []string
	for i := range v.Modes { // a slow mode is a group of trials that are much slower than the rest
		m := &v.Modes[i]
		judged := ""
		if !m.Judged {
			judged = " (too few to judge)"
		}
		out = append(out, fmt.Sprintf("slow mode  %s: base %d, head %d of %d trials each, p=%s%s",
			m.Cell, m.Base, m.Head, m.N, numberText(m.P, "%.2g"), judged))
	}
	for i := range v.Sentinels { // speed checks of the machine, taken alongside the trials
		s := &v.Sentinels[i]
		out = append(out, fmt.Sprintf("machine    %s speed: head/base %s %s n=%d, changed: %v",
			s.Name, ratioText(s.Ratio), intervalText(s.Low, s.High), s.N, s.Moved))
	}
	for i := range v.Dropped {
		d := &v.Dropped[i]
		if d.Dropped == 0 {
			continue
		}
		out = append(out, fmt.Sprintf("dropped    %s: %d of %d pairs; base: %s; head: %s",
			d.Cell, d.Dropped, d.Pairs, cmp.Or(d.Base.String(), "none"), cmp.Or(d.Head.String(), "none")))
	}
	for _, n := range v.Notes {
		out = append(out, "note       "+n)
	}
	return out
}

// numberText formats n with format, or returns "n/a" if n is NaN.
func numberText(n verdict.Number, format string) string {
	if math.IsNaN(float64(n)) {
		return "n/a"
	}
	return fmt.Sprintf(format, float64(n))
}

// ratioText formats a ratio with enough digits to show a difference of 0.1 %, even if the ratio is very small.
func ratioText(n verdict.Number) string {
	if n >= 0.1 && n < 10 {
		return numberText(n, "%.3f")
	}
	return numberText(n, "%.3g")
}

func intervalText(low, high verdict.Number) string {
	return fmt.Sprintf("[%s, %s]", ratioText(low), ratioText(high))
}

func percentText(share verdict.Number) string { return numberText(100*share, "%.1f %%") }

// valueText formats a value in a readable unit: nanoseconds as microseconds, and bytes per second as MB/s.
func valueText(n verdict.Number, unit string) string {
	x := float64(n)
	switch {
	case math.IsNaN(x):
		return "n/a"
	case unit == "ns":
		return fmt.Sprintf("%.1f us", x/1e3)
	case unit == "B/s":
		return fmt.Sprintf("%.1f MB/s", x/1e6)
	}
	return fmt.Sprintf("%.4g %s", x, unit)
}
