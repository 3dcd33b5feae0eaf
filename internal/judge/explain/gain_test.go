package explain_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/explain"
	"felix/internal/judge/verdict"
	"felix/internal/machine/cputime"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained"
)

// explainClients explains a median latency that the gate has shown to fall from 200 us to 160. Base's client takes 40 us more,
// of which its profile has these parts.
func explainClients(t *testing.T, inBase map[cputime.Spender]float64) *explain.Explanation {
	t.Helper()
	side := func(s server, allocated int64) func() *runrecord.Record {
		return func() *runrecord.Record {
			r := s.record()
			r.BenchBuild, r.Env = nil, map[string]string{"SIDE": time.Duration(allocated).String()}
			r.Processes[0].AllocBytes, r.Processes[0].GCPauseNs = &allocated, new(int64(1000))
			return r
		}
	}
	profiles := func(spent map[cputime.Spender]float64, us float64) []explain.Profile {
		p := explain.Profile{Process: "clients", File: "clients.cpu.pprof", Work: 1000, Costs: cputime.Costs{}}
		add := func(s cputime.Spender, us float64) {
			p.Costs[s] = &cputime.Cost{Spent: cputime.Spent{Samples: int64(20 * us), CPU: time.Duration(us * 1e6)}}
		}
		add(cputime.Spender{Function: "usual"}, us)
		for s, us := range spent {
			add(s, us)
		}
		return []explain.Profile{p, p, p}
	}
	all := pairs(6, side(server{p50: 200, clientCPU: 40}, 90e6), side(server{p50: 160}, 4e6))
	all.BaseProfiles, all.HeadProfiles = profiles(inBase, 40), profiles(nil, 40)
	gain := contrast.Within(0.8, 0.7, 0.98)
	gain.Base, gain.Head, gain.Significant = 200e3, 160e3, true
	all.Judged = []verdict.MetricResult{{Metric: runrecord.P50, FailMargin: 0.05, Outcome: verdict.Pass, Cell: compare.Cell{Change: gain, Pairs: 6}}}
	return explain.Explain("base", "head", []explain.Trials{all})
}

func TestGainInTheClientGetsItsCause(t *testing.T) {
	collector := cputime.Spender{Group: cputime.Memory}
	allocating, copying := cputime.Spender{Function: "encode", Group: cputime.Memory}, cputime.Spender{Function: "encode", Group: cputime.Copies}
	for name, spent := range map[string]map[cputime.Spender]float64{
		"one kind of work":        {copying: 30},
		"two kinds, each smaller": {allocating: 8, copying: 8, collector: 24},
		"mostly the collector":    {allocating: 4, collector: 36},
	} {
		x := explainClients(t, spent)
		c := &x.Cases[0]
		said := map[string]string{}
		for _, p := range explained.Paragraphs(x) {
			said[p.Label] = strings.Join(p.Lines, " ")
		}
		type result struct{ TakesHeapProfiles, InCause, InNext, Contradicts bool }
		got := result{
			c.WorthProfiling() && len(c.MemoryEffects()) > 0, strings.Contains(said["cause"], "encode"), strings.Contains(said["next"], "encode"),
			slices.ContainsFunc([]string{"garbage", "allocations", "CPU time"}, func(topic string) bool { return strings.Contains(said["same"], topic) }),
		}
		if diff := cmp.Diff(result{true, true, true, false}, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s\n%s", name, diff, text(t, x))
		}
	}
}

func TestSearchEndsWithANextStep(t *testing.T) {
	equal := explain.Explain("base", "head", []explain.Trials{pairs(6, server{}.record, server{}.record)})
	for name, paragraphs := range map[string][]explained.Paragraph{
		"no function has changed": explained.Answer(explainClients(t, nil), false),
		"no change is clear":      explained.NoCause(equal),
		"no trials":               explained.NoCause(&explain.Explanation{}),
	} {
		if !slices.ContainsFunc(paragraphs, func(p explained.Paragraph) bool { return p.Label == "next" || p.Label == "try" }) {
			t.Errorf("%s: no next step in %q", name, paragraphs)
		}
	}
}
