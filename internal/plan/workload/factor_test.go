package workload_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
)

// fromFlags parses the flags of a case as latencydemo does.
func fromFlags(t *testing.T, flags []string) workload.Case {
	t.Helper()
	c := workload.NewCase()
	values := map[string]workload.Value{}
	for _, x := range c.Flags() {
		values["--"+x.Name] = x.Value
	}
	for i := 0; i < len(flags); i++ {
		v := values[flags[i]]
		if v == nil {
			t.Fatalf("flags %q: %q is no flag", flags, flags[i])
		}
		level := "true"
		if v.Type() != "bool" { // a switch has no value
			i++
			level = flags[i]
		}
		if err := v.Set(level); err != nil {
			t.Fatalf("flags %q: %v", flags, err)
		}
	}
	return resolve(t, c)
}

func TestFlagsMeanTheCase(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(levels ...int) int { return levels[r.IntN(len(levels))] }
	tested := 0
	for range 5000 {
		c := workload.Case{
			Payload: pick(0, 32, 256, 4096), Batch: pick(0, 1, 64), Fanout: pick(0, 1, 3), Load: workload.Load(r.IntN(4)), Rate: []float64{0, 0, 1500.5, 2e6}[r.IntN(4)],
			Arrival: workload.Arrival(pick(0, 0, 1)), Acks: workload.Acks(r.IntN(4)), Inflight: pick(0, 0, 1, 8), Publishers: pick(0, 1, 4),
			Streams: pick(0, 1, 2), PubConns: pick(0, 1, 2), PubStreamsPerConn: pick(0, 1, 2), Sharding: workload.Sharding(r.IntN(2)), SubConns: pick(0, 1),
			Overload: r.IntN(4) == 0, Awake: workload.Awake(r.IntN(3)),
			Encoding: workload.Encoding(r.IntN(2)), Policy: workload.LossPolicy(r.IntN(2)), Topology: workload.Topology(r.IntN(3)), Profile: []string{"", "balanced", "high_memory"}[r.IntN(3)],
		}
		if r.IntN(2) == 0 {
			c.BrokerSet, c.TransportSet = map[string]string{"log_capacity": "9", "subscriber_queue_policy": "block"}, map[string]string{"packet_size": "1280"}
		}
		if r.IntN(4) == 0 {
			c.Slow = []levels.Slows{{{BytesPerSec: 5e6}}, {{Time: 1500 * time.Microsecond}}, {{BytesPerSec: 5}, {Time: 5 * time.Minute}}}[r.IntN(3)]
		}
		want, err := c.Resolve()
		if err != nil {
			continue
		}
		tested++
		if d := cmp.Diff(want, fromFlags(t, want.Args())); d != "" {
			t.Fatalf("%+v has the flags %q, which mean another case: %s", want, want.Args(), d)
		}
	}
	if tested < 500 {
		t.Errorf("only %d cases could be resolved: the levels above fit together too rarely", tested)
	}
}

func TestFlagsAreFew(t *testing.T) {
	for _, tt := range []struct {
		why  string
		in   workload.Case
		want string
	}{
		{"latencydemo's own case needs none", workload.Case{Payload: 256}, ""},
		{"the stamp alone is not latencydemo's default", workload.Case{}, "--payload 0"},
		{"what auto decides is left to it", workload.Case{Payload: 256, Batch: 64, Acks: workload.AcksNone, Load: workload.LoadFlood}, "--batch 64"},
		{"what it would decide otherwise is said", workload.Case{Payload: 256, Batch: 64, Acks: workload.AcksPerBatch}, "--batch 64 --acks per_batch"},
		{"acks and load apart", workload.Case{Payload: 256, Load: workload.LoadFlood}, "--load flood"},
		{"a rate makes an open loop", workload.Case{Payload: 256, Rate: 1000}, "--rate 1000"},
		{"connections by default follow the subscribers", workload.Case{Payload: 256, Fanout: 10, SubConns: 10}, "--fanout 10"},
		{"settings in order", workload.Case{Payload: 256, BrokerSet: map[string]string{"b": "2", "a": "1"}}, "--broker-set a=1 --broker-set b=2"},
	} {
		tt.in.Awake = workload.AwakeAuto
		if got := strings.Join(resolve(t, tt.in).Args(), " "); got != tt.want {
			t.Errorf("%s: flags %q, want %q", tt.why, got, tt.want)
		}
	}
}
