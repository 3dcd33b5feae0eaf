package verdict_test

import (
	"math"
	"testing"
	"time"

	"felix/internal/judge/absolute"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

// Base and head are equal, with a p99 of 900 us and 400 MB/s.
func TestLimits(t *testing.T) {
	p99, rate := runrecord.P99, runrecord.DeliveredBytesPerSec
	for _, tt := range []struct {
		name   string
		limit  absolute.Limit
		want   verdict.Outcome
		tested int
		says   string
	}{
		{"kept", absolute.Limit{Metric: p99, Bound: 1e6}, verdict.Pass, 2, "within a limit"},
		{"broken", absolute.Limit{Metric: p99, Bound: 800e3}, verdict.Fail, 2, "beyond a limit"},
		{"too close to tell", absolute.Limit{Metric: p99, Bound: 900e3}, verdict.Inconclusive, 2, "neither"},
		{"a floor, kept", absolute.Limit{Metric: rate, Bound: 300e6}, verdict.Pass, 2, "MB/s"},
		{"a floor, broken in one case", absolute.Limit{Metric: rate, Bound: 500e6, Where: []string{"fanout=10", "payload=4KiB"}},
			verdict.Fail, 1, "fanout=10"},
		{"of a metric that is only shown", absolute.Limit{Metric: runrecord.P999, Bound: 1e6}, verdict.Fail, 2, "beyond a limit"},
		{"of no case", absolute.Limit{Metric: p99, Bound: 1e6, Where: []string{"fanout=100"}}, verdict.CannotJudge, 0, "no case"},
		{"of a value that head lacks", absolute.Limit{Metric: runrecord.P90, Bound: 1e6}, verdict.CannotJudge, 0, "lack"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec, g := builtInSpec(t), quiet(ratios{})
			for _, c := range g.Cases {
				for _, p := range c.Pairs {
					p.Head.Latency.EndToEnd.P90Ns = nil
				}
			}
			spec.Limits = []absolute.Limit{tt.limit}
			v := verdict.Gate(spec, g.Cases)
			outcome(t, v, tt.want)
			mentions(t, v.Reasons, tt.says)
			if len(v.Limits) != tt.tested || tt.tested > 0 && v.Tests != len(v.Metrics)+tt.tested {
				t.Errorf("%d limits in %d tests, want %d", len(v.Limits), v.Tests, tt.tested)
			}
			for _, r := range v.Limits {
				if typical := r.Metric.Value(g.Cases[0].Pairs[0].Base); math.Abs(float64(r.Head)/typical-1) > 0.03 {
					t.Errorf("%s, want about %v", &r, typical)
				}
			}
		})
	}
}

func TestLimitBeyondTheOfferedRate(t *testing.T) {
	var limits absolute.Limits
	if err := limits.Set("delivered > 5000 msg/s"); err != nil {
		t.Fatal(err)
	}
	paced := pairtest.Resolved(workload.Case{Payload: 256, Rate: 1000})
	saturated := pairtest.Resolved(workload.Case{Payload: 256, Load: workload.LoadSaturate})
	if err := limits.Check(paced); err == nil || limits.Check(paced, saturated) != nil {
		t.Errorf("got %v, want a refusal of the paced case only where it is alone", err)
	}
	spec := builtInSpec(t)
	spec.Limits = limits
	v := verdict.Gate(spec, pairtest.Shifted(30, 0, paced, saturated).Cases)
	mentions(t, v.Notes, "does not apply", "offers only")
	if len(v.Limits) != 1 || v.Limits[0].Outcome == verdict.Fail {
		t.Errorf("the limit is judged as %+v, want it kept in the saturated case", v.Limits)
	}
}

func TestLimitOnGrowth(t *testing.T) {
	long := pairtest.Resolved(workload.Case{Payload: 256, Rate: 1000})
	long.DurationNs = new(int64(5 * time.Minute))
	for _, tt := range []struct {
		name  string
		slope *runrecord.Slope
		want  verdict.Outcome
	}{
		{"none", &runrecord.Slope{Most: 1e5}, verdict.Pass},
		{"a fall", &runrecord.Slope{Least: -9e6, PerMinute: -8e6, Most: -7e6}, verdict.Pass},
		{"a leak", &runrecord.Slope{Least: 2e6, PerMinute: 3e6, Most: 4e6}, verdict.Fail},
		{"a rise that may end", &runrecord.Slope{PerMinute: 3e6, Most: 4e6}, verdict.Inconclusive},
		{"unseen", nil, verdict.CannotJudge},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec, g := builtInSpec(t), pairtest.Shifted(30, 0, long, pairtest.LatencyCase)
			for _, p := range g.Cases[0].Pairs {
				p.Head.Growth = &runrecord.Growth{Memory: runrecord.Trend{Slope: tt.slope}}
			}
			spec.Limits = []absolute.Limit{{Metric: runrecord.RSSGrowth, Bound: 1e6}}
			v := verdict.Gate(spec, g.Cases)
			outcome(t, v, tt.want)
			if tt.slope != nil && (len(v.Limits) != 1 || math.Abs(float64(v.Limits[0].Head)-tt.slope.PerMinute) > 1) {
				t.Errorf("got %+v, want %g in the long case alone", v.Limits, tt.slope.PerMinute)
			}
		})
	}
}

func TestLimitOnGrowthInTheLongCase(t *testing.T) {
	for _, tt := range []struct {
		name  string
		both  func(*runrecord.Record)
		want  verdict.Outcome
		pairs int
		says  string
	}{
		{"kept", life{mb: -1}.set, verdict.Pass, 1, "-1 MB/min"},
		{"broken by both sides", life{mb: 3}.set, verdict.Fail, 2, "3 MB/min"},
		{"too close", life{mb: 1, mbDoubt: 0.5}.set, verdict.CannotJudge, 3, "a longer run"},
		{"left out", pairtest.Finds(finding.CodeDrainTooSlow), verdict.CannotJudge, 1, "applies to no case"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec := thoroughSpec(t)
			spec.Limits = []absolute.Limit{{Metric: runrecord.RSSGrowth, Bound: 1e6}}
			g := addLong(&spec).Each(func(_ int, p *pairing.Pair) {
				for _, r := range []*runrecord.Record{p.Base, p.Head} {
					r.Case.DurationNs = new(int64(longTrial))
					tt.both(r)
				}
			})
			g.Cases[0].Case.DurationNs = new(int64(longTrial))
			v, pairs := drive(t, spec, append(quiet(ratios{}).Cases[:1], g.Cases...))
			outcome(t, v, tt.want)
			mentions(t, v.Reasons, tt.says)
			if pairs[1] != tt.pairs {
				t.Errorf("%d pairs, want %d", pairs[1], tt.pairs)
			}
		})
	}
}
