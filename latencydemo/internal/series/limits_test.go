package series

import (
	"strings"
	"testing"
	"time"

	"felix/internal/runrecord"
	"felix/internal/verdict"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/trial/plan"
)

func TestLimitMustBeEarned(t *testing.T) {
	trial := func(p99 time.Duration, lost int64) *runrecord.Record {
		r := &runrecord.Record{Valid: true}
		r.Counts.Lost, r.Rates.DeliveredMsgsPerSec = lost, new(1000.0)
		if p99 > 0 {
			r.Latency.EndToEnd = &runrecord.Distribution{P99Ns: new(int64(p99))}
		}
		return r
	}
	fast, slow := trial(time.Millisecond, 0), trial(9*time.Millisecond, 0)
	for _, tt := range []struct {
		limits       string
		trials       []*runrecord.Record
		before, want int
		says         string
	}{
		{"p99 < 5ms", []*runrecord.Record{fast, slow, fast}, exit.Valid, exit.Valid, "holds: median"},
		{"p99 < 5ms", []*runrecord.Record{slow, fast, slow}, exit.Valid, exit.BeyondLimit, "is broken"},
		{"p99 < 5ms", []*runrecord.Record{fast, trial(time.Millisecond, 7)}, exit.Valid, exit.BeyondLimit, "7 deliveries were lost"},
		{"p99 < 5ms", []*runrecord.Record{fast, fast, trial(0, 0)}, exit.Valid, exit.Invalid, "not judged"},
		{"p99 < 5ms", []*runrecord.Record{slow}, exit.Invalid, exit.Invalid, "not judged"},
		{"p99 < 5ms", nil, exit.Invalid, exit.Invalid, "not judged"},
		{"delivered > 900/s", []*runrecord.Record{fast}, exit.Valid, exit.Valid, "holds"},
		{"delivered > 2k/s;p99 < 5ms", []*runrecord.Record{fast}, exit.Valid, exit.BeyondLimit, "p99 < 5ms holds"},
	} {
		var limits []verdict.Limit
		for text := range strings.SplitSeq(tt.limits, ";") {
			l, err := verdict.ParseLimit(text)
			if err != nil {
				t.Fatal(err)
			}
			limits = append(limits, l)
		}
		var out strings.Builder
		if got := judgeLimits(&out, limits, tt.trials, tt.before); got != tt.want || !strings.Contains(out.String(), tt.says) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", tt.limits, got, tt.want, tt.says, &out)
		}
	}
}

func TestProgressShowsLatencyAndLosses(t *testing.T) {
	p := plan.Progress{Phase: plan.PhaseMeasure, Share: 0.5, Measured: 10 * time.Second, Delivered: 50_000, Missing: 12, MeanLatency: 246_000}
	if text := progressText(p, true); !strings.HasSuffix(text, "msg/s  12 missing  mean latency 246 us") || len([]rune(text)) >= 80 {
		t.Error(text)
	}
	if text := progressText(p, false); strings.Contains(text, "latency") {
		t.Errorf("queueing delay is no latency: %s", text)
	}
}
