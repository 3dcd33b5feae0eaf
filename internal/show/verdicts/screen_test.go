package verdicts_test

import (
	"fmt"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/absolute"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/doc"
	"felix/internal/show/explained"
	"felix/internal/show/verdicts"
	"felix/internal/testkit/displaytest"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

// passOf returns a pass with four metrics in each case, an improvement, a limit and many notes.
func passOf(cases []string) *verdict.Verdict {
	v := &verdict.Verdict{Outcome: verdict.Pass, Pairs: 16, Level: 0.0167, FailMargin: 0.05,
		Reasons: []verdict.Reason{verdict.Reason{Code: verdict.CodePassed}.Saying("all 16 metrics are within their margins, each at level 0.05")}}
	for i, c := range cases {
		first := metric(c, runrecord.P50, 390655, 1.01, verdict.Pass)
		second := metric(c, runrecord.P99, 2101247, 0.88, verdict.Pass)
		second.FailMargin, second.PassMargin = 0.2, 0.3
		if i >= 2 {
			first = metric(c, runrecord.DeliveredMsgsPerSec, 533500, 0.99, verdict.Pass)
			second = metric(c, runrecord.CPUSecondsPerGB, 3.5, 1.01, verdict.Pass)
		}
		v.Metrics = append(v.Metrics, first, second, metric(c, runrecord.PeakRSSBytes, 25e6, 1, verdict.Pass),
			metric(c, runrecord.AllocBytesPerDelivery, 410, 1, verdict.Pass))
		v.Shown = append(v.Shown, unjudged(metric(c, runrecord.MaxLatency, 4e9, 40, verdict.CannotJudge)))
		v.Notes = append(v.Notes, about(c, "%s: no trial measured it", runrecord.P90)...)
	}
	v.Metrics[1].Improved, v.Metrics[1].Significant = true, true
	v.Limits = []verdict.LimitResult{{Limit: absolute.Limit{Text: "p99 < 5ms", Metric: runrecord.P99, Bound: 5e6},
		Case: cases[0], Unit: "ns", N: 12, Head: 2e6, Low: 1.9e6, High: 2.1e6, Outcome: verdict.Pass}}
	v.Reasons = slices.Insert(v.Reasons, 0, v.Limits[0].Reason(verdict.CodeWithinLimit, ""))
	return v
}

var defaultCases = []string{
	"payload=256 batch=1 fanout=1 load=closed acks=per_message", "payload=256 batch=1 fanout=10 load=closed acks=per_message",
	"payload=4096 batch=16 fanout=1 load=saturate acks=none cpus=apart", "payload=4096 batch=16 fanout=10 load=saturate acks=none cpus=apart",
}

var unreadable = regexp.MustCompile(`\de[+-]\d|p\d+_ns|_per_|NaN|Inf`)

func wantFit(t *testing.T, text string) {
	t.Helper()
	for line := range strings.SplitSeq(text, "\n") {
		if utf8.RuneCountInString(line) > 100 || unreadable.MatchString(line) {
			t.Errorf("too wide, or not for people: %s", line)
		}
	}
}

// privateWords would need the manual, or belong under -v.
var privateWords = regexp.MustCompile(`scout|\bstarts\b|own delays|quotable|awake=|waits=|\bp[=<]0|\blevel 0|pass margin`)

// wantScreen checks a verdict as it is without -v.
func wantScreen(t *testing.T, d doc.Document) {
	t.Helper()
	text := d.Text(false)
	if strings.Count(text, "\n") > doc.MaxLines || privateWords.MatchString(text) {
		t.Errorf("over %d lines, or with the private word %q:\n%s", doc.MaxLines, privateWords.FindString(text), text)
	}
	wantFit(t, text)
}

func TestBriefVerdicts(t *testing.T) {
	const repeat, slowTrials = "matrix ab main --case 'lone messages'", "slow trials: head 2 of 9"
	undecided := func(v *verdict.Verdict) {
		v.Outcome, v.Reasons = verdict.Inconclusive, nil
		for i := range v.Metrics {
			m := &v.Metrics[i]
			m.Outcome, m.Improved, m.Significant = verdict.Inconclusive, false, false
			v.Reasons = append(v.Reasons, verdict.Reason{Code: verdict.CodeUndecided, Case: m.Case, Metric: m.Metric}.Saying("is open"))
		}
		v.Reasons = append(v.Reasons, verdict.Reason{Code: verdict.CodeOpen}.Saying(slowTrials))
	}
	for _, tt := range []struct {
		name       string
		change     func(*gate.TwoArms)
		rows, says []string
	}{
		{"pass", func(r *gate.TwoArms) { r.Seen = about("", slowTrials) }, []string{"better", "within 5 %", "within 5 %", "within 5 %", "within 5 %"},
			[]string{"PASS: the p99 latency is 12.0 % lower with 256 B messages", "[-14.6, -9.4]", slowTrials, "5ms holds in 1 load: 2000 us"}},
		{"inconclusive", func(r *gate.TwoArms) { undecided(r.Verdict) }, slices.Repeat([]string{"undecided"}, 10), []string{"and 15 more", slowTrials}},
		{"fail", func(r *gate.TwoArms) {
			undecided(r.Verdict)
			r.Outcome, r.Metrics[0].Outcome, r.Reasons, r.RepeatCommand = verdict.Fail, verdict.Fail, about("", "is worse"), repeat
		}, []string{"FAIL"}, []string{"is worse", repeat}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			result := gate.TwoArms{Verdict: passOf(defaultCases)}
			tt.change(&result)
			d := verdicts.Of(result)
			wantScreen(t, d)
			if diff := cmp.Diff(tt.rows, resultsIn(d.Text(false))); diff != "" {
				t.Errorf("rows (-want +got):\n%s", diff)
			}
			wantAll(t, d.Text(false), tt.says...)
			wantAll(t, verdicts.Comment(d).Markdown(), tt.says...)
			_, all, _ := strings.Cut(d.Text(true), "All figures:")
			if len(resultsIn(all)) != 20 || !regexp.MustCompile(`p99 .*\+20.0 % +\+30.0 %`).MatchString(all) {
				t.Errorf("want all 20 rows and the margins with -v:\n%s", all)
			}
		})
	}
}

// resultsIn returns the last column of the rows of a verdict.
func resultsIn(text string) (results []string) {
	for _, row := range regexp.MustCompile(`(?m)\] +\d+  (\w.*)$`).FindAllStringSubmatch(text, -1) {
		results = append(results, row[1])
	}
	return results
}

func TestStoredVerdictsFitAScreen(t *testing.T) {
	var files []string
	for _, dir := range []string{"testdata", "../../judge/gate/testdata", "../../../results/reference", "../../../analysis/testdata"} {
		found, err := filepath.Glob(dir + "/*/ab.json")
		if err != nil || len(found) == 0 {
			t.Fatalf("no session in %s: %v", dir, err)
		}
		files = append(files, found...)
	}
	for _, file := range files {
		_, result := judgedSession(t, filepath.Dir(file))
		wantScreen(t, verdicts.Of(result))
		if text := displaytest.At(t, 80, func() string { return verdicts.Of(result).Text(false) }); strings.Count(text, "\n") > doc.MaxLines {
			t.Errorf("%s at 80 columns:\n%s", file, text)
		}
	}
}

// A sustained rate passes by the busy time, which can be unchanged while the rate itself is a little lower.
func TestBoundHoldsItsEstimate(t *testing.T) {
	for _, share := range []float64{1, 0.97, 0.9, 0.5} {
		g := pairtest.Shifted(12, 0, pairtest.ThroughputCase).Each(func(_ int, p *pairing.Pair) {
			p.Base.Slices = &runrecord.Slices{LongRateShare: 1, LongBusyShare: 0.9}
			p.Head.Slices = &runrecord.Slices{LongRateShare: share, LongBusyShare: 1}
		})
		v := verdict.Gate(verdict.Spec{}, g.Cases)
		m := v.Metrics[slices.IndexFunc(v.Metrics, func(m verdict.MetricResult) bool { return m.Metric != m.Metric.Plain() })]
		if m.Low > m.Ratio || m.High < m.Ratio || m.Outcome == verdict.Pass && m.Low < verdict.RatioOf(m.Metric, m.PassMargin) {
			t.Errorf("%s: %s", m.Outcome, &m)
		}
	}
}

func numbered(n int, format string) (cases []string) {
	for i := range n {
		cases = append(cases, fmt.Sprintf(format, i))
	}
	return cases
}

func TestScreenLimits(t *testing.T) {
	racetest.Heavy(t)
	long := strings.Repeat("x", 250)
	for name, cases := range map[string][]string{
		"default":       defaultCases,
		"one long key":  {strings.Repeat("setting=value ", 30) + "fanout=1"},
		"long names":    numbered(4, "system=nats system.subject="+long+"%d"),
		"many":          numbered(300, "payload=%d batch=1"),
		"many and long": numbered(50, "link="+long+"%d"),
	} {
		t.Run(name, func(t *testing.T) {
			v := passOf(cases)
			arms := verdict.ArmsVerdict{Outcome: verdict.Pass, Arms: []string{"before", long, "reverted"}}
			aa := verdict.AAResult{Outcome: verdict.Pass, Gates: []verdict.Verdict{*v}, Judged: 1}
			c := verdict.Comparison{A: "before", B: long, Verdict: *v}
			aa.Floors, aa.Slots = v.Metrics, v.Metrics
			arms.Comparisons = []verdict.Comparison{c, c, c}
			for _, d := range []doc.Document{verdicts.Of(gate.TwoArms{Verdict: v}), verdicts.Of(gate.ManyArms{ArmsVerdict: &arms}), verdicts.AA(&aa, "")} {
				wantScreen(t, d)
				wantFit(t, d.Text(true))
				if !tableRow.MatchString(d.Text(false)) {
					t.Errorf("a pass without a table:\n%s", d.Text(false))
				}
				if rows := len(tableRow.FindAllString(d.Text(true), -1)); rows < len(v.Metrics) {
					t.Errorf("-v has %d of %d rows", rows, len(v.Metrics))
				}
			}
			_, chart, _ := strings.Cut(verdicts.Comment(verdicts.Of(gate.TwoArms{Verdict: v})).Markdown(), "```")
			wantFit(t, chart)

			// A failure is the first row.
			last := &v.Metrics[len(v.Metrics)-1]
			v.Outcome, last.Outcome, v.Reasons = verdict.Fail, verdict.Fail, about(last.Case, "is worse")
			text := verdicts.Of(gate.TwoArms{Verdict: v}).Text(false)
			wantScreen(t, verdicts.Of(gate.TwoArms{Verdict: v}))
			if failed := strings.Index(text, "  FAIL\n"); failed < 0 || len(resultsIn(text[:failed])) > 0 {
				t.Errorf("the failed row is not the first in:\n%s", text)
			}
		})
	}
}

// judgedSession returns the real session with a planted regression that dir holds, and its result.
func judgedSession(t *testing.T, dir string) (*store.Session, gate.Result) {
	t.Helper()
	s, err := store.ReadSession(dir)
	if err != nil {
		t.Fatal(err)
	}
	x, err := gate.ReadExperiment(s.Dir)
	if err != nil {
		t.Fatal(err)
	}
	records, err := gate.ReadRecords(s, t.Logf)
	if err != nil {
		t.Fatal(err)
	}
	return s, gate.Judge(x, x.Spec, records)
}

// A rate was "218 % worse" in the verdict and "68.6 % lower" in the explanation below it.
func TestOneFigureForOneEffect(t *testing.T) {
	s, result := judgedSession(t, "../../judge/gate/testdata/nats-loop-flood")
	explanation, err := gate.Explain(s, "base", "head", t.Logf)
	if err != nil {
		t.Fatal(err)
	}
	var why strings.Builder
	if err := explained.Of(explanation).WriteText(&why); err != nil {
		t.Fatal(err)
	}
	wantFit(t, verdicts.Of(result).Text(true)+why.String())
	for _, text := range []string{verdicts.Of(result).Text(false), verdicts.Of(result).Text(true), why.String(), verdicts.Of(result).Markdown()} {
		if !strings.Contains(text, " is 68.6 % lower") || regexp.MustCompile(`218(\.\d)? %|% worse`).MatchString(text) {
			t.Errorf("want the rate as 68.6 %% lower, and in no other way:\n%s", text)
		}
	}
}

// Three pairs have a range, but no interval.
func TestScreenHasNoIntervalOfTooFewPairs(t *testing.T) {
	v := new(verdict.Gate(verdict.Spec{}, pairtest.Shifted(3, 0, pairtest.LatencyCase).Cases))
	if text := verdicts.Of(gate.TwoArms{Verdict: v}).Text(true); strings.Contains(text, "  [") || !strings.Contains(text, "too few pairs") {
		t.Errorf("the verdict:\n%s", text)
	}
}

// tableRow matches a change with its interval.
var tableRow = regexp.MustCompile(` % +\[`)

func TestRowsPrintTheBoundThatDecided(t *testing.T) {
	noisyLongSlices := pairtest.Shifted(6, 0, pairtest.ThroughputCase).Each(func(i int, p *pairing.Pair) {
		p.Base.Slices = &runrecord.Slices{LongRateShare: 1, LongBusyShare: 1}
		p.Head.Slices = &runrecord.Slices{LongRateShare: []float64{0.7, 1.1, 1, 1.05, 0.95, 1}[i%6], LongBusyShare: 1}
	})
	for _, tt := range []struct {
		g                    *pairtest.Simulated
		metric, side, result string
		from, to             float64 // the margin and the true change, in per cent
	}{
		{noisyLongSlices, "sustained", "above", "(pass|within)", -16.7, 0},
		{pairtest.Shifted(6, 0, pairtest.LatencyCase), "p50", "below", "within", 0, 10},
		{pairtest.Shifted(5, math.Ln2, pairtest.LatencyCase), "p50", "above", "FAIL", 5, 100},
		{pairtest.Shifted(5, math.Ln2, pairtest.ThroughputCase), "delivered", "below", "FAIL", -50, -4.8},
		{pairtest.Shifted(6, -math.Ln2, pairtest.LatencyCase), "p50", "below", "better", -50, -4.8},
	} {
		v := verdict.Gate(verdict.Spec{}, tt.g.Cases)
		text := verdicts.Of(gate.TwoArms{Verdict: &v}).Text(true)
		interval := map[string]string{"above": `\[(\S+), \S+\]`, "below": `\[\S+, (\S+)\]`}[tt.side]
		row := regexp.MustCompile(tt.metric + ` .* ` + interval + ` +\d+ +` + tt.result).FindStringSubmatch(text)
		if row == nil {
			t.Errorf("no row has %s, %s and %s:\n%s", tt.metric, tt.side, tt.result, text)
		} else if bound, err := strconv.ParseFloat(row[1], 64); err != nil || bound < tt.from || bound > tt.to {
			t.Errorf("%q: want a bound from %v to %v", row[0], tt.from, tt.to)
		}
	}
}

// When another metric failed, the rate of a user's workload, which was the question, was left to -v.
func TestSingleCaseShowsItsMainFigure(t *testing.T) {
	x := &gate.Experiment{Kind: gate.KindAB, Arms: []gate.Arm{{Name: pairing.Base}, {Name: pairing.Head}}}
	records := pairtest.Session(12, x.ArmNames(), pairtest.ThroughputCase)
	for _, r := range records {
		if *r.Arm == pairing.Head {
			pairtest.Set(r, 0, 0.5)
		}
	}
	report := verdicts.Of(gate.Judge(x, x.Spec, records))
	if diff := cmp.Diff([]string{"FAIL", "better"}, resultsIn(report.Text(false))); diff != "" {
		t.Errorf("rows (-want +got):\n%s", diff)
	}
	if !strings.Contains(verdicts.Comment(report).Markdown(), "delivered") {
		t.Errorf("the comment lacks the rate:\n%s", verdicts.Comment(report).Markdown())
	}
}
