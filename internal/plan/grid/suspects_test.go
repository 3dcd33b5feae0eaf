package grid_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
)

const investigationFile = `why: w
sizes: {duration: 500ms, warmup: 200ms}
blocks: [{base: {payload: 4096, batch: 64}}]
investigation:
  undo: [procs]
  suspects:
    - length: {duration: default}
    - threads: {procs: 1}
    - threads: {procs: 2}
    - streams: {streams: x4}
    - batches: {batch: x4}
    - ring: {broker.log_capacity: 16}
    - offload: {transport.gso: "off", transport.gro: "off"}
`

func level(factor, text string) grid.Level { return grid.Level{Factor: factor, Text: text} }

func investigationOf(t *testing.T, c grid.Choice) *grid.Grid {
	t.Helper()
	g, err := grid.Read("g.yml", []byte(investigationFile))
	if err == nil {
		err = g.Choose(c)
	}
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func TestSuspectsFollowTheCase(t *testing.T) {
	type outline struct {
		Sizes, Cells, Inapplicable string
		Brief                      bool
	}
	const brief, felix = "--duration 500ms --warmup 200ms", "broker.log_capacity=16; transport.gso=off transport.gro=off"
	for name, tt := range map[string]struct {
		choice grid.Choice
		want   outline
	}{
		"the default": {grid.Choice{},
			outline{brief, "procs=1; procs=2; streams=4; batch=256; " + felix + "; probe=relay", "", true}},
		"the user's settings come first": {grid.Choice{Flags: []grid.Level{level("transport.gso", "off"), level("fanout", "2")}, Set: []string{"procs=2"}},
			outline{brief, "transport.gso=default; procs=default; procs=1; streams=4; batch=256; broker.log_capacity=16; " +
				"transport.gro=off; probe=relay", "", true}},
		"a latency stays one": {grid.Choice{Flags: []grid.Level{level("batch", "1")}},
			outline{"--duration 1s --warmup 200ms", "procs=1; procs=2; streams=4; " + felix + "; probe=echo-relay", "batches", true}},
		"a round trip takes time": {grid.Choice{Flags: []grid.Level{level("batch", "1"), level("link", "rtt=50ms")}},
			outline{"--duration 2.5s", "procs=1; procs=2; streams=4; " + felix + "; probe=echo-relay", "batches", true}},
		"a low rate needs time": {grid.Choice{Flags: []grid.Level{level("batch", "1"), level("rate", "10")}},
			outline{"--duration 5s --warmup 200ms", "procs=1; procs=2; streams=4; " + felix, "batches", true}},
		"the user's total": {grid.Choice{Flags: []grid.Level{level("total", "90000")}},
			outline{"--total 90000 --warmup 200ms", "procs=1; procs=2; streams=4; batch=256; " + felix + "; probe=relay", "", false}},
		"another system": {grid.Choice{Flags: []grid.Level{level("system", "nats")}},
			outline{"--duration 500ms", "procs=1; procs=2; streams=4; batch=256", "", true}},
		"a running server is not changed": {grid.Choice{Server: &grid.Server{Running: true, Systems: []workload.System{workload.SystemFelix}}},
			outline{brief, "streams=4; batch=256; transport.gso=off transport.gro=off", "threads; threads; ring", true}},
	} {
		g := investigationOf(t, tt.choice)
		var names []string
		for _, c := range g.Cells[1:] {
			names = append(names, c.Name)
		}
		inv := g.Investigation
		got := outline{strings.Join(g.Cells[0].Sizes.Args(), " "), strings.Join(names, "; "), strings.Join(inv.Inapplicable, "; "), inv.Brief}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestSuspectsTogether(t *testing.T) {
	flags := []grid.Level{level("transport.gso", "off")}
	text, err := json.Marshal(investigationOf(t, grid.Choice{Flags: flags}))
	var stored grid.Grid
	if err != nil || json.Unmarshal(text, &stored) != nil {
		t.Fatalf("the grid cannot be stored: %v", err)
	}
	for _, tt := range []struct {
		cells []string
		want  []grid.Level // the flags that give the same case
	}{
		{[]string{"transport.gso=default", "transport.gro=off"}, []grid.Level{level("transport.gro", "off")}},
		{[]string{"procs=2", "procs=1", "streams=4"}, append(flags, level("procs", "2"), level("streams", "4"))},
		{[]string{"batch=256", "broker.log_capacity=16"}, append(flags, level("batch", "256"), level("broker.log_capacity", "16"))},
	} {
		var suspects []grid.Suspect
		for _, name := range tt.cells {
			for _, s := range stored.Investigation.Suspects {
				if stored.Cells[s.Cell].Name == name {
					suspects = append(suspects, s)
				}
			}
		}
		got, _ := stored.Together(suspects)
		if diff := cmp.Diff(investigationOf(t, grid.Choice{Flags: tt.want}).Cells[0].Args(), got.Args()); diff != "" {
			t.Errorf("%v (-want +got):\n%s", tt.cells, diff)
		}
	}
	if grid.Digest(stored.Cells) != stored.Digest {
		t.Error("Together has changed the cells")
	}
}

func TestBadInvestigations(t *testing.T) {
	for _, tt := range []struct{ old, new, want string }{
		{"{procs: 1}", "{prcs: 1}", `g.yml:8: threads: unknown factor "prcs" (nearest: procs)`},
		{"{procs: 1}", "{}", "g.yml:8: threads: the suspect changes nothing"},
		{"{procs: 1}", "{topology: x4}", "g.yml:8: threads: topology"},
		{"undo: [procs]", "undo: [prcs]", "g.yml:5: undo: unknown factor"},
		{"undo: [procs]", "groups: {a: [rng]}", `g.yml:5: a: no suspect is called "rng"`},
		{"undo: [procs]", "groups: {a: [ring], b: [ring]}", `g.yml:5: b: "ring" is in the group "a" already`},
		{"undo: [procs]", "budget: soon", `g.yml:5: budget "soon"`},
		{"base: {payload: 4096, batch: 64}", "factors: {payload: [64, 128]}", "an investigation is about one case"},
	} {
		_, err := grid.Parse("g.yml", []byte(strings.Replace(investigationFile, tt.old, tt.new, 1)))
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v, want %q", tt.new, err, tt.want)
		}
	}
}
