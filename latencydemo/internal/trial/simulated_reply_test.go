package trial_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/measure/stamped"
)

// A closed loop waited for a lost reply until the idle timeout ended the run. With several requests in flight, each loss took
// away one of their places.
func TestLostReplyDoesNotEndTheRun(t *testing.T) {
	const total = 200
	type outcome struct {
		Published, Lost int64
		Stalled         bool
	}
	for name, tt := range map[string]struct {
		c        workload.Case
		replies  bool   // are lost, and not requests
		from, to uint64 // the sequence numbers that are lost
		want     outcome
	}{
		"a reply":               {workload.Case{}, true, 20, 20, outcome{total, 1, false}},
		"a request":             {workload.Case{}, false, 20, 20, outcome{total, 1, false}},
		"of two responders":     {workload.Case{Fanout: 2}, true, 20, 20, outcome{total, 2, false}},
		"the probes too":        {workload.Case{}, true, 20, 23, outcome{total, 4, false}},
		"one of several":        {workload.Case{Inflight: 4}, true, 20, 20, outcome{total, 1, false}},
		"all in flight":         {workload.Case{Inflight: 32}, true, 20, 51, outcome{total, 32, false}},
		"the last ones":         {workload.Case{Inflight: 32}, true, total - 30, total, outcome{total, 30, false}},
		"all from some time on": {workload.Case{}, true, 20, total, outcome{29, 9, true}}, // 7 probes, and one at the end
	} {
		onLogServer(t, name, func(t *testing.T) {
			server := logServer{loses: func(stream string, s stamped.Stamp) bool {
				return strings.Contains(stream, "reply") == tt.replies && s.Phase == stamped.PhaseMeasure && tt.from <= s.Seq && s.Seq <= tt.to
			}}
			tt.c.Reply = true
			spec := server.host(t, small(tt.c))
			spec.Sizes.Total = total
			r := run(t, t.Context(), spec)
			if diff := cmp.Diff(tt.want, outcome{r.Counts.Published, r.Counts.Lost, r.Has(finding.CodeStalled)}); diff != "" || r.Valid {
				t.Errorf("reasons %q (-want +got):\n%s", r.Reasons, diff)
			}
		})
	}
}

func TestSlowRepliesStayOneAtATime(t *testing.T) {
	for _, oneWay := range []time.Duration{150 * time.Millisecond, 1500 * time.Millisecond} {
		onLogServer(t, oneWay.String(), func(t *testing.T) {
			server := logServer{delay: func(time.Duration) time.Duration { return oneWay }}
			spec := server.host(t, small(workload.Case{Reply: true}))
			spec.Sizes.Warmup, spec.Sizes.Total = 3, 20
			r := run(t, t.Context(), spec)
			mustBeFlawless(t, r)
			if got, least := time.Duration(r.Rates.WindowNs), 20*2*oneWay; got < least {
				t.Errorf("20 round trips took %v, want at least %v", got, least)
			}
		})
	}
}
