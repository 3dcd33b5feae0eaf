package presets_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/settings"
	"felix/internal/judge/bycase"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	_ "felix/internal/testkit/hermetic"
	"felix/presets"
)

func mustGrid(t *testing.T, name string) *grid.Grid {
	t.Helper()
	g, err := presets.Grid(name)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// Felix notices a stalled subscriber only once that one's receive window is full.
func TestStalledScoutFillsItsWindow(t *testing.T) {
	var transport settings.Transport
	if _, err := settings.Defaults(&transport); err != nil {
		t.Fatal(err)
	}
	var missed float64
	for _, c := range mustGrid(t, "ci-scouts").Cells {
		for _, stall := range c.Case.Stall {
			missed = max(missed, stall.For.Seconds()*c.Case.Rate*float64(c.Case.Payload))
		}
	}
	if want := 1.5 * float64(transport.StreamRecvWindow); missed < want {
		t.Errorf("the subscriber misses %.0f bytes, want at least %.0f", missed, want)
	}
}

func TestFelixIsScoutedAsItShips(t *testing.T) {
	var loads []workload.Load
	for _, c := range mustGrid(t, "ci-scouts").Cells {
		if c.Case.Policy == workload.PolicyProduction && c.Case.Batch == 1 {
			loads = append(loads, c.Case.Load)
		}
	}
	if diff := cmp.Diff([]workload.Load{workload.LoadBurst, workload.LoadOpen}, loads); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Every file in the folder must be used. A grid that is not embedded could not be run by name.
func TestEveryFileIsRead(t *testing.T) {
	files, err := filepath.Glob("*.yml")
	if err != nil {
		t.Fatal(err)
	}
	below, err := filepath.Glob("*/*.yml")
	if err != nil {
		t.Fatal(err)
	}
	files = append(files, below...)
	slices.Sort(files)
	want := []string{"gate.yml", "profiles.yml", "publishers.yml", "thorough.yml", "history.yml"}
	for _, name := range presets.GridNames() {
		want = append(want, name+".yml")
	}
	slices.Sort(want)
	if !slices.Equal(files, want) {
		t.Errorf("the folder holds %q, read are %q", files, want)
	}
	if others, _ := filepath.Glob("*.yaml"); len(others) > 0 {
		t.Errorf("%q: grids end in .yml", others)
	}
}

func TestPublisherPresets(t *testing.T) {
	used := map[string]bool{}
	for _, name := range presets.GridNames() {
		for _, c := range mustGrid(t, name).Cells {
			used[c.Preset] = true
		}
	}
	for _, tt := range []struct {
		name                                       string
		publishers, conns, streamsPerConn, logical int
		sharding                                   workload.Sharding
	}{
		{"P1_hash", 1, 1, 1, 1, workload.ShardingHashStream},
		{"P2_hash", 2, 1, 2, 2, workload.ShardingHashStream},
		{"P4_hash", 4, 2, 2, 4, workload.ShardingHashStream},
		{"P8_hash", 8, 4, 2, 8, workload.ShardingHashStream},
		{"P8_hash_1stream", 8, 4, 2, 1, workload.ShardingHashStream},
		{"P8_rr", 8, 4, 2, 1, workload.ShardingRR},
		{"P8_rrN", 8, 4, 2, 8, workload.ShardingRR},
	} {
		g, err := presets.ParseGrid("mine.yml", []byte("why: a user's file may name them\nblocks: [{base: {preset: "+tt.name+"}}]"))
		if err != nil {
			t.Errorf("%s: %v", tt.name, err)
			continue
		}
		c := g.Cells[0].Case
		if c.Publishers != tt.publishers || c.PubConns != tt.conns || c.PubStreamsPerConn != tt.streamsPerConn || c.Streams != tt.logical || c.Sharding != tt.sharding {
			t.Errorf("%s is %d publishers, %d x %d, %d logical, %s", tt.name, c.Publishers, c.PubConns, c.PubStreamsPerConn, c.Streams, c.Sharding)
		}
		if !used[tt.name] {
			t.Errorf("%s is used by no grid", tt.name)
		}
		delete(used, tt.name)
	}
	delete(used, "")
	for name := range used {
		t.Errorf("%s is not in this table", name)
	}
}

// levels returns the different values of a factor in the cells of a grid, in order.
func levels[T comparable](g *grid.Grid, of func(*workload.PlannedCase) T) []T {
	var all []T
	for i := range g.Cells {
		if l := of(&g.Cells[i]); !slices.Contains(all, l) {
			all = append(all, l)
		}
	}
	return all
}

func payload(c *workload.PlannedCase) int   { return c.Case.Payload }
func batch(c *workload.PlannedCase) int     { return c.Case.Batch }
func fanout(c *workload.PlannedCase) int    { return c.Case.Fanout }
func preset(c *workload.PlannedCase) string { return c.Preset }

func TestGrids(t *testing.T) {
	for _, tt := range []struct {
		name          string
		cells, trials int
		limit         time.Duration // longest estimated duration on two cores
	}{
		{"latency-matrix", 2*2*4*7 + 8, 5, 3 * time.Hour},
		{"fast", 2 * 4 * 5, 5, 20 * time.Minute},
		{"default", 1, 5, time.Minute},
		{"quick", 7, 5, 4 * time.Minute},
		{"ceiling", 13, 5, 10 * time.Minute},
		{"brokers", 8 * 5, 5, 25 * time.Minute},
		{"map", 2*2*4 + 4, 5, 10 * time.Minute},
		{"mqtt-suite", 4, 5, 40 * time.Minute},
		{"ci-capacity", 2, 5, 2 * time.Minute},
		{"ci-crowded", 1, 5, time.Minute},
		{"ci-thorough", 3, 5, 5 * time.Minute},
		{"ci-long", 1, 5, 21 * time.Minute},
		{"ci-latency", 2, 5, time.Minute},
		{"ci-saturate", 2, 5, time.Minute},
		{"ci-throughput", 2, 5, 2 * time.Minute},
		{"overload", 20, 5, 20 * time.Minute},
	} {
		g := mustGrid(t, tt.name)
		if len(g.Cells) != tt.cells || g.Trials != tt.trials {
			t.Errorf("%s: %d cells, %d trials, want %d and %d", tt.name, len(g.Cells), g.Trials, tt.cells, tt.trials)
		}
		if d := presets.Model().Grid(g, g.Trials); d > tt.limit || d < 5*time.Second {
			t.Errorf("%s: planned for %v, want at most %v", tt.name, d, tt.limit)
		}
		for _, c := range g.Cells {
			if lab := tt.name == "overload"; c.Case.Overload != lab || !lab && c.Case.Policy != workload.PolicyLossless || c.Case.Profile != workload.DefaultProfile {
				t.Errorf("%s: cell %s: profile %s, policy %s", tt.name, c.Name, c.Case.Profile, c.Case.Policy)
			}
			if c.Why == "" {
				t.Errorf("%s: cell %s does not say why", tt.name, c.Name)
			}
		}
	}
	investigations := 0
	for _, name := range presets.GridNames() {
		if !strings.HasPrefix(name, "investigate/") || mustGrid(t, name).Investigation != nil {
			continue
		}
		investigations++
		g := mustGrid(t, name)
		if d := presets.Model().Grid(g, g.Trials); d > 10*time.Minute || g.Trials < 6 {
			t.Errorf("%s: %d trials in %v: want 6, which an interval needs, within 10 minutes", name, g.Trials, d)
		}
		asked := 0
		for _, q := range g.Questions {
			asked += len(q.Keys)
		}
		if asked != len(g.Cells) {
			t.Errorf("%s: %d of %d cells belong to a question", name, asked, len(g.Cells))
		}
	}
	if n := len(presets.GridNames()); n != 18+7 || investigations != 7 {
		t.Errorf("%d grids, %d of them investigations: want 25 and 7", n, investigations)
	}

	g := mustGrid(t, "latency-matrix")
	if got := levels(g, payload); !slices.Equal(got, []int{0, 256, 1024, 4096}) {
		t.Errorf("latency-matrix: payloads %v", got)
	}
	if got := slices.Concat(levels(g, batch), levels(g, fanout)); !slices.Equal(got, []int{1, 64, 1, 10}) {
		t.Errorf("latency-matrix: batches and fanouts %v", got)
	}
	if got := levels(g, preset); len(got) != 7 {
		t.Errorf("latency-matrix: presets %v", got)
	}
	if got := levels(mustGrid(t, "fast"), preset); len(got) != 5 {
		t.Errorf("fast: presets %v", got)
	}
}

// The trials that share a server count as one, so a grid that keeps servers needs more of them.
func TestEveryGridCanBeQuoted(t *testing.T) {
	for _, name := range presets.GridNames() {
		g := mustGrid(t, name)
		perServer := max(1, g.KeepServer.Trials)
		if n := (g.Trials + perServer - 1) / perServer; n < bycase.MinTrials {
			t.Errorf("%s: %d trials, %d a server, give n=%d: want %d", name, g.Trials, perServer, n, bycase.MinTrials)
		}
	}
}

// A fixed warm-up would replace the longer one that a cold JVM gets.
func TestBrokersWarmsColdServers(t *testing.T) {
	for _, c := range mustGrid(t, "brokers").Cells {
		if warmup := workload.WarmupText(c.Sizes.Warmup, c.Sizes.WarmupTime); warmup != "" {
			t.Errorf("%s: warm-up %s, want auto", c.Name, warmup)
		}
	}
}

func TestUnknownNames(t *testing.T) {
	if _, err := presets.Grid("latency-matrx"); err == nil || !strings.Contains(err.Error(), "nearest: latency-matrix") {
		t.Errorf("Grid of a typo = %v", err)
	}
	if _, err := presets.ParseGrid("g.yml", []byte("why: w\nblocks:\n  - base: {profile: balancd}")); err == nil || !strings.Contains(err.Error(), "g.yml:3") || !strings.Contains(err.Error(), "nearest: balanced") {
		t.Errorf("a typo in a profile = %v", err)
	}
}

// In a case with a mix, the payload is the mean of the mix. So a payload beside it is refused.
func TestMixDecidesThePayload(t *testing.T) {
	_, err := presets.ParseGrid("g.yml", []byte("why: w\nblocks:\n  - base: {payload_mix: '100:50%,200:50%'}\n    factors: {payload: [64, 128]}"))
	if err == nil || !strings.Contains(err.Error(), "--payload cannot be used with --payload-mix") {
		t.Errorf("two payloads with one mix = %v", err)
	}
}

// Grid returns a new copy each time, so selecting cells does not affect later calls.
func TestGridsAreFresh(t *testing.T) {
	g := mustGrid(t, "quick")
	if err := g.Select(nil, []string{"batch=1"}); err != nil {
		t.Fatal(err)
	}
	if again := mustGrid(t, "quick"); len(again.Cells) == len(g.Cells) {
		t.Errorf("%d cells after somebody else's --only", len(again.Cells))
	}
}
