package gate_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/judge/absolute"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

func specOf(keys string) (verdict.Spec, error) {
	g, err := gate.ParseFile("g.yml", []byte("grids: [fast]\n"+keys), now)
	if err != nil {
		return verdict.Spec{}, err
	}
	return g.Spec, nil
}

func TestMarginsAndLimits(t *testing.T) {
	got, err := specOf(`
metrics: [p99, CPU]
margins:
  p99: {fail: 20%, pass: 0.3, floor: 5 ms}
  RSS: 25 %
  p50_ns: {fail: 15%}
  cpu: {pass: 4%}
limits:
  - p99 < 5ms
  - p99.9<=1.5 ms at fanout=10 payload=4KiB
  - rss < 64 MiB
  - delivered > 100MB/s
  - delivered >= 20k msg/s
  - cpu < 2.5 s/GB
`)
	want := verdict.Spec{
		Now: now, Metrics: []runrecord.Metric{runrecord.P99, runrecord.CPUSecondsPerGB},
		FailMargin: verdict.DefaultFailMargin, PassMargin: verdict.DefaultPassMargin,
		Margins: verdict.Margins{
			runrecord.P99: {Fail: 0.2, Pass: 0.3, Floor: 5e6}, runrecord.PeakRSSBytes: {Fail: 0.25, Pass: 0.25},
			runrecord.P50: {Fail: 0.15, Pass: 0.15}, runrecord.CPUSecondsPerGB: {Fail: 0.04, Pass: 0.04},
		},
		Retire: true, WithoutFiles: true,
		Limits: []absolute.Limit{
			{Metric: runrecord.P99, Bound: 5e6},
			{Metric: runrecord.P999, Bound: 1.5e6, Where: []string{"fanout=10", "payload=4KiB"}},
			{Metric: runrecord.PeakRSSBytes, Bound: 64 << 20},
			{Metric: runrecord.DeliveredBytesPerSec, Bound: 100e6},
			{Metric: runrecord.DeliveredMsgsPerSec, Bound: 20e3},
			{Metric: runrecord.CPUSecondsPerGB, Bound: 2.5},
		},
	}
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty(), cmpopts.IgnoreFields(absolute.Limit{}, "Text")); err != nil || diff != "" {
		t.Errorf("error %v, spec (-want +got):\n%s", err, diff)
	}
}

func TestBadMarginsAndLimits(t *testing.T) {
	for keys, want := range map[string]string{
		"margins: 30%":                           "want lines such as",
		"margins: {p98: 30%}":                    `unknown metric "p98"`,
		"margins: {max: 30%}":                    "only shown",
		"margins: {p99: 30}":                     "<= 1000 %",
		"margins: {p99: 0}":                      "want 0 < fail",
		"margins: {p99: }":                       "want a share",
		"margins: {p99: {fial: 3%}}":             "nearest: fail",
		"margins: {p99: {fail: 30%, pass: 20%}}": "fail <= pass",
		"margins: {p99: 20%, p99_ns: 30%}":       "twice",
		"margins: {p99: {floor: 5}}":             `floor "5"`,
		"margins: {p99: {floor: 5MB}}":           `floor "5MB"`,
		"margins: {p99: {floor: 0s}}":            "more than 0",
		"margins: {delivered: {floor: 5MB/s}}":   "one unit",
		"limits: [p99 5ms]":                      "as in p99 < 5ms",
		"limits: [p99 < 5]":                      `limit "p99 < 5"`,
		"limits: [p99 < 0]":                      "above 0",
		"limits: [p99 > 5ms]":                    "lower is better",
		"limits: [delivered < 5MB/s]":            "higher is better",
		"limits: [latency < 5ms]":                "unknown metric",
		"limits: p99 < 5ms":                      "want a list",
		"limits: [{p99: 5ms}]":                   "want a list",
	} {
		if _, err := specOf(keys); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: error %v, want one line with %q", keys, err, want)
		}
	}
}

// Blanks and letter case do not change a limit, and no part of one makes the parser panic.
func TestLimitSpellings(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	pick := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	for range 200 {
		us := 1 + rng.IntN(1e6)
		text := pick("p99", "P99", "p99_ns") + pick("", " ", "  ") + pick("<", "<=") + pick("", " ") + fmt.Sprint(us) + pick("us", " µs")
		s, err := specOf(fmt.Sprintf("limits: [%q]", text))
		if err != nil || s.Limits[0].Metric != runrecord.P99 || s.Limits[0].Bound != float64(us)*1e3 {
			t.Fatalf("%q: %+v, %v", text, s.Limits, err)
		}
		_, _ = specOf(fmt.Sprintf("limits: [%q]", text[:rng.IntN(len(text))]))
	}
}
