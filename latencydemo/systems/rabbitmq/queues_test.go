package rabbitmq

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
)

func TestQueuesWithoutConsumersOutlastTheRun(t *testing.T) {
	const day = 24 * time.Hour
	for want, sizes := range map[time.Duration]runplan.Sizes{
		day:        {Duration: 8 * time.Hour},
		3 * day:    {Duration: 30 * time.Hour},
		5 * day:    {WarmupTime: 2 * day},
		10 * day:   {Total: 200_000},
		3650 * day: {Total: 1e12},
	} {
		p, err := runplan.New(runplan.Spec{Case: workload.Case{Rate: 1, NoSubscribers: true}, Sizes: sizes})
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(want, expiryOf(&driver.Trial{Case: p.Case, Longest: p.LongestLoad()})); d != "" {
			t.Error(d)
		}
	}
}

// The queues of a killed run copied the messages of others for half an hour.
func TestQueuesExpireAfterTheLongestPause(t *testing.T) {
	const idle = 10 * time.Second
	for want, tt := range map[time.Duration]struct {
		length time.Duration
		fault  workload.Fault
	}{
		time.Minute + idle:                 {length: 10 * time.Second},
		6*time.Minute + idle:               {length: time.Hour},
		3*time.Minute + time.Second + idle: {fault: workload.Fault{At: time.Second, Down: time.Second}},
		13*time.Minute + idle:              {fault: workload.Fault{At: time.Second, Run: "true"}},
	} {
		p := runplan.Plan{Spec: runplan.Spec{Case: workload.Case{Rate: 1, Fault: tt.fault}, Sizes: runplan.Sizes{Duration: tt.length, IdleTimeout: idle}}}
		if d := cmp.Diff(want, expiryOf(&driver.Trial{Case: p.Case, Away: p.LongestAbsence()})); d != "" {
			t.Error(d)
		}
	}
}
