package verdicts_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/verdicts"
	"felix/internal/testkit/displaytest"
	_ "felix/internal/testkit/hermetic"
)

var update = flag.Bool("update", false, "write the golden files anew")

// about returns one reason with these words, in the given case or in none.
func about(caseName, format string, args ...any) []verdict.Reason {
	return []verdict.Reason{verdict.Reason{Case: caseName}.Saying(format, args...)}
}

// metric returns the result of one metric, with the given ratio of head to base.
func metric(caseName string, m runrecord.Metric, base, ratio float64, o verdict.Outcome) verdict.MetricResult {
	c := contrast.Within(ratio, ratio*0.97, ratio*1.03)
	c.Base, c.Head, c.Unit, c.HigherIsBetter, c.Significant = base, base*ratio, m.UnitForPeople(), m.HigherIsBetter(), o == verdict.Fail
	return verdict.MetricResult{
		Case: caseName, Metric: m, Cell: compare.Cell{Change: c, Pairs: 20},
		SD: 0.04, MDE: 0.11, FailMargin: 0.05, PassMargin: 0.1, PWorse: 0.0004, PWorseRaw: 0.0001, PLess: 0.2, Outcome: o,
	}
}

// The golden files show every table of a verdict. Their cases have a zero, unknown numbers, a single pair and a range
// of five decades. One case is missing, and one verdict is empty.
func TestGoldenTables(t *testing.T) {
	nan := verdict.Number(math.NaN())
	odd := metric("payload=0 batch=1", runrecord.P50, 0, 1, verdict.Inconclusive)
	odd.Ratio, odd.Low, odd.High, odd.Head, odd.Pairs = math.NaN(), math.NaN(), math.NaN(), math.NaN(), 0
	odd.SD, odd.MDE, odd.PWorse, odd.PBetter, odd.PLess = nan, nan, nan, nan, nan
	one := metric("payload=256 batch=1", runrecord.P99, 9e5, 1.02, verdict.Pass)
	one.Pairs, one.SD, one.Low, one.High, one.Waived = 1, nan, math.NaN(), math.NaN(), true
	two := verdict.Verdict{
		Outcome: verdict.Fail, Pairs: 20, Tests: 4, Level: 0.05, Alpha: 0.05, FailMargin: 0.05, PassMargin: 0.1,
		Reasons: []verdict.Reason{verdict.Reason{Code: verdict.CodeWorse, Case: "payload=4096 batch=64"}.Saying("%s", "delivered is 20.0 % lower [17.6, 22.4], n=20: significantly more than 4.8 % lower")},
		Notes:   about("", "not judged: case \"payload=1024\" only in base (allowed by allow_missing)"),
		Metrics: []verdict.MetricResult{
			metric("payload=4096 batch=64", runrecord.DeliveredBytesPerSec, 250e6, 0.8, verdict.Fail),
			metric("payload=4096 batch=64", runrecord.CPUSecondsPerGB, 7.2, 1.01, verdict.Pass), one, odd,
		},
		Shown: []verdict.MetricResult{unjudged(metric("payload=256 batch=1", runrecord.MaxLatency, 4e9, 1e-5, verdict.CannotJudge))},
		Modes: []verdict.SlowModeResult{{Case: "payload=4096 batch=64", SlowTrials: pairing.SlowTrials{N: 20, Head: 6}, P: 0.01, Judged: true, Regression: true},
			{Case: "payload=256 batch=1", SlowTrials: pairing.SlowTrials{N: 1}, P: nan}},
		Dropped: []verdict.CaseDrops{{Case: "payload=256 batch=1", Pairs: 20, Dropped: 3, Head: verdict.ArmDrops{Invalid: 3, Reasons: map[string]int{"shortfall": 3}}},
			{Case: "payload=4096 batch=64", Pairs: 20}},
	}
	worse, better := two, metric("payload=256 batch=1", runrecord.P50, 216e3, 0.83, verdict.Pass)
	worse.Metrics = []verdict.MetricResult{metric("payload=256 batch=1", runrecord.P50, 180e3, 1.2, verdict.Fail)}
	worse.Metrics[0].PBetter, better.PBetter, better.Improved, better.Significant = 1, 0.001, true, true
	arms := verdict.ArmsVerdict{
		Outcome: verdict.Fail, Arms: []string{"before", "fix", "reverted"}, Pairs: 20, Tests: 12, Level: 0.05, Reasons: about("", "fix against before: p50 is worse"),
		Comparisons: []verdict.Comparison{
			{A: "before", B: "fix", Verdict: worse},
			{A: "before", B: "reverted", Verdict: verdict.Verdict{Metrics: []verdict.MetricResult{odd}}},
			{A: "fix", B: "reverted", Verdict: verdict.Verdict{Metrics: []verdict.MetricResult{better}}},
		},
	}
	nothing := verdict.Broken(verdict.Spec{}, os.ErrNotExist)
	noArms := verdict.BrokenArms(verdict.Spec{}, []string{"a", "b", "c"}, about("", "no records: nothing was measured")...)
	for name, r := range map[string]gate.Result{"two": gate.TwoArms{Verdict: &two}, "arms": gate.ManyArms{ArmsVerdict: &arms}, "nothing": gate.TwoArms{Verdict: &nothing}, "no-arms": gate.ManyArms{ArmsVerdict: &noArms}} {
		var text, md bytes.Buffer
		text.WriteString(verdicts.Of(r).Text(true))
		displaytest.WantFit(t, 80, func() string { return verdicts.Of(r).Text(true) })
		md.WriteString(verdicts.Of(r).Markdown())
		for file, got := range map[string][]byte{name + ".txt": text.Bytes(), name + ".md": md.Bytes()} {
			file = filepath.Join("testdata", file)
			if *update {
				if err := os.MkdirAll("testdata", 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(file, got, 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(got, want) {
				t.Errorf("%s differs from what is written now (-update writes it anew):\n%s", file, got)
			}
		}
		if _, err := json.Marshal(r); err != nil {
			t.Errorf("%s as JSON: %v", name, err)
		}
	}
}

// Texts must be readable even if numbers are unknown, and must fit on a CI page.
func TestTexts(t *testing.T) {
	var unknown verdict.Number
	if err := json.Unmarshal([]byte("null"), &unknown); err != nil {
		t.Fatal(err)
	}
	v := verdict.Verdict{Outcome: verdict.Inconclusive, Pairs: 20, Tests: 2, Level: 0.05, Reasons: about("", "a|b <c>"), Notes: about("", "a note")}
	m := metric("payload=256", runrecord.P50, 150e3, 1.1, verdict.Inconclusive)
	m.Low, m.High, m.SD, m.PLess = 1.05, 1.15, 0.05, unknown
	v.Metrics = append(v.Metrics, m)
	v.Shown = append(v.Shown, verdict.MetricResult{Case: "c", Metric: runrecord.MaxLatency, Cell: compare.Unknown(compare.Pairs), SD: unknown})
	var text, md bytes.Buffer
	text.WriteString(verdicts.Of(gate.TwoArms{Verdict: &v}).Text(true))
	for _, want := range []string{"INCONCLUSIVE: ", "after 20 pairs (exit code 3)", "  - a|b <c>", "150.0 -> 165.0 us", "+10.0 %", "[+5.0, +15.0]", "5.0 %", "n/a", "  - a note"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("no %q in:\n%s", want, text.String())
		}
	}
	for range 20_000 {
		v.Metrics = append(v.Metrics, m)
	}
	md.WriteString(verdicts.Of(gate.TwoArms{Verdict: &v}).Markdown())
	if md.Len() > 900<<10 || !strings.Contains(md.String(), "left out: ") || !strings.Contains(md.String(), `a\|b &lt;c>`) {
		t.Errorf("%d bytes of Markdown:\n%.300s", md.Len(), md.String())
	}
}

// docs/reference/gate.md shows a verdict that was really reached, and whose records are kept.
func TestPageVerdict(t *testing.T) {
	_, result := judgedSession(t, "testdata/slow-publish")
	page, err := os.ReadFile("../../../docs/reference/gate.md")
	if err != nil {
		t.Fatal(err)
	}
	if want := "<!-- verdict -->\n```text\n" + verdicts.Of(result).Text(false) + "```\n"; !strings.Contains(string(page), want) {
		t.Errorf("docs/reference/gate.md does not show this verdict:\n%s", want)
	}
}

func TestUndecidedVerdictSaysHowToGoOn(t *testing.T) {
	v := passOf(defaultCases)
	v.Outcome, v.Rest = verdict.Inconclusive, &verdict.Rest{Pairs: 1, Time: 5 * time.Second, Most: 33}
	v.Pairs = 27
	r := gate.TwoArms{Verdict: v, ResumeCommand: "matrix ab --resume results/s"}
	for _, text := range []string{verdicts.Of(r).Text(false), verdicts.Comment(verdicts.Of(r)).Markdown()} {
		for _, want := range []string{"1 to 33 more pairs, or 5.0s to 3m", r.ResumeCommand} {
			if !strings.Contains(text, want) {
				t.Errorf("no %q in:\n%s", want, text)
			}
		}
	}
}
