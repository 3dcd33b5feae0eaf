package systems_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// publishersWindow returns the messages that each publisher of a flood may have without an ack.
func publishersWindow(t *testing.T, system string, c workload.Case) int64 {
	t.Helper()
	var err error
	c.Load, c.Acks = workload.LoadFlood, workload.AcksPerBatch
	if c.System, err = workload.ParseSystem(system); err == nil {
		c, err = c.Resolve()
	}
	if err != nil {
		t.Fatal(err)
	}
	d := driver.Find(c.System)
	trial := &driver.Trial{Case: c, UsersServer: true}
	if trial.Set, err = driver.Configure(d, c.Policy, c.SystemSet); err != nil {
		t.Fatal(err)
	}
	if adjuster, ok := d.(driver.Adjuster); ok {
		for name, value := range adjuster.Adjust(trial) {
			trial.Set[name] = value
		}
	}
	trial.Set["receive_maximum"] = "65535" // of a server of MQTT
	for _, w := range d.(driver.Windowed).Windows(trial) {
		if !w.Receiving && w.Messages > 0 {
			return w.Messages
		}
	}
	return 0
}

func TestWindowsAreBoundedInBytes(t *testing.T) {
	const mib = 1 << 20
	for _, tt := range []struct {
		system string
		c      workload.Case
		want   int64
	}{
		{"jetstream", workload.Case{Payload: 256}, 4000},
		{"jetstream", workload.Case{Payload: mib}, 32},
		{"jetstream", workload.Case{Payload: mib, Publishers: 8, PubConns: 8}, 8},
		{"jetstream", workload.Case{Payload: mib, Publishers: 8, PubConns: 8, Batch: 10}, 10},
		{"jetstream", workload.Case{Payload: mib, SystemSet: map[string]string{"max_unacked": "4000"}}, 4000},
		{"rabbitmq", workload.Case{Payload: 256}, 1000},
		{"rabbitmq", workload.Case{Payload: mib}, 32},
		{"rabbitmq", workload.Case{Payload: mib, Publishers: 128, PubConns: 128}, 8},
		{"rabbitmq", workload.Case{Payload: mib, SystemSet: map[string]string{"max_unconfirmed": "1000"}}, 1000},
		{"mqtt", workload.Case{Payload: mib}, 32},
		{"kafka", workload.Case{Payload: mib}, 31},
	} {
		if got := publishersWindow(t, tt.system, tt.c); got != tt.want {
			t.Errorf("%s, %d publishers of %d bytes: a window of %d messages, want %d", tt.system, tt.c.Publishers, tt.c.Payload, got, tt.want)
		}
	}
}

func TestRaisedLimitOfTheSizeIsTold(t *testing.T) {
	racetest.Heavy(t)
	needServer(t, "nats-server")
	got := map[int]bool{}
	for _, payload := range []int{1 << 20, 1<<20 + 1} {
		r := trialtest.Run(t, workload.Case{System: workload.SystemNATS, Payload: payload}, func(s *runplan.Spec) { s.Sizes.Total, s.Sizes.Warmup = 2, 0 })
		trialtest.MustBeComplete(t, r)
		got[payload] = strings.Contains(strings.Join(r.Warnings, "\n"), "an ordinary server would refuse")
	}
	if diff := cmp.Diff(map[int]bool{1 << 20: false, 1<<20 + 1: true}, got); diff != "" {
		t.Errorf("warned, by payload (-want +got):\n%s", diff)
	}
}
