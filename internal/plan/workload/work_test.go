package workload_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/plan/workload"
)

func TestCasesWithWork(t *testing.T) {
	type facts struct {
		Load         workload.Load
		Capacity     float64
		LeavesUnread bool
	}
	for _, tt := range []struct {
		why, slow string
		c         workload.Case
		want      facts
	}{
		{"no load is named", "*:5ms", workload.Case{}, facts{workload.LoadSaturate, 200, false}},
		{"requests wait for their replies", "*:5ms", workload.Case{Reply: true}, facts{workload.LoadClosed, 200, false}},
		{"just enough", "*:5ms", workload.Case{Rate: 400, Streams: 2}, facts{workload.LoadOpen, 400, false}},
		{"a stream has two of three publishers", "*:5ms", workload.Case{Rate: 330, Streams: 2, Publishers: 3}, facts{workload.LoadOpen, 400, true}},
		{"each subscriber gets all", "*:1ms,0.1:5ms", workload.Case{Rate: 300, Fanout: 2}, facts{workload.LoadOpen, 200, true}},
		{"members add up", "*:5ms,0.1:10ms", workload.Case{System: workload.SystemNATS, Rate: 300, GroupSize: 2}, facts{workload.LoadOpen, 300, false}},
		{"a member takes no time", "0.1:1s", workload.Case{System: workload.SystemNATS, Rate: 300, GroupSize: 2}, facts{workload.LoadOpen, 0, false}},
		{"a rate replaces the time", "*:5ms,*:1MB", workload.Case{Rate: 300}, facts{workload.LoadOpen, 0, true}},
	} {
		c := resolve(t, lab(t, tt.c, map[string]string{"slow": tt.slow}))
		if d := cmp.Diff(tt.want, facts{c.Load, c.WorkCapacity(), c.LeavesUnread()}, cmpopts.EquateApprox(1e-9, 0)); d != "" {
			t.Errorf("%s: %s", tt.why, d)
		}
	}
}

func TestWorkThatIsRefused(t *testing.T) {
	for _, tt := range []struct {
		slow string
		c    workload.Case
		want string
	}{
		{"*:5ms", workload.Case{Load: workload.LoadFlood}, "use --load saturate or --rate"},
		{"*:1MB", workload.Case{Reply: true}, "give the time for each request"},
		{"*:5ms", workload.Case{System: workload.SystemNATS, Reply: true, Fanout: 2, SubConns: 1}, "leave --sub-conns out"},
	} {
		if _, err := lab(t, tt.c, map[string]string{"slow": tt.slow}).Resolve(); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("--slow %s: got %v, want an error with %q", tt.slow, err, tt.want)
		}
	}
}

func TestStreamRateFollowsThePublishers(t *testing.T) {
	for publishers := 1; publishers <= 7; publishers++ {
		for streams := 1; streams <= 7; streams++ {
			c := resolve(t, workload.Case{Rate: 1000, Publishers: publishers, Streams: streams})
			got, want := make([]float64, streams), make([]float64, streams)
			for p := range publishers {
				for _, s := range c.StreamsOf(p) {
					want[s] += c.Rate / float64(publishers*len(c.StreamsOf(p)))
					got[s] = c.StreamRate(s)
				}
			}
			if d := cmp.Diff(want, got, cmpopts.EquateApprox(1e-9, 0)); d != "" {
				t.Errorf("%d publishers, %d streams: %s", publishers, streams, d)
			}
		}
	}
}
