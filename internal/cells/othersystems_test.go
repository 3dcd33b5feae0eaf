package cells_test

import (
	"slices"
	"strings"
	"testing"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// A table of several systems must tell what each costs and loses. Losses of invalid trials count too.
func TestTableOfSystems(t *testing.T) {
	uses := func(mb int64) func(*runrecord.Record) {
		return func(r *runrecord.Record) {
			r.Processes = append(r.Processes, runrecord.Process{Name: "broker", MaxRSSBytes: to(mb * 1e6)})
		}
	}
	loses := func(n int64) func(*runrecord.Record) {
		return func(r *runrecord.Record) { r.Counts.Lost = n }
	}
	redis, nats, mqtt := workload.Case{System: workload.SystemRedis}, workload.Case{System: workload.SystemNATS}, workload.Case{System: workload.SystemMQTT}
	all := []*runrecord.Record{
		latency(workload.Case{}, 100, uses(34)),
		latency(redis, 100, uses(11)), latency(redis, 100, uses(13)), latency(redis, 100, uses(60), loses(77), invalid("lost: 77")),
		latency(mqtt, 100, invalid("no result"), func(r *runrecord.Record) { r.Error = to("no mosquitto") }),
		latency(nats, 100), latency(nats, 100, invalid("cut short"), func(r *runrecord.Record) { r.Counts.ExpectedUnknown = true }),
	}
	var b strings.Builder
	if err := (cells.Table{Cells: cells.Group(all)}).Write(&b); err != nil {
		t.Fatal(err)
	}
	want := map[string][]string{"felix": {"34", "0"}, "redis": {"12", "77"}, "nats": {"-", "?"}, "mqtt": {"-", "-"}}
	var heads []string
	for line := range strings.Lines(b.String()) {
		words := strings.Fields(strings.ReplaceAll(line, "broker MB", "broker_MB"))
		if len(words) > 0 && words[0] == "system" {
			heads = words
		}
		if len(words) == 0 || want[words[0]] == nil {
			continue
		}
		if !strings.Contains(strings.Join(words, " "), strings.Join(want[words[0]], " ")) {
			t.Errorf("%s: %s, want memory and losses %q", words[0], line, want[words[0]])
		}
		delete(want, words[0])
	}
	if !strings.Contains(strings.Join(heads, " "), "broker_MB lost") || len(want) > 0 {
		t.Errorf("no row of %v, or no column for the memory:\n%s", want, &b)
	}
}

// Promises are long. In a table they must not push out the names of the cells.
func TestLongPromisesBecomeLetters(t *testing.T) {
	var all []*runrecord.Record
	for _, system := range []workload.System{workload.SystemFelix, workload.SystemRedis} {
		for _, c := range []workload.Case{{System: system, Fanout: 10}, {System: system, Payload: 1024, Rate: 2000}} {
			all = append(all, latency(c, 100, func(r *runrecord.Record) {
				r.Promise = &runrecord.Promise{Ack: runrecord.AckReceived, SlowReader: runrecord.SlowBlocks}
				if system == workload.SystemRedis && c.Rate > 0 {
					r.Promise.Ack = runrecord.AckStored
				}
			}))
		}
	}
	var b strings.Builder
	if err := (cells.Table{Cells: cells.Group(all)}).Write(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"promise A: ack received, slow readers: publishers wait", "promise B: ack stored, slow readers: publishers wait", "system", "fanout"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("the table has no %q:\n%s", want, &b)
		}
	}
}

// The name of a cell must always have its system, also if other factors at their default are left out.
func TestShortNamesHaveTheSystem(t *testing.T) {
	got, _ := cells.ShortNames([]string{"payload=256 fanout=1 system=felix", "payload=256 fanout=10 system=nats", "payload=1024 fanout=1 rate=2000 system=jetstream"})
	if want := []string{"system=felix", "fanout=10 system=nats", "payload=1024 rate=2000 system=jetstream"}; !slices.Equal(got, want) {
		t.Errorf("names %q, want %q", got, want)
	}
}
