package verdict_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

func TestGatedMemory(t *testing.T) {
	rss, alloc := runrecord.PeakRSSBytes, runrecord.AllocBytesPerDelivery
	for _, tt := range []struct {
		name string
		c    workload.Case
		want []runrecord.Metric
	}{
		{"single messages", workload.Case{Payload: 256, Batch: 1}, []runrecord.Metric{rss, alloc}},
		{"saturated", workload.Case{Payload: 256, Batch: 16, Load: workload.LoadSaturate}, []runrecord.Metric{rss, alloc}},
		{"flooded", workload.Case{Payload: 256, Batch: 64}, nil},
		{"no process of its own", workload.Case{Payload: 256, Batch: 1, Topology: workload.TopologyInprocess}, nil},
	} {
		c := pairtest.Resolved(tt.c)
		without, with := (&verdict.Spec{}).Gated(&c), (&verdict.Spec{Memory: true}).Gated(&c)
		if len(without) != 2 || !slices.Equal(with[2:], tt.want) {
			t.Errorf("%s: %v, and with memory %v; want %v more", tt.name, without, with, tt.want)
		}
	}
}

// Head has twice the RSS of base in the first case.
func TestMemoryOfServers(t *testing.T) {
	running := func(r *runrecord.Record, pid int) { r.Nodes, r.Processes[0].Pid = &runrecord.Nodes{}, &pid }
	publish := func(base, head int64) func(pairing.Pair) {
		return func(p pairing.Pair) { p.Base.Rates.RunBytes, p.Head.Rates.RunBytes = base, head }
	}
	for _, tt := range []struct {
		name   string
		change func(p pairing.Pair)
		want   verdict.Outcome
		says   string
	}{
		{"a fresh one for each trial", func(pairing.Pair) {}, verdict.Fail, "more memory"},
		{"head has published three times as much", publish(1e7, 3e7), verdict.Pass, "has published more"},
		{"head has published half as much again", publish(1e7, 1.5e7), verdict.Fail, "more memory"},
		{"base has published three times as much", publish(3e7, 1e7), verdict.Fail, "more memory"},
		{"base records none", func(p pairing.Pair) { p.Base.Processes[0].MaxRSSBytes = nil }, verdict.Pass, "memory is unknown"},
		{"one running for both", func(p pairing.Pair) { running(p.Base, 7); running(p.Head, 7) }, verdict.Pass, "share one running"},
		{"running, with an old peak", func(p pairing.Pair) {
			running(p.Base, 7)
			running(p.Head, 8)
			setMemory(p.Head, 1, 0)
		}, verdict.Pass, "before these pairs"},
		{"running, with the peak of each trial", func(p pairing.Pair) {
			running(p.Base, 7)
			running(p.Head, 8)
			setMemory(p.Head, 1, 0)
			p.Base.Processes[0].PeakOfTrial, p.Head.Processes[0].PeakOfTrial = true, true
		}, verdict.Fail, "more memory"},
		{"running and leaking", func(p pairing.Pair) {
			running(p.Base, 7)
			running(p.Head, 8)
			setMemory(p.Head, 0.5+0.02*float64(p.Index), 0)
		}, verdict.Fail, "more memory"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := quiet(ratios{{2: 2}})
			for _, p := range g.Cases[0].Pairs {
				tt.change(p)
			}
			v := verdict.Gate(builtInSpec(t), g.Cases)
			outcome(t, v, tt.want)
			mentions(t, append(v.Reasons, v.Notes...), tt.says)
		})
	}
	v := verdict.Gate(verdict.Spec{}, quiet(ratios{{2: 2}}).Cases)
	outcome(t, v, verdict.Pass)
	if slices.ContainsFunc(append(v.Metrics, v.Shown...), func(r verdict.MetricResult) bool { return r.Unit == "B" }) {
		t.Error("a gate without the key memory has a metric of memory")
	}
}

// Redis 7.0 once failed against 6.2 for 2.6 MB, most of which is its larger program.
func TestFloorOfRSS(t *testing.T) {
	for _, tt := range []struct {
		name       string
		base, head int64
		want       verdict.Outcome
	}{
		{"a larger program", 10.2e6, 12.8e6, verdict.Pass},
		{"just below the floor", 10e6, 14.5e6, verdict.Pass},
		{"a leak in a small server", 10e6, 16e6, verdict.Fail},
		{"a large server within its margin", 100e6, 115e6, verdict.Pass},
		{"a large server beyond its margin", 100e6, 130e6, verdict.Fail},
	} {
		for _, scouted := range []bool{false, true} {
			spec := builtInSpec(t)
			cases := quiet(ratios{}).Cases
			if scouted {
				cases = append(cases, addScouts(&spec, 1).Cases...)
			}
			for _, p := range cases[len(cases)-1].Pairs {
				p.Base.Processes[0].MaxRSSBytes, p.Head.Processes[0].MaxRSSBytes = &tt.base, &tt.head
			}
			spec.Guards = nil
			v, _ := drive(t, spec, cases)
			if diff := cmp.Diff(tt.want, v.Outcome); diff != "" {
				t.Errorf("%s, scouted %t: %s%q", tt.name, scouted, diff, v.Reasons)
			}
		}
	}
}

// The pages of files depend on how a program was built or copied, and once made one of two equal builds 9 % larger.
func TestPagesOfFilesAreNotJudged(t *testing.T) {
	type memory struct{ data, files int64 }
	for _, tt := range []struct {
		name       string
		base, head memory
		want       verdict.Outcome
	}{
		{"more of the program is mapped", memory{10e6, 10e6}, memory{10e6, 18e6}, verdict.Pass},
		{"a leak of 4 MB beside a large program", memory{10e6, 32e6}, memory{14e6, 32e6}, verdict.Fail},
		{"a leak behind fewer pages of the program", memory{10e6, 16e6}, memory{16e6, 10e6}, verdict.Fail},
		{"a growth within the margin", memory{10e6, 32e6}, memory{11e6, 32e6}, verdict.Pass},
	} {
		for _, scouted := range []bool{false, true} {
			spec := builtInSpec(t)
			cases := quiet(ratios{}).Cases
			if scouted {
				cases = append(cases, addScouts(&spec, 1).Cases...)
			}
			for _, p := range cases[len(cases)-1].Pairs {
				for r, m := range map[*runrecord.Record]memory{p.Base: tt.base, p.Head: tt.head} {
					r.Processes[0].MaxRSSBytes, r.Processes[0].FileRSSBytes = new(m.data+m.files), &m.files
				}
			}
			spec.Guards = nil
			v, _ := drive(t, spec, cases)
			if diff := cmp.Diff(tt.want, v.Outcome); diff != "" {
				t.Errorf("%s, scouted %t: %s%q", tt.name, scouted, diff, v.Reasons)
			}
		}
	}
}
