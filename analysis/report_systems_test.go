package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// brokersSession writes a session that compares systems, with the searches for the highest rate that belong to it.
func brokersSession(t *testing.T) (root, id string) {
	root = filepath.Join(t.TempDir(), "results")
	var cases []workload.Case
	var names []string
	for _, system := range []workload.System{workload.SystemFelix, workload.SystemNATS, workload.SystemRedis} {
		for _, batch := range []int{1, 64} {
			c := workload.Case{System: system, Payload: 4096, Batch: batch}
			cases = append(cases, c)
			names = append(names, fmt.Sprintf("system=%v batch=%d", system, batch))
		}
	}
	s := comparedSession{day: 1, cases: cases, names: names, trials: 5, build: buildOf("a", false), speed: usual,
		edit: func(r *runrecord.Record, cell, trial int) {
			r.Promise = &runrecord.Promise{Ack: runrecord.AckReceived, SlowReader: runrecord.SlowBlocks}
			if cell == 5 && trial == 2 {
				r.Valid, r.Reasons, r.Counts.Lost = false, []string{"lost: 37"}, 37
			}
		}}
	dir := s.write(t, root)
	for name, found := range map[string]*float64{"felix": ptr(41234.0), "nats": ptr(56789.0), "redis": nil} {
		to := filepath.Join(dir, store.CapacityDir, name)
		c := store.Capacity{
			Schema: store.CapacitySchema, Dir: to, Case: "payload=256 system=" + name, Metric: runrecord.P99, LatencyLimitNs: 5e6,
			MsgsPerSec: found, Low: found, Trials: 20, LimitingCause: ptr("the deliveries fall behind"),
			SystemPromise: &runrecord.Promise{Ack: runrecord.AckReceived, SlowReader: runrecord.SlowCutOff, TLS: true},
		}
		text, err := c.Encode()
		if err == nil {
			err = os.MkdirAll(to, 0o755)
		}
		if err == nil {
			err = os.WriteFile(filepath.Join(to, store.CapacityFile), text, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return root, s.id()
}

// One page must tell all about the systems: rates, latencies, CPU time, memory, promises, losses and capacities.
func TestReportOfBrokers(t *testing.T) {
	root, id := brokersSession(t)
	_, text := reportOn(t, "--results", root, id)
	for _, want := range []string{
		"CPU s/GB", "broker MB", "lost", "guarantee", ">37<", ">21<", "ack received", "redis guarantees: ack received",
		"Highest rates", ">56.8k<", "56.8k to ?", "Up to these rates, the p99 latency is at most 5ms.", ">none<", ">ack received, slow readers: disconnected<", "All cases: payload=256.",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the page does not have %q", want)
		}
	}
	if nats, felix := strings.Index(text, ">56.8k<"), strings.Index(text, ">41.2k<"); nats > felix {
		t.Error("the highest rate does not come first")
	}
}

// The results of a backlog, and how evenly a group was served, each have a heading of their own.
func TestReportOfABacklog(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	c := workload.Case{System: workload.SystemJetStream, Payload: 1024, Rate: 5000, Backlog: 1e9, GroupSize: 2}
	p99 := func(ns int64) *runrecord.Distribution { return &runrecord.Distribution{P99Ns: &ns} }
	s := comparedSession{day: 1, cases: []workload.Case{c}, names: []string{"backlog=1GB"}, trials: 5, build: buildOf("a", false), speed: usual,
		edit: func(r *runrecord.Record, _, _ int) {
			r.Backlog = &runrecord.Backlog{
				DrainBytesPerSec: ptr(250e6), CatchUpNs: ptr(int64(400e6)), PublishBefore: p99(11e6), PublishFill: p99(22e6), PublishDrain: p99(33e6),
			}
			r.Subscribers = []runrecord.Subscriber{{Delivered: 100, Members: []int64{40, 60}}}
			r.Counts.Duplicate = 3
		}}
	_, page := reportOn(t, s.write(t, root))
	_, table, _ := strings.Cut(page, "All cases")
	texts := func(pattern string) (found []string) {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(table, -1) {
			found = append(found, strings.TrimSpace(match[1]))
		}
		return found
	}
	headings, values := texts(`<th[ >].*?<button[^>]*>([^<]*)`), texts(`<td[^>]*>(?:<button[^>]*>)?([^<]*)`)
	for heading, want := range map[string]string{
		"drain rate": "250.0 MB/s", "time to catch up": "400.0 ms", "publish p99, before": "11.0 ms", "publish p99, fill": "22.0 ms",
		"publish p99, drain": "33.0 ms", "members, of even share": "80-120 %", "doubled": "15",
	} {
		if i := slices.Index(headings, heading); i < 0 || values[i] != want {
			t.Errorf("want %q under %q, in the table\n%q\n%q", want, heading, headings, values)
		}
	}
	if slices.Contains(headings, "delivered") {
		t.Error("the drain rate passes for the delivered rate")
	}
}

// A system that stores messages is slower than one that does not. Only matrix ab once said so beside the ratio.
func TestUnequalPromises(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	session := func(day int, acks ...string) string {
		s := comparedSession{
			day: day, trials: 5, build: buildOf("a", false), speed: usual, names: []string{"system=nats", "system=jetstream"},
			cases: []workload.Case{{System: workload.SystemNATS, Payload: 256}, {System: workload.SystemJetStream, Payload: 256}},
			edit: func(r *runrecord.Record, cell, _ int) {
				r.Promise = &runrecord.Promise{Ack: acks[cell], SlowReader: runrecord.SlowCutOff}
			},
		}
		return s.write(t, root)
	}
	equal, unequal := session(1, runrecord.AckSynced, runrecord.AckSynced), session(2, runrecord.AckReceived, runrecord.AckStored)
	charts := t.TempDir()
	for _, tt := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"compare", equal, "--by", "system"}, 0, "nats and jetstream are equal within 1.8 % (p50), other figures within 16.4 % (p99)\n"},
		{[]string{"compare", unequal, "--by", "system"}, 2, "unequal guarantees: nats guarantees: ack received"},
		{[]string{"compare", equal, unequal}, 2, "add --unequal"},
		{[]string{"compare", unequal, "--by", "system", "--unequal", "--charts", charts}, 0, "within 16.0 % (p99), between UNEQUAL\n  guarantees\n"},
		{[]string{"compare", unequal, "--by", "system", "--unequal", "--format", "csv"}, 0, "system=jetstream guarantees: ack stored"},
		{[]string{"explain", equal, unequal}, 0, "UNEQUAL"},
	} {
		var out strings.Builder
		if code := run(tt.args, &out, &out); code != tt.code || !strings.Contains(out.String(), tt.says) {
			t.Errorf("%q: exit code %d, want %d and %q:\n%s", tt.args, code, tt.code, tt.says, &out)
		}
	}
	if index, err := os.ReadFile(filepath.Join(charts, "index.md")); err != nil || !strings.Contains(string(index), "UNEQUAL") {
		t.Errorf("no chart has the warning in its title: %v\n%s", err, index)
	}
	if _, page := reportOn(t, equal, unequal); !strings.Contains(page, "between UNEQUAL guarantees</h1>") {
		t.Error("the headline of the report has no warning")
	}
}

// A report about a search begins with its result.
func TestReportOfACapacity(t *testing.T) {
	root, id := brokersSession(t)
	dir, err := filepath.Glob(filepath.Join(root, "*"))
	if err != nil || len(dir) != 1 {
		t.Fatal(dir, err)
	}
	s, err := store.ReadSession(dir[0])
	if err != nil {
		t.Fatal(err)
	}
	s.Kind, s.Grid = store.SessionKindCapacity, nil
	if err := store.WriteSession(dir[0], s); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ answer, verdict string }{
		{"", "The search has not ended"},
		{"felix", "Up to 41.2k messages/s, the p99 latency is at most 5ms"},
		{"redis", "At no rate the p99 latency is at most 5ms"},
	} {
		if tt.answer != "" {
			from := filepath.Join(dir[0], store.CapacityDir, tt.answer, store.CapacityFile)
			text, err := os.ReadFile(from)
			if err == nil {
				err = os.WriteFile(filepath.Join(dir[0], store.CapacityFile), text, 0o644)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if _, text := reportOn(t, "--results", root, id); !strings.Contains(text, ">"+tt.verdict+"</h1>") {
			t.Errorf("the page does not begin with %q", tt.verdict)
		}
	}
}
