package trial_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/trialtest"
)

// The subscriber reads 50 MB/s, and the publishers are far faster. Each run that is given a duration lasts long enough and goes past
// the default send window, so only its backlog can show that it has filled buffers.
func TestFloodThatOnlyFillsBuffersIsInvalid(t *testing.T) {
	racetest.Heavy(t)
	const rate = 50e6
	roundRobin := workload.Case{Publishers: 8, PubConns: 4, PubStreamsPerConn: 2, Sharding: workload.ShardingRR}
	for name, tt := range map[string]struct {
		c        workload.Case
		duration time.Duration
		want     runsize.Grade
	}{
		"a slow subscriber": {workload.Case{}, 1500 * time.Millisecond, runsize.GradeUndersized},
		"round robin":       {roundRobin, 2 * time.Second, runsize.GradeUndersized},
		"large windows": {
			workload.Case{TransportSet: map[string]string{"conn_recv_window": "128MiB", "stream_recv_window": "128MiB"}},
			2 * time.Second, runsize.GradeUndersized,
		},
		"large queues": {
			workload.Case{BrokerSet: map[string]string{"subscriber_queue_max_bytes": "192MiB", "subscriber_queue_capacity": "4096"}},
			2 * time.Second, runsize.GradeBufferAbsorbed,
		},
		"a slow subscriber, until it is valid": {workload.Case{}, 0, runsize.GradeSized},
		"round robin, until it is valid":       {roundRobin, 0, runsize.GradeSized},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				tt.c.Payload, tt.c.Batch = 4096, 16
				s := lasting(tt.duration, labCase(t, tt.c, map[string]string{"slow": "*:50MB"}))
				s.Sizes.AllowUndersized = false
				r := run(t, t.Context(), m.Host(s))
				sized := tt.want == runsize.GradeSized
				if diff := cmp.Diff([]any{tt.want, sized}, []any{runsize.Grade(r.SizeGrade), r.Valid}); diff != "" {
					t.Errorf("grade and validity, with reasons %q (-want +got):\n%s", r.Reasons, diff)
				}
				if got := *r.Rates.DeliveredBytesPerSec; sized && !within(0.03, got, rate) {
					t.Errorf("delivered %.0f B/s, want %.0f", got, rate)
				}
			})
		})
	}
}

// A fast loop has its messages before the kernel's ticks can tell the noise.
func TestLatencyRunLastsUntilTheNoiseIsKnown(t *testing.T) {
	racetest.Heavy(t)
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		r := run(t, t.Context(), m.Host(lasting(0, workload.Case{Publishers: 8})))
		mustBeFlawless(t, r)
		wantTime(t, "the measurement", &r.Rates.WindowNs, runsize.MinLatencyTime)
	})
}
