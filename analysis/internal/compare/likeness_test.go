package compare_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/internal/judge/bycase"
	judged "felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/record/runrecord"
)

func TestFirstLineWithoutADifference(t *testing.T) {
	const (
		p50, p99, rate = runrecord.P50, runrecord.P99, runrecord.DeliveredBytesPerSec
		cannotTell     = "Cannot tell whether b differs from a: "
	)
	row := func(m runrecord.Metric, low, high float64) compare.Row {
		return compare.Row{Metric: m, Label: m.Label(), Main: m != p99, Finding: contrast.Unclear, Cell: judged.Cell{Change: contrast.Within(1, low, high)}}
	}
	notJudged := row(p99, 0.1, 9)
	notJudged.Finding = compare.NotJudged
	oneSlow := row(p50, 0.99, 1.05)
	oneSlow.Head.Slow = 1
	for want, rows := range map[string][]compare.Row{
		"a and b are equal within 5.3 % (p50), other figures within 32.0 % (p99)": {row(p50, 0.95, 1.05), row(p99, 0.9, 1.32)},
		"a and b are equal within 25.0 % (delivered)":                             {row(rate, 0.8, 1.05)},

		"a and b are equal within 5.0 % (p50) in the 1 of 2 figures that can be judged": {row(p50, 0.99, 1.05), notJudged},
		"a and b are equal within 5.0 % (p50), apart from slow trials":                  {oneSlow},

		cannotTell + "p99 could be from 10.0 % lower to 34.0 % higher":      {row(p50, 0.95, 1.05), row(p99, 0.9, 1.34)},
		cannotTell + "p50 could be from 10.0 % lower to 60.0 % higher":      {row(p99, 0.1, 9), row(p50, 0.3, 1.4), row(p50, 0.9, 1.6)},
		cannotTell + "p99 varies too much":                                  {row(p50, 0.95, 1.05), row(p99, 0.5, 11073)},
		cannotTell + "p50 could be from 50.0 % lower to 10.0 % higher":      {row(p50, 0.5, 1.1)},
		cannotTell + "delivered could be from 30.0 % lower to 100 % higher": {row(rate, 0.7, 2)},
	} {
		c := compare.Comparison{Base: side("a"), Head: side("b"), Rows: rows}
		if diff := cmp.Diff(want, c.Conclusion()); diff != "" {
			t.Error(diff)
		}
	}
}

func TestVastBoundsAreNoFigures(t *testing.T) {
	row := func(m runrecord.Metric, high float64) compare.Row {
		trials := compare.SideResult{MeasuredCase: &bycase.MeasuredCase{}}
		return compare.Row{
			Metric: m, Label: m.Label(), Main: m == runrecord.P50, Finding: contrast.Unclear, Base: trials, Head: trials,
			Cell: judged.Cell{Change: contrast.Within(1, 0.9, high), Enough: true},
		}
	}
	rows := []compare.Row{row(runrecord.P50, 1.4), row(runrecord.P99, 11073)}
	c := compare.Comparison{Base: side("a"), Head: side("b"), Factor: compare.ArmFactor, Rows: rows}
	for verbose, want := range map[bool]string{false: "[-10.0, +40.0]  0  unclear\n-v has 1 more figure: 1 unclear (p99 varies too much)", true: "cannot tell  "} {
		var text strings.Builder
		if err := (&compare.Report{Comparisons: []*compare.Comparison{&c}, Verbose: verbose}).WriteText(&text); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(text.String(), want) || strings.Contains(text.String(), "1107") {
			t.Errorf("want %q, and no bound of p99:\n%s", want, &text)
		}
	}
}

func TestNarrowIntervalIsNotCalledUnclear(t *testing.T) {
	row := func(m runrecord.Metric, low, high float64) compare.Row {
		trials := compare.SideResult{MeasuredCase: &bycase.MeasuredCase{}}
		return compare.Row{
			Metric: m, Label: m.Label(), Main: m == runrecord.P50, Finding: contrast.Unclear, Base: trials, Head: trials,
			Cell: judged.Cell{Change: contrast.Within(1, low, high), Enough: true, Pairs: 6},
		}
	}
	c := compare.Comparison{Base: side("a"), Head: side("b"), Factor: compare.ArmFactor}
	c.Rows = []compare.Row{row(runrecord.P50, 0.948, 1.054), row(runrecord.P99, 0.9, 1.2)}
	for verbose, want := range map[bool]string{false: "6  within 6 %\n-v has 1 more figure: 1 equal within 20 %", true: " within 20 %\n"} {
		var text strings.Builder
		if err := (&compare.Report{Comparisons: []*compare.Comparison{&c}, Verbose: verbose}).WriteText(&text); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(text.String(), want) || strings.Contains(text.String(), "unclear") {
			t.Errorf("want %q, and nothing unclear:\n%s", want, &text)
		}
	}
}
