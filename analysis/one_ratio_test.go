package main

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"html"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/contrast"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
	"felix/internal/testkit/racetest"
)

// exportedRatio is a row or a pool in the JSON of a comparison.
type exportedRatio struct {
	Key      string
	Metric   runrecord.Metric
	Finding  contrast.Finding
	Ratio    float64
	Low      float64 `json:"ratio_low"`
	High     float64 `json:"ratio_high"`
	Coverage float64
	P        float64 `json:"p_two_sided"`
}

// word is the finding for a reader, given what the output calls a rise and a fall of the latency.
func (r exportedRatio) word(rise, fall string) string {
	switch reach := max(r.High, 1/r.Low); {
	case r.Low > 1:
		return rise
	case r.High < 1:
		return fall
	case reach < 4.0/3:
		return fmt.Sprintf("within %.0f %%", math.Ceil(100*(reach-1)))
	}
	return "unclear"
}

func (r exportedRatio) asEffect() string {
	number := phrase.UnitOf("", r.Ratio).Number
	return fmt.Sprintf("x%s [%s, %s]", number(r.Ratio), number(r.Low), number(r.High))
}

func (r exportedRatio) asChange() contrast.Change { return contrast.Within(r.Ratio, r.Low, r.High) }

func (r exportedRatio) asChartLabel() string {
	return fmt.Sprintf("%s [%s, %s]", phrase.Ratio(r.Ratio), phrase.Ratio(r.Low), phrase.Ratio(r.High))
}

func wantInFlat(t *testing.T, where, text string, wants ...string) {
	t.Helper()
	text = strings.Join(strings.Fields(strings.NewReplacer("|", " ", `\`, "").Replace(text)), " ")
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("%s lacks %q:\n%s", where, want, text)
		}
	}
}

// agreedP50 returns the rows and the pools of p50 in a comparison, after checking that all its formats agree on them.
func agreedP50(t *testing.T, n string, args ...string) (rows, pools []exportedRatio) {
	t.Helper()
	in := func(flags ...string) []string { return slices.Concat([]string{"compare"}, args, flags) }
	var doc struct {
		Comparisons []struct {
			Rows   []exportedRatio
			Pooled []struct {
				exportedRatio
				Ratio float64 `json:"judged_ratio"`
				Low   float64 `json:"judged_low"`
				High  float64 `json:"judged_high"`
			}
		}
	}
	if err := json.Unmarshal([]byte(flatOutput(t, in("--format", "json")...)), &doc); err != nil {
		t.Fatal(err)
	}
	isOther := func(r exportedRatio) bool { return r.Metric != runrecord.P50 }
	for _, p := range doc.Comparisons[0].Pooled {
		pools = append(pools, exportedRatio{Metric: p.Metric, Finding: p.Finding, Ratio: p.Ratio, Low: p.Low, High: p.High})
	}
	rows, pools = slices.DeleteFunc(doc.Comparisons[0].Rows, isOther), slices.DeleteFunc(pools, isOther)

	out := t.TempDir()
	table, pictures := drawn(t, out, in("--format", "csv", "--charts", out)...)
	lines, err := csv.NewReader(strings.NewReader(table)).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	var ofCSV []exportedRatio
	for _, line := range lines[1:] {
		field := func(name string) string { return line[slices.Index(lines[0], name)] }
		number := func(name string) float64 {
			v, _ := strconv.ParseFloat(field(name), 64) // 0 differs from every figure
			return v
		}
		ofCSV = append(ofCSV, exportedRatio{
			field("key"), runrecord.Metric(field("metric")), contrast.Finding(field("finding")),
			number("ratio"), number("ratio_low"), number("ratio_high"), number("coverage"), number("p_two_sided"),
		})
	}
	if diff := cmp.Diff(rows, slices.DeleteFunc(ofCSV, isOther)); diff != "" {
		t.Errorf("JSON and CSV differ: %s", diff)
	}
	var charts string
	for _, picture := range pictures {
		charts += textOf(picture) + "\n"
	}
	text, markdown := flatOutput(t, in("-v")...), flatOutput(t, in("--format", "md")...)
	for _, r := range rows {
		want := []bool{r.Low > 1, r.High < 1, r.Low > 1 || r.High < 1}
		if diff := cmp.Diff(want, []bool{r.Finding == contrast.Worse, r.Finding == contrast.Better, r.P < 1-r.Coverage}); diff != "" {
			t.Errorf("the interval, the finding and the p-value of %+v disagree: %s", r, diff)
		}
		line := strings.Join([]string{r.asChange().Percent(), r.asChange().Interval(), n, r.word("worse", "better")}, " ")
		wantInFlat(t, "the text", text, line)
		wantInFlat(t, "the Markdown", markdown, line)
		wantInFlat(t, "the chart", charts, r.asChartLabel())
	}
	return rows, pools
}

// drawnGrid writes a session of two payloads for each fanout, which asks what the payload does with the first fanout.
func drawnGrid(t *testing.T, rng *rand.Rand, day, trials int, fanouts []int) (dir string) {
	t.Helper()
	s := comparedSession{day: day, trials: trials, build: buildOf("a", false)}
	for _, fanout := range fanouts {
		for _, payload := range []int{256, 4096} {
			s.cases = append(s.cases, workload.Case{Payload: payload, Fanout: fanout})
			s.names = append(s.names, fmt.Sprintf("payload=%d fanout=%d", payload, fanout))
		}
	}
	// The sizes lie around the least that can be shown, where two methods would disagree.
	scatter := 0.02 + 0.06*rng.Float64()
	ofPayload, ofSession := 2.5*scatter*rng.NormFloat64(), 2.5*scatter*rng.NormFloat64()
	s.speed = usual
	s.edit = func(r *runrecord.Record, cell, _ int) {
		r.Latency.EndToEnd.P50Ns = ptr(int64(100e3 * math.Exp(ofSession+float64(cell%2)*ofPayload+scatter*rng.NormFloat64())))
	}
	dir = s.write(t, t.TempDir())
	q := grid.Question{Text: "Does it?", Factor: "payload", Levels: []string{"256", "4096"}, Keys: []string{s.cases[0].Key(), s.cases[1].Key()}}
	text, err := json.Marshal(grid.Grid{Questions: []grid.Question{q}})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, store.GridFile), text, 0o644); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestOneRatioHasOneVerdict(t *testing.T) {
	racetest.Heavy(t)
	const draws = 16
	rng, seen := rand.New(rand.NewPCG(1, 2)), map[contrast.Finding]bool{}
	for range draws {
		trials, fanouts := 5+rng.IntN(4), []int{1, 2, 4}[:1+rng.IntN(3)]
		base, head := drawnGrid(t, rng, 1, trials, fanouts), drawnGrid(t, rng, 2, trials, fanouts)
		seen[checkRounds(t, base, trials)] = true
		seen[checkSessions(t, base, head, trials)] = true
	}
	if diff := cmp.Diff(map[contrast.Finding]bool{contrast.Worse: true, contrast.Better: true, contrast.Same: true, contrast.Unclear: true}, seen); diff != "" {
		t.Errorf("the draws lack a finding: %s", diff)
	}
}

// checkRounds holds the table, the page and the answer of a session against its comparison of the payloads.
func checkRounds(t *testing.T, dir string, trials int) contrast.Finding {
	t.Helper()
	rows, pools := agreedP50(t, strconv.Itoa(trials), dir, "--by", "payload")
	whole := slices.Concat(pools, rows)[0]
	line := fmt.Sprintf("payload 256 -> 4096 %s %d %d %s", whole.asEffect(), len(rows), len(rows)*trials, whole.word("higher", "lower"))
	wantInFlat(t, "the table", flatOutput(t, "table", dir), line)
	wantInFlat(t, "the table in Markdown", strings.ReplaceAll(flatOutput(t, "table", dir, "--format", "md"), "&gt;", ">"), line)
	_, page := reportOn(t, dir)
	wantInFlat(t, "the page", html.UnescapeString(page), whole.asEffect(), ">"+whole.word("higher", "lower"))

	asked := rows[slices.IndexFunc(rows, func(r exportedRatio) bool { return strings.Contains(r.Key, "fanout=1") })]
	by := fmt.Sprintf(" by %.0f %%", 100*math.Abs(asked.Ratio-1))
	answer := flatOutput(t, "explain", dir)
	switch {
	case strings.Contains(answer, "stays"): // which a small change may do, whether it is significant or not
		wantInFlat(t, "the answer", answer, fmt.Sprintf("stays within %.0f %%", math.Ceil(100*(max(asked.High, 1/asked.Low)-1))))
	case !asked.Finding.Differs():
		wantInFlat(t, "the answer", answer, "shows no significant change")
	default:
		wantInFlat(t, "the answer", answer, asked.word("rises"+by, "falls"+by))
	}
	return whole.Finding
}

// checkSessions holds the explanation and the page of two sessions against their comparison.
func checkSessions(t *testing.T, base, head string, trials int) contrast.Finding {
	t.Helper()
	rows, _ := agreedP50(t, fmt.Sprintf("%d/%d", trials, trials), base, head)
	var explained struct {
		Cells []struct {
			Effects []struct {
				Metric  runrecord.Metric
				Finding string
				Ratio   float64
				Low     float64
				High    float64
			}
		}
	}
	if err := json.Unmarshal([]byte(flatOutput(t, "explain", base, head, "--format", "json")), &explained); err != nil {
		t.Fatal(err)
	}
	var want, got []string
	_, page := reportOn(t, base, head)
	for _, r := range rows {
		want = append(want, fmt.Sprint(r.asChartLabel(), r.Finding.Differs()))
		wantInFlat(t, "the page", html.UnescapeString(page), r.asChartLabel())
	}
	for _, c := range explained.Cells {
		for _, e := range c.Effects {
			if e.Metric == runrecord.P50 {
				got = append(got, fmt.Sprint(exportedRatio{Ratio: e.Ratio, Low: e.Low, High: e.High}.asChartLabel(), contrast.Finding(e.Finding).Differs()))
			}
		}
	}
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))); diff != "" {
		t.Errorf("the comparison and the explanation differ: %s", diff)
	}
	return rows[0].Finding
}
