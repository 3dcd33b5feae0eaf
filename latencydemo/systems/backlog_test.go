package systems_test

import (
	"os/exec"
	"testing"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/trialtest"
)

// A saturating load of automatic length is valid and complete on every system, with the server's own limits.
func TestSaturatingLoadIsValid(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	for system, server := range map[workload.System]string{
		workload.SystemFelix: "", workload.SystemNATS: "nats-server", workload.SystemJetStream: "nats-server",
		workload.SystemMQTT: "mosquitto", workload.SystemRedis: "redis-server",
	} {
		t.Run(system.String(), func(t *testing.T) {
			if _, err := exec.LookPath(server); server != "" && err != nil {
				racetest.Missing(t, server)
			}
			t.Parallel()
			// In this topology a trial leaves the settings of the test's own process alone.
			c := workload.Case{
				System: system, Load: workload.LoadSaturate, Payload: 256, Batch: 64,
				Policy: workload.PolicyProduction, Topology: workload.TopologySplit,
			}
			r := trialtest.Run(t, c, func(s *runplan.Spec) { s.Sizes.Total, s.Sizes.AllowUndersized = 0, false })
			if !trialtest.Valid(r) || r.SizeGrade != string(runsize.GradeSized) || r.Counts.Lost != 0 || r.Rates.Lead == nil {
				t.Errorf("reasons %q, size %s, lost %d, lead %+v", r.Reasons, r.SizeGrade, r.Counts.Lost, r.Rates.Lead)
			}
		})
	}
}

func TestMaxBacklogIsBelowTheServersLimit(t *testing.T) {
	for _, tt := range []struct {
		system workload.System
		set    map[string]string
		limit  int64 // of the server, in bytes; 0 = none
	}{
		{workload.SystemRedis, nil, 8 << 20},
		{workload.SystemRedis, map[string]string{"output_buffer": "1mb"}, 1 << 20},
		{workload.SystemRedis, map[string]string{"output_buffer": "0"}, 0},
		{workload.SystemMQTT, nil, 1000 * 256},
		{workload.SystemMQTT, map[string]string{"max_queued_messages": "0"}, 0},
		{workload.SystemNATS, nil, 48 << 20},
		{workload.SystemNATS, map[string]string{"max_pending": "4MB"}, 3 << 20},
		{workload.SystemJetStream, nil, 0},
	} {
		c := workload.Case{System: tt.system, SystemSet: tt.set, Payload: 256, Load: workload.LoadSaturate, Policy: workload.PolicyProduction}
		p, err := target.Resolve(runplan.Spec{Case: c})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Description.MaxBacklog.Least(); got < tt.limit/2 || got > tt.limit*9/10 {
			t.Errorf("%s %v: %d bytes, want 50 to 90 %% of %d", tt.system, tt.set, got, tt.limit)
		}
	}
}

// Felix's queue of 64 frames drops when each frame has only one batch.
func TestFelixMaxBacklogCountsSingleBatches(t *testing.T) {
	c := workload.Case{Load: workload.LoadSaturate, Payload: 256, Batch: 64, Policy: workload.PolicyProduction}
	p, err := target.Resolve(runplan.Spec{Case: c})
	if err != nil {
		t.Fatal(err)
	}
	if got, limit := p.Description.MaxBacklog.Least(), int64(64*64*256); got == 0 || got >= limit {
		t.Errorf("the lead may be %d B, want less than %d B", got, limit)
	}
}

func TestSafeBacklogOfManyStreams(t *testing.T) {
	for _, tt := range []struct {
		name string
		c    workload.Case
		want int64 // messages, of 80 streams together
	}{
		{"a queue for each client", workload.Case{System: workload.SystemMQTT}, 80 * 900},
		{"streams share their clients", workload.Case{System: workload.SystemNATS, SubConns: 4}, 4 * 112_500},
		{"one client", workload.Case{System: workload.SystemNATS, SubConns: 1}, 112_500},
		{"Felix's writers", workload.Case{Acks: workload.AcksPerMessage}, 80 * 48},
		{"Felix's ingress is shared", workload.Case{Acks: workload.AcksNone}, 192},
	} {
		tt.c.Payload, tt.c.Streams, tt.c.Load, tt.c.Policy = 256, 80, workload.LoadSaturate, workload.PolicyProduction
		p, err := target.Resolve(runplan.Spec{Case: tt.c})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Description.MaxBacklog.Total(80) / 256; got != tt.want {
			t.Errorf("%s: %d messages, want %d", tt.name, got, tt.want)
		}
	}
}
