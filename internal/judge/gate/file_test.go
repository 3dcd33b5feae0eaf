package gate_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	grids "felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/presets"
)

func TestBuiltInGate(t *testing.T) {
	g, err := gate.ParseFile(presets.GateFileName, presets.Gate(), now)
	if err != nil {
		t.Fatal(err)
	}
	grid, err := g.Grid(presets.Grid)
	if err != nil {
		t.Fatal(err)
	}
	if len(grid.Cells) != 22 || !grid.Cells[5].Scout || grid.Cells[4].Scout || !grid.Cells[4].Cost || grid.Cells[3].Cost || grid.Digest == "" {
		t.Fatalf("%d cells, digest %q", len(grid.Cells), grid.Digest)
	}
	names := map[string]bool{}
	for _, c := range grid.Cells {
		names[c.Name] = true
	}
	if len(names) != 22 || !names["scout=tail"] || !names["scout=many-streams"] || !names["ci-crowded"] || !names["ci-saturate fanout=10"] {
		t.Errorf("names %v", names)
	}
	s, err := g.Spec.Resolve()
	if err != nil || s.Alpha != 0.05 || s.FailMargin != 0.05 || s.PassMargin != 0.10 || !s.Retire || !s.Memory {
		t.Errorf("spec %+v, %v", s, err)
	}
	s.Cost = []string{grid.Cells[4].Key()}
	var cases []runrecord.Case
	for _, c := range grid.Cells[:5] {
		cases = append(cases, runrecord.Case{Key: c.Key(), Case: c.Case})
	}
	if tests, err := s.Tests(cases); err != nil || s.CheckFeasible(tests) != nil || len(s.Looks) > 0 {
		t.Errorf("%d tests with the looks %v, want a gate that can fail after any pair (%v)", tests, s.Looks, err)
	}
	// Grids without a case at the level in Only are left out.
	g.Only = []string{"fanout=10"}
	withSetting := func(name string) (*grids.Grid, error) {
		found, err := presets.Grid(name)
		if err == nil {
			err = found.Select([]string{"broker.subscriber_queue_capacity=8"}, nil)
		}
		return found, err
	}
	if grid, err = g.Grid(withSetting); err != nil || len(grid.Cells) != 2 || grid.Cells[0].Case.BrokerSet["subscriber_queue_capacity"] != "8" {
		t.Errorf("grid %+v, %v", grid, err)
	}
	g.Only = []string{"fanout=11"}
	if _, err := g.Grid(presets.Grid); err == nil || !strings.Contains(err.Error(), "fanout") {
		t.Errorf("an unknown level: %v", err)
	}
}

func TestWhichGatesScout(t *testing.T) {
	_, thorough := presets.GateNamed("thorough")
	for _, tt := range []struct {
		name             string
		text             []byte
		grids            []string
		scouts, scouting bool
	}{
		{"the default", presets.Gate(), nil, true, true},
		{"other grids keep only the rule", presets.Gate(), []string{"ci-latency"}, false, true},
		{"named among the grids", presets.Gate(), []string{"ci-scouts", "ci-latency"}, true, false},
		{"thorough", thorough, nil, true, false},
		{"a file without the key", []byte("grids: [ci-latency]"), nil, false, false},
	} {
		g, err := gate.ParseFile("g.yml", tt.text, now)
		if err != nil {
			t.Fatal(err)
		}
		if tt.grids != nil {
			g.UseGrids(tt.grids)
		}
		grid, err := g.Grid(presets.Grid)
		if err != nil {
			t.Fatal(err)
		}
		if scouts := grid.Cells[len(grid.Cells)-1].Scout; scouts != tt.scouts || g.Spec.Scouting != tt.scouting {
			t.Errorf("%s: scouts %t and scouting %t, want %t and %t", tt.name, scouts, g.Spec.Scouting, tt.scouts, tt.scouting)
		}
	}
}

func TestWholeFile(t *testing.T) {
	text := `
why: all keys
grids: [fast]
only: [payload=0]
looks: [12, 20]
alpha: 0.1
fail_margin: 0.03
pass_margin: 0.06
max_dropped: 0.1
metrics: [p50_ns]
allow_missing: [x]
guards: [p50 at fanout=10]
retire: false
on_inconclusive: fail
sentinel_optional: true
noise_floor: {p50_ns: 0.04}
waivers: [{metric: p50_ns, cell: c, ceiling: 0.3, reason: known, expiry: 2027-01-31}]
`
	g, err := gate.ParseFile("g.yml", []byte("\ufeff"+strings.ReplaceAll(text, "\n", "\r\n")), now)
	if err != nil {
		t.Fatal(err)
	}
	want := verdict.Spec{
		Looks: []int{12, 20}, Alpha: 0.1, FailMargin: 0.03, PassMargin: 0.06, MaxDropped: 0.1, Metrics: []runrecord.Metric{runrecord.P50},
		WithoutFiles: true, ChoseInconclusive: true,
		Guards:       []verdict.Guard{{Metric: runrecord.P50, Where: []string{"fanout=10"}}},
		AllowMissing: []string{"x"}, Inconclusive: verdict.FailInconclusive, NoiseFloor: verdict.NoiseFloor{"p50_ns": 0.04}, Now: now,
		Waivers: []verdict.Waiver{{Metric: runrecord.P50, Case: "c", Ceiling: 0.3, Reason: "known", Expiry: time.Date(2027, 1, 31, 0, 0, 0, 0, time.UTC)}},
	}
	if d := cmp.Diff(want, g.Spec); d != "" {
		t.Error(d)
	}
}

func TestFileWithoutGridsChangesTheDefault(t *testing.T) {
	for text, change := range map[string]func(*gate.File){
		"on_inconclusive: fail": func(g *gate.File) { g.Spec.Inconclusive, g.Spec.ChoseInconclusive = verdict.FailInconclusive, true },
		"fail_margin: 15%":      func(g *gate.File) { g.Spec.FailMargin, g.Spec.PassMargin = 0.15, 0.15 },
		"fail_margin: 50%": func(g *gate.File) {
			g.Spec.FailMargin, g.Spec.PassMargin = 0.5, 0.5
			for m := range g.Spec.Margins {
				g.Spec.Margins[m] = verdict.Margin{Fail: 0.5, Pass: 0.5}
			}
		},
		"pass_margin: 50%\nmargins: {p99: 10%, rss: {floor: 8MB}}": func(g *gate.File) {
			g.Spec.PassMargin = 0.5
			for m := range g.Spec.Margins {
				g.Spec.Margins[m] = verdict.Margin{Fail: 0.2, Pass: 0.5}
			}
			g.Spec.Margins[runrecord.P99] = verdict.Margin{Fail: 0.1, Pass: 0.1}
			g.Spec.Margins[runrecord.PeakRSSBytes] = verdict.Margin{Fail: 0.2, Pass: 0.5, Floor: 8e6}
		},
		"fail_margin: 8%":             func(g *gate.File) { g.Spec.FailMargin = 0.08 },
		"pass_margin: 3%":             func(g *gate.File) { g.Spec.FailMargin, g.Spec.PassMargin = 0.03, 0.03 },
		"memory: false":               func(g *gate.File) { g.Spec.Memory = false },
		"guards: []":                  func(g *gate.File) { g.Spec.Guards = nil },
		"scouts: ci-scouts":           func(g *gate.File) { g.DefaultScouts = false },
		"scouts: ''":                  func(g *gate.File) { g.Scouts, g.DefaultScouts, g.Spec.Scouting = "", false, false },
		"margins: {p99: {fail: 25%}}": func(g *gate.File) { g.Spec.Margins[runrecord.P99] = verdict.Margin{Fail: 0.25, Pass: 0.3} },
	} {
		want, err := gate.ParseFile("g.yml", presets.Gate(), now)
		if err != nil {
			t.Fatal(err)
		}
		want.DefaultGrids, want.DefaultScouts, want.Spec.ChoseInconclusive = true, true, false
		change(want)
		got, err := gate.ParseFile("g.yml", []byte(text), now)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: error %v (-want +got):\n%s", text, err, diff)
		}
	}
}

func TestValuesAsInFlags(t *testing.T) {
	plain, err := gate.ParseFile("g.yml", []byte("grids: [fast]\nfail_margin: 0.07\nlooks: [20]\nsentinel_optional: true"), now)
	if err != nil {
		t.Fatal(err)
	}
	typed, err := gate.ParseFile("g.yml", []byte("grids: [fast]\nfail_margin: 7 %\nlooks: ['20']\nsentinel_optional: 'TRUE'"), now)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(plain, typed); diff != "" {
		t.Error(diff)
	}
}

func TestBrokenFiles(t *testing.T) {
	for _, tt := range []struct{ why, text, want string }{
		{"nothing", "# only talk", "empty"},
		{"no grids", "grids: []", "grids is empty"},
		{"a key", "grids: [fast]\nloks: [20]", `line 2: unknown key "loks" of a gate (nearest: looks)`},
		{"a key of a waiver", "grids: [fast]\nwaivers:\n  - {metrc: p50_ns}", `line 3: unknown key "metrc" of a waiver (nearest: metric)`},
		{"no mapping", "- 1", "want lines of key: value"},
		{"a second document", "grids: [fast]\n---\nlooks: [3]", "more than one YAML document"},
		{"no number", "grids: [fast]\nalpha: much", "line 2"},
		{"zero, which would mean the default", "grids: [fast]\nfail_margin: 0", "fail_margin 0: want more than 0"},
		{"margins the wrong way round", "grids: [fast]\nfail_margin: 0.2\npass_margin: 0.1", "pass_margin 0.1: want at least fail_margin, 0.2"},
		{"a guard that is no metric", "grids: [fast]\nguards: [speed]", "unknown metric"},
		{"looks out of order", "grids: [fast]\nlooks: [20, 12]", "looks"},
		{"an unknown metric", "grids: [fast]\nmetrics: [speed]", "unknown metric"},
		{"on_inconclusive", "grids: [fast]\non_inconclusive: shrug", "neutral, fail or pass"},
		{"no day", "grids: [fast]\nwaivers: [{metric: p50_ns, cell: c, ceiling: 0.3, reason: r, expiry: soon}]", `expiry "soon"`},
		{"a tab", "grids:\n\t- fast", "g.yml:2: the line is indented with a tab"},
		{"a decimal comma", "grids: [fast]\nfail_margin: 7,5%", "write 7.5%"},
		{"no YAML", "grids: [", "g.yml"},
		{"a key twice", "grids: [fast]\ngrids: [quick]", "already"},
	} {
		_, err := gate.ParseFile("g.yml", []byte(tt.text), now)
		if err == nil || !strings.Contains(err.Error(), tt.want) || !strings.HasPrefix(err.Error(), "g.yml:") {
			t.Errorf("%s: error %v, want g.yml and %q", tt.why, err, tt.want)
		}
	}
	g, err := gate.ParseFile("g.yml", []byte("grids: [fsat]"), now)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := g.Grid(presets.Grid); err == nil || !strings.Contains(err.Error(), "nearest: fast") {
		t.Errorf("an unknown grid: %v", err)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte("grids: [fast]\nlooks: [20]\nwaivers: [{metric: p50_ns}]"))
	f.Add([]byte("a: &a [*a]"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if g, err := gate.ParseFile("g.yml", text, now); err == nil && len(g.Grids) == 0 {
			t.Error("a gate without grids")
		}
	})
}

func TestWhichFilesWatch(t *testing.T) {
	for text, want := range map[string]bool{
		"on_inconclusive: fail":       true,
		"watch: false":                false,
		"grids: [fast]":               false,
		"metrics: [p50]":              false,
		"grids: [fast]\nwatch: true":  true,
		"metrics: [p50]\nwatch: true": true,
	} {
		g, err := gate.ParseFile("g.yml", []byte(text), now)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, g.Spec.Watch); diff != "" {
			t.Errorf("%q: %s", text, diff)
		}
	}
}

func TestScoutWithCoresOfItsOwnIsProved(t *testing.T) {
	for cpus, want := range map[workload.CPUs][]string{
		"":                           nil,
		"broker=0-1,pub=0-1,sub=0-1": nil,
		"broker=0-1,pub=2-3,sub=2-3": {"scout=several-cpus"},
	} {
		g, err := gate.DefaultFile(now)
		if err != nil {
			t.Fatal(err)
		}
		merged, err := g.Grid(func(name string) (*grids.Grid, error) {
			found, err := presets.Grid(name)
			for i := 0; err == nil && i < len(found.Cells); i++ {
				found.Cells[i].Case.CPUs = cpus
			}
			return found, err
		})
		if err != nil {
			t.Fatal(err)
		}
		var proved []string
		for _, c := range merged.Cells {
			if c.Proved {
				proved = append(proved, c.Name)
			}
		}
		if diff := cmp.Diff(want, proved); diff != "" {
			t.Errorf("%q (-want +got):\n%s", cpus, diff)
		}
	}
}

func TestAllowMissingKnowsShortNames(t *testing.T) {
	g, err := gate.ParseFile("g.yml", []byte("allow_missing: [p99, p50_ns, payload=256 batch=1]"), now)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"p99_ns", "p50_ns", "payload=256 batch=1"}, g.Spec.AllowMissing); diff != "" {
		t.Error(diff)
	}
}
