package systems_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

// A message of 256 bytes takes 286 bytes in a stream of Redis 7.0 with jemalloc.
func TestWhatServersKeepInMemory(t *testing.T) {
	for _, tt := range []struct {
		system   string
		settings string
		kept     int64
		takes    float64 // 0 if the server may keep fewer
	}{
		{"redis-streams", "maxlen=10000", 10_000, 286},
		{"redis-streams", "maxlen=none", driver.AllMessages, 286},
		{"redis-streams", "", 256 << 20 / 288, 286},
		{"redis-streams", "maxlen=500 maxmemory=1gb maxmemory-policy=allkeys-lru", 500, 0},
		{"jetstream", "", 8 << 20 / 306, 0},
		{"jetstream", "storage=memory", driver.AllMessages, 800},
		{"jetstream", "storage=memory max_msgs=40k", 40_000, 800},
		{"jetstream", "storage=memory max_msgs=40k max_bytes=1MiB", 4096, 800},
		{"kafka", "", 0, 0},
		{"rabbitmq", "", 0, 0},
		{"rabbitmq", "queue_type=quorum", 2 << 20, 0},
	} {
		var kind workload.System
		if err := kind.Set(tt.system); err != nil {
			t.Fatal(err)
		}
		system, given := driver.Find(kind), map[string]string{}
		for setting := range strings.FieldsSeq(tt.settings) {
			name, value, _ := strings.Cut(setting, "=")
			given[name] = value
		}
		c, err := workload.Case{System: kind, Payload: 256, Rate: 500}.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		set, err := driver.Configure(system, c.Policy, given)
		if err != nil {
			t.Fatal(err)
		}
		got := system.(driver.Retainer).Retention(&driver.Trial{Case: c, Set: set})
		if got.Kept != tt.kept || got.LeastBytes > tt.takes || got.MostBytes < tt.takes {
			t.Errorf("%s %s: got %+v, want %d messages of %g bytes", tt.system, tt.settings, got, tt.kept, tt.takes)
		}
	}
}

// The load has 100 million messages of 1000 bytes.
func TestWhatALongRunLeavesInAStore(t *testing.T) {
	var halfAsFast levels.Slows
	if err := halfAsFast.Set("*:200us"); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		system, setting string
		c               workload.Case
		gigabytes       float64
	}{
		{system: "nats"},
		{system: "jetstream", gigabytes: 103},
		{system: "jetstream", setting: "storage=memory", gigabytes: 111},
		{system: "jetstream", setting: "max_bytes=1GB", c: workload.Case{Streams: 3}, gigabytes: 3},
		{system: "redis-streams", gigabytes: 0.27},
		{system: "redis-streams", setting: "maxlen=none", gigabytes: 102},
		{system: "redis-streams", c: workload.Case{Slow: halfAsFast}, gigabytes: 51},
		{system: "redis-streams", setting: "maxmemory=2g", c: workload.Case{Slow: halfAsFast}, gigabytes: 2},
		{system: "kafka", gigabytes: 4.3},
		{system: "kafka", setting: "max_bytes=none", gigabytes: 100},
		{system: "kafka", setting: "compression=zstd"},
		{system: "rabbitmq"},
		{system: "rabbitmq", c: workload.Case{NoSubscribers: true}, gigabytes: 100},
		{system: "rabbitmq", setting: "queue_arguments=x-max-length=1000000", c: workload.Case{NoSubscribers: true}, gigabytes: 1},
		{system: "mqtt", setting: "qos=1", c: workload.Case{Backlog: 20e9}, gigabytes: 20},
	} {
		c := tt.c
		c.Rate, c.Payload = 10_000, 1000
		if name, value, given := strings.Cut(tt.setting, "="); given {
			c.SystemSet = map[string]string{name: value}
		}
		if err := c.System.Set(tt.system); err != nil {
			t.Fatal(err)
		}
		p, err := target.Resolve(runplan.Spec{Case: c, Sizes: runplan.Sizes{Duration: 10_000 * time.Second}})
		if err != nil {
			t.Fatal(err)
		}
		v := p.Description.Volume
		if d := cmp.Diff(tt.gigabytes, max(v.MemoryBytes, v.DiskBytes)/1e9, cmpopts.EquateApprox(0.03, 0)); d != "" {
			t.Errorf("%s: %s", p.Case.Key(), d)
		}
	}
}
