package grid_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/settings"
	"felix/internal/plan/grid"
)

// FuzzParseGrid checks that any file is either parsed or gives an error with its name, and never causes a panic.
// The cases of a parsed grid must have unique names and keys. They must be resolved, have flags that give the
// same case, and survive JSON.
func FuzzParseGrid(f *testing.F) {
	for _, text := range []string{
		example,
		"why: w\nblocks: [{}]",
		"why: w\nblocks: [{factors: {rate: [1e3, 5], arrival: [poisson, constant]}}, {base: {sub_conns: 1, fanout: 2}}]",
		"why: w\nlevels: {shape: {a: {batch: 4, acks: per_batch}, b: {load: flood}}}\nblocks: [{factors: {shape: [a, b], transport.packet_size: [0, 1280]}}]",
		"why: w\nsizes: {total: auto, duration: 1s, warmup: 5, send_window: 64MiB, allow_undersized: true, seed: 7, conn_stats: 0s}\nblocks: [{base: {policy: production, profile: x}}]",
		"why: &a w\nblocks: [{base: *a}]",
		"why: w\nblocks: [{<<: {base: {batch: 2}}}]",
		"{\"why\": \"w\", \"blocks\": [{\"base\": {\"topology\": \"split\"}}]}",
		"why: w\n? [complex]\n: key\nblocks: !!binary aGk=",
		"%YAML 1.1\n---\nwhy: >-\n  folded\nblocks:\n- base:\n    client.ack_timeout_ms: 077\n",
	} {
		f.Add(text, "payload=64,4096", "batch=1")
	}
	f.Fuzz(func(t *testing.T, text, set, only string) {
		g, err := grid.Parse("fuzz.yml", []byte(text))
		if err != nil {
			var at *settings.Error
			if !errors.As(err, &at) || !strings.HasPrefix(at.Where, "fuzz.yml") {
				t.Fatalf("error without its place: %#v", err)
			}
			return
		}
		check(t, g)
		before := g.Digest
		if err := g.Select([]string{set}, []string{only}); err == nil {
			check(t, g)
		} else if g.Digest != before || grid.Digest(g.Cells) != before {
			t.Fatalf("%v changed the grid", err)
		}
	})
}

func check(t *testing.T, g *grid.Grid) {
	t.Helper()
	if len(g.Cells) == 0 || g.Trials < 1 || g.Why == "" || g.Digest != grid.Digest(g.Cells) {
		t.Fatalf("grid %+v", g)
	}
	names, keys := map[string]bool{}, map[string]bool{}
	m := grid.NewModel(nil)
	for i := range g.Cells {
		c := &g.Cells[i]
		if names[c.Name] || keys[c.Key()] {
			t.Fatalf("case %q occurs twice, key %q", c.Name, c.Key())
		}
		names[c.Name], keys[c.Key()] = true, true
		again, err := c.Case.Resolve()
		if err != nil {
			t.Fatalf("case %q is not resolved: %v", c.Name, err)
		}
		if d := cmp.Diff(c.Case, again); d != "" {
			t.Fatalf("case %q is not resolved: %s", c.Name, d)
		}
		_ = c.Args()
		if m.Trial(c) <= 0 {
			t.Fatalf("case %q takes %v", c.Name, m.Trial(c))
		}
	}
	b, err := json.Marshal(g)
	if err != nil {
		t.Fatal(err)
	}
	var back grid.Grid
	if err := json.Unmarshal(b, &back); err != nil {
		t.Fatal(err)
	}
	if got := grid.Digest(back.Cells); got != g.Digest {
		t.Fatalf("digest %s after JSON, %s before", got, g.Digest)
	}
}

func TestGridFromAnyEditor(t *testing.T) {
	want := parse(t, example).Digest
	if got := parse(t, "\ufeff"+strings.ReplaceAll(example, "\n", "\r\n")).Digest; got != want {
		t.Errorf("with a byte order mark and CRLF the digest is %s, want %s", got, want)
	}
}

// TestGridErrors checks that the error for a typo contains the file, the line, the key and the nearest valid one.
func TestGridErrors(t *testing.T) {
	for _, tt := range []struct {
		why  string
		text string
		want []string // parts that the error must contain
	}{
		{"a key of the grid", "why: w\ntrails: 5\nblocks: [{}]", []string{"g.yml:2:", `"trails"`, "nearest: trials"}},
		{"a key of a block", "why: w\nblocks:\n  - factor: {payload: [1]}", []string{"g.yml:3:", `"factor"`, "nearest: factors"}},
		{"a size", "why: w\nsizes:\n  idle_timeuot: 5s\nblocks: [{}]", []string{"g.yml:3:", `"idle_timeuot"`, "nearest: idle_timeout"}},
		{"a factor", "why: w\nblocks:\n  - factors:\n      fanuot: [1]", []string{"g.yml:4:", `"fanuot"`, "nearest: fanout"}},
		{"a factor of base, spelled as the flag", "why: w\nblocks:\n  - base:\n      pub-conns: 1", []string{"g.yml:4:", `"pub-conns"`, "nearest: pub_conns"}},
		{"a setting", "why: w\nblocks:\n  - base:\n      broker.subscriber_queue_capcity: 8", []string{"g.yml:4:", "subscriber_queue_capcity", "nearest: broker.subscriber_queue_capacity"}},
		{"a setting of another section", "why: w\nblocks:\n  - base:\n      client.subscriber_queue_capacity: 8", []string{"g.yml:4:", "nearest: broker.subscriber_queue_capacity"}},
		{"a setting of the original Felix", "why: w\nblocks:\n  - base:\n      transport.min_mtu: 1200", []string{"g.yml:4:", "the equivalent is packet_size"}},
		{"a setting without its section", "why: w\nblocks:\n  - base:\n      subscriber_queue_capacity: 8", []string{"g.yml:4:", `unknown factor "subscriber_queue_capacity"`, "nearest: broker.subscriber_queue_capacity"}},
		{"a setting's value", "why: w\nblocks:\n  - base:\n      broker.subscriber_queue_policy: drop_nwe", []string{"g.yml:4:", "drop_nwe", "nearest: drop_new"}},
		{"a setting's bound", "why: w\nblocks:\n  - base:\n      broker.subscriber_queue_capacity: 0", []string{"g.yml:4:", "subscriber_queue_capacity", "at least 1"}},
		{"a level of a choice", "why: w\nblocks:\n  - factors: {sharding: [hash]}", []string{"g.yml:3:", "sharding", `"hash"`, "hash_stream, rr"}},
		{"a level that is no number", "why: w\nblocks:\n  - factors: {payload: [1K]}", []string{"g.yml:3:", "payload", `"1K"`}},
		{"a number that YAML reads as another", "why: w\nblocks:\n  - factors: {payload: [0o100]}", []string{"payload", `"0o100"`}},
		{"zero, which would mean the default", "why: w\nblocks:\n  - base: {batch: 0}", []string{"batch", "at least 1"}},
		{"a named level", "why: w\nlevels: {preset: {P1_hash: {publishers: 1}}}\nblocks:\n  - base: {preset: P1_hsh}", []string{"g.yml:4:", `preset "P1_hsh"`, "nearest: P1_hash"}},
		{"a factor of a named level", "why: w\nlevels:\n  preset:\n    P1: {publisher: 1}\nblocks: [{base: {preset: P1}}]", []string{"g.yml:4:", `"publisher"`, "nearest: publishers"}},
		{"a named level nobody uses", "why: w\nlevels:\n  preset:\n    P1: {publishers: 1}\n    P2: {publishers: 2}\nblocks: [{base: {preset: P1}}]", []string{"g.yml:5:", "P2", "no block"}},
		{"a named level that hides a factor", "why: w\nlevels: {payload: {big: {batch: 4}}}\nblocks: [{}]", []string{"g.yml:2:", `"payload"`}},
		{"a named level that sets nothing", "why: w\nlevels: {preset: {P1: {}}}\nblocks: [{base: {preset: P1}}]", []string{"g.yml:2:", "sets nothing"}},
		{"a topology that needs to be told more", "why: w\nblocks:\n  - base: {topology: external}", []string{"g.yml:3:", "topology", "names no server"}},
		{"a factor decided twice", "why: w\nlevels: {preset: {P1: {publishers: 1}}}\nblocks:\n  - base: {preset: P1, publishers: 2}", []string{"g.yml:4:", "publishers is set twice", "preset=P1", "publishers=2"}},
		{"a factor in base and in factors", "why: w\nblocks:\n  - base: {batch: 1}\n    factors:\n      batch: [2]", []string{"g.yml:5:", "batch is in base and in factors"}},
		{"one level twice", "why: w\nblocks:\n  - factors: {rate: [1000, 1e3]}", []string{"g.yml:3:", "rate", "the same level"}},
		{"a setting at one level, spelled twice", "why: w\nblocks:\n  - factors:\n      broker.subscriber_queue_max_bytes: [8MiB, 8388608]", []string{"g.yml:4:", "the same level"}},
		{"a case that occurs twice", "why: w\nblocks:\n  - base: {payload: 0}\n  - factors: {payload: [64, 0]}", []string{"g.yml:4:", "occurs twice", "line 3", "payload=0"}},
		{"a case that cannot be", "why: w\nblocks:\n  - base: {batch: 64}\n    factors:\n      inflight: [4]", []string{"g.yml:5:", "batch=64 inflight=4", "--inflight 4"}},
		{"a key twice", "why: w\nwhy: v\nblocks: [{}]", []string{"g.yml:2:", "why", "twice"}},
		{"no why", "blocks: [{}]", []string{"g.yml:1:", "why"}},
		{"no blocks", "why: w", []string{"g.yml:1:", "blocks"}},
		{"empty blocks", "why: w\nblocks: []", []string{"g.yml:2:", "blocks"}},
		{"no levels", "why: w\nblocks:\n  - factors: {payload: []}", []string{"g.yml:3:", "payload", "list"}},
		{"one level where a list is wanted", "why: w\nblocks:\n  - factors: {payload: 4}", []string{"g.yml:3:", "payload", "list"}},
		{"a list where one level is wanted", "why: w\nblocks:\n  - base: {payload: [4]}", []string{"g.yml:3:", "payload", "one value"}},
		{"no value", "why: w\nblocks:\n  - base: {payload: }", []string{"g.yml:3:", "payload", "one value"}},
		{"trials", "why: w\ntrials: many\nblocks: [{}]", []string{"g.yml:2:", `trials "many"`}},
		{"a size's value", "why: w\nsizes: {duration: 10}\nblocks: [{}]", []string{"g.yml:2:", `duration "10"`, "10s"}},
		{"a size's bound", "why: w\nsizes: {send_window: 1KiB}\nblocks: [{}]", []string{"g.yml:2:", "send_window", "1MiB"}},
		{"an alias of another kind", "why: &w w\nblocks:\n  - base: *w", []string{"g.yml:3:", "base"}},
		{"no YAML", "why: w\nblocks: [", []string{"g.yml:", "not YAML"}},
		{"two documents", "why: w\nblocks: [{}]\n---\nwhy: v", []string{"g.yml:3:", "more than one YAML document"}},
		{"nothing", "# only talk", []string{"g.yml", "empty"}},
		{"no mapping", "- 1", []string{"g.yml:1:", "mapping"}},
		{"an answer to nothing", "why: w\nblocks:\n  - why: q\n    base: {payload: 64}\n    answers: {flat: f}", []string{"g.yml:3:", "varies 0 factors"}},
		{"an answer to two questions", "why: w\nblocks:\n  - why: q\n    factors: {payload: [64, 128], batch: [2, 4]}\n    answers: {flat: f}", []string{"g.yml:3:", "varies 2 factors"}},
		{"unknown evidence", "why: w\nblocks:\n  - why: q\n    factors: {payload: [64, 128]}\n    answers: {rises: {if: luck, then: f}}", []string{"g.yml:5:", "{if: EVIDENCE"}},
		{"evidence for no change", "why: w\nblocks:\n  - why: q\n    factors: {payload: [64, 128]}\n    answers: {flat: {if: cpu, then: f}}", []string{"g.yml:5:", "no difference"}},
		{"an unknown trend", "why: w\nblocks:\n  - why: q\n    factors: {payload: [64, 128]}\n    answers: {rise: f}", []string{"g.yml:5:", "rise", "nearest: rises"}},
		{"far too many cases", "why: w\nblocks:\n  - factors: {payload: [" + numbers(200) + "], batch: [" + numbers(200) + "]}", []string{"g.yml:3:", "more than 10000 cases"}},
	} {
		_, err := grid.Parse("g.yml", []byte(tt.text))
		if err == nil {
			t.Errorf("%s: accepted", tt.why)
			continue
		}
		var at *settings.Error
		if !errors.As(err, &at) {
			t.Errorf("%s: error is a %T, want a *settings.Error", tt.why, err)
		}
		for _, want := range tt.want {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: error %q lacks %q", tt.why, err, want)
			}
		}
	}
}

func numbers(n int) string {
	var list []string
	for i := range n {
		list = append(list, fmt.Sprint(100+i))
	}
	return strings.Join(list, ", ")
}
