package systems_test

import (
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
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
