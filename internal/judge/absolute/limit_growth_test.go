package absolute_test

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/absolute"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

func TestSpellingsOfALimitOnGrowth(t *testing.T) {
	const rss, p50 = runrecord.RSSGrowth, runrecord.P50Growth
	for _, tt := range []struct {
		text      string
		metric    runrecord.Metric
		perMinute float64
		refusal   string
	}{
		{text: "rss-growth < 1MB/min", metric: rss, perMinute: 1e6},
		{text: "RSS_growth<=60 MB / h", metric: rss, perMinute: 1e6},
		{text: "memory growth < 1.5MB per minute at fanout=10", metric: rss, perMinute: 1.5e6},
		{text: "rss-growth < 6MiB an hour", metric: rss, perMinute: 0.1 * (1 << 20)},
		{text: "rss-growth < 144MB/day", metric: rss, perMinute: 1e5},
		{text: "rss-growth < 5MB/10m", metric: rss, perMinute: 5e5},
		{text: "rss-growth < 1kB/s", metric: rss, perMinute: 6e4},
		{text: "p50-growth < 10us/min", metric: p50, perMinute: 1e4},
		{text: "latency-growth < +0.6ms/hr", metric: p50, perMinute: 1e4},
		{text: "p50-growth=10µs/m", metric: p50, perMinute: 1e4},
		{text: "rss-growth < 1MB", refusal: "as 1MB/min"},
		{text: "rss-growth < 1/min", refusal: "as 1MB/min"},
		{text: "rss-growth < 1MB/week", refusal: "as 1MB/min"},
		{text: "rss-growth < 0MB/min", refusal: "above 0"},
		{text: "rss-growth > 1MB/min", refusal: "turn the > round"},
		{text: "p50-growth < 5%/h", refusal: "as 10us/min"},
		{text: "p50-growth < 1MB/min", refusal: "want a duration"},
		{text: "p99-growth < 1ms/h", refusal: "p50-growth"},
	} {
		l, err := absolute.ParseLimit(tt.text)
		if tt.refusal != "" && (err == nil || !strings.Contains(err.Error(), tt.refusal)) {
			t.Errorf("%s: got %v, want a refusal with %q", tt.text, err, tt.refusal)
		}
		if tt.refusal == "" && (err != nil || l.Metric != tt.metric || math.Abs(l.Bound-tt.perMinute) > 1e-6) {
			t.Errorf("%s: got %+v, %v; want %s < %g", tt.text, l, err, tt.metric, tt.perMinute)
		}
	}
}

func TestAnyTextAsALimitOnGrowth(t *testing.T) {
	words := []string{"0", "1", "1.5", "-", "+", "/", " ", "MB", "us", "µ", "min", "h", "d", " per ", " a ", "e99"}
	rng := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		text := []string{"rss-growth<", "p50-growth<"}[rng.IntN(2)]
		for range 1 + rng.IntN(6) {
			text += words[rng.IntN(len(words))]
		}
		if l, err := absolute.ParseLimit(text); err == nil && !(l.Bound > 0 && l.Bound < math.Inf(1)) {
			t.Errorf("%q gives the bound %g", text, l.Bound)
		}
	}
}

func TestExitCodeOfALimitOnGrowth(t *testing.T) {
	long := pairtest.Resolved(workload.Case{Payload: 256, Rate: 500})
	var limits absolute.Limits
	if err := limits.Set("rss-growth < 1MB/min"); err != nil {
		t.Fatal(err)
	}
	if err := limits.Check(long); err == nil {
		t.Error("a case of the default length takes the limit")
	}
	long.DurationNs = new(int64(5 * time.Minute))
	trend := func(doubt runrecord.Doubt, least, likely, most float64) *runrecord.Growth {
		return &runrecord.Growth{Memory: runrecord.Trend{Doubt: doubt, Ns: 1, Slope: &runrecord.Slope{Least: least, PerMinute: likely, Most: most}}}
	}
	for _, tt := range []struct {
		growth *runrecord.Growth
		want   int
		says   string
	}{
		{trend("", 0, 0, 1e5), 0, "0 MB/min"},
		{trend("", -3e6, -2e6, -1e6), 0, "-2.00 MB/min"},
		{trend("", 2e6, 3e6, 4e6), 3, "between 2.00 and 4.00"},
		{trend("", 0.9e6, 1.1e6, 1.3e6), 1, "a longer run"},
		{trend(runrecord.DoubtHeap, 0, 3e6, 4e6), 1, "heap that fills"},
		{&runrecord.Growth{}, 1, "cannot see the server's memory"},
		{nil, 1, "at least 25s"},
	} {
		trial := edited(long, func(r *runrecord.Record) { r.Growth = tt.growth })
		v := absolute.Run{Trials: []*runrecord.Record{trial}, Limits: limits}.Judge()
		if v.ExitCode() != tt.want || !strings.Contains(v.Limits[0].Shown, tt.says) {
			t.Errorf("got %d and %q, want %d and %q", v.ExitCode(), v.Limits[0].Shown, tt.want, tt.says)
		}
	}
}
