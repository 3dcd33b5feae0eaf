package grid_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
)

// Each factor is given its default, as a flag and as a key of a grid, in cases of every sort.
func TestAGivenDefaultIsUsedOrRefused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "body")
	if err := os.WriteFile(file, make([]byte, 100), 0o600); err != nil {
		t.Fatal(err)
	}
	// The factors whose default each case refuses. It must run with that of any other.
	for levels, want := range map[string]string{
		"load=closed":                            "arrival",
		"rate=100":                               "inflight",
		"batch=64":                               "arrival inflight",
		"burst=100":                              "arrival inflight",
		"reply=true":                             "arrival",
		"fanout=0":                               "arrival",
		"slow=*:5ms":                             "arrival",
		"tenants=a:100":                          "inflight",
		"system=jetstream rate=max":              "transport arrival inflight",
		"system=nats rate=100":                   "transport inflight",
		"payload_mix=100:1,200:1":                "payload arrival",
		"payload_file=" + file:                   "payload payload_random payload_pool arrival",
		"probe=echo":                             "arrival",
		"probe=relay transport=tcp publishers=2": "arrival inflight pub_conns",
	} {
		for form, cellOf := range map[string]func([]grid.Level) (workload.PlannedCase, error){"flag": cellOfFlags, "key": cellOfKeys} {
			var base []grid.Level
			for word := range strings.FieldsSeq(levels) {
				factor, text, _ := strings.Cut(word, "=")
				base = append(base, grid.Level{Factor: factor, Text: text})
			}
			var refused []string
			for _, f := range workload.Factors {
				level := cmp.Or(f.Initial, f.Level(new(workload.Case)))
				if level == "" || strings.Contains(" "+levels, " "+f.Name+"=") {
					continue
				}
				cell, err := cellOf(append(base, grid.Level{Factor: f.Name, Text: level}))
				leftToUs := level == "auto" || f.Name == "sub_conns"
				switch {
				case err != nil:
					refused = append(refused, f.Name)
				case !leftToUs && cell.Level(f.Name) != level, f.Name == "inflight" && cell.Case.Load != workload.LoadClosed:
					t.Errorf("%s with the %s %s=%s runs as %s", levels, form, f.Name, level, cell.Key())
				}
			}
			if diff := gocmp.Diff(want, strings.Join(refused, " ")); diff != "" {
				t.Errorf("%s refuses, as a %s (-want +got):\n%s", levels, form, diff)
			}
		}
	}
}

func cellOfFlags(levels []grid.Level) (workload.PlannedCase, error) {
	return firstCell(grid.Single("flags"), grid.Choice{Flags: levels})
}

func cellOfKeys(levels []grid.Level) (workload.PlannedCase, error) {
	text := "why: a test\nblocks:\n  - base:\n"
	for _, l := range levels {
		text += fmt.Sprintf("      %s: %q\n", l.Factor, l.Text)
	}
	g, err := grid.Read("g.yml", []byte(text))
	if err != nil {
		return workload.PlannedCase{}, err
	}
	return firstCell(g, grid.Choice{})
}

func firstCell(g *grid.Grid, c grid.Choice) (workload.PlannedCase, error) {
	if err := g.Choose(c); err != nil {
		return workload.PlannedCase{}, err
	}
	return g.Cells[0], nil
}

func TestPayloadOfAFileGivesWayToATypedMix(t *testing.T) {
	for _, c := range []grid.Choice{
		{Set: []string{"payload_mix=50-150:1"}},
		{Flags: []grid.Level{{Factor: "payload_mix", Text: "50-150:1"}}},
	} {
		g, err := grid.Read("g.yml", []byte("why: a test\nblocks:\n  - base: {payload: 256}\n"))
		if err != nil {
			t.Fatal(err)
		}
		if cell, err := firstCell(g, c); err != nil || cell.Case.Payload != 100 {
			t.Errorf("%+v: payload %d, error %v; want 100", c, cell.Case.Payload, err)
		}
	}
}

func TestVariablesAreFactors(t *testing.T) {
	for _, tt := range []struct {
		choice  grid.Choice
		want    []string
		refusal string
	}{
		{want: []string{"env.OPTS=***1", "env.OPTS=***2"}},
		{choice: grid.Choice{Set: []string{"env.OPTS=x", "env.GOGC=100,10"}}, want: []string{"env.GOGC=100", "env.GOGC=10"}},
		{choice: grid.Choice{Only: []string{"env.OPTS=-c"}}, want: []string{"env.OPTS=***2"}},
		{choice: grid.Choice{Only: []string{"env.OPTS=***1"}}, want: []string{"env.OPTS=***1"}},
		{choice: grid.Choice{Set: []string{"env.OPTS=always,no,4KiB,s3cret"}}, want: []string{"env.OPTS=always", "env.OPTS=no", "env.OPTS=4KiB", "env.OPTS=***"}},
		{
			choice: grid.Choice{Set: []string{"env.OPTS=hunter"}}, // which is not compared
			want:   []string{"payload=256 batch=1 fanout=1 load=closed acks=per_message awake=on waits=delivery env.OPTS=***"},
		},
		{choice: grid.Choice{Set: []string{"env.1X=1"}}, refusal: "cannot be set"},
		{choice: grid.Choice{Set: []string{"env.OPTS=1", "env.PW=a,b"}}, want: []string{"env.PW=***1", "env.PW=***2"}},
		{choice: grid.Choice{Set: []string{"env.OPTS=postgres://me:s3cret@db,none"}}, want: []string{"env.OPTS=***", "env.OPTS=none"}},
	} {
		g, err := grid.Read("g.yml", []byte("why: a test\nblocks:\n  - factors: {env.OPTS: [-a -b, -c]}\n"))
		if err != nil {
			t.Fatal(err)
		}
		if err := g.Choose(tt.choice); err != nil || tt.refusal != "" {
			if err == nil || tt.refusal == "" || !strings.Contains(err.Error(), tt.refusal) {
				t.Errorf("%+v: error %v, want %q", tt.choice, err, tt.refusal)
			}
			continue
		}
		var names []string
		for _, c := range g.Cells {
			if names = append(names, c.Name); !strings.Contains(c.Key(), c.Name) {
				t.Errorf("the key %s lacks %s", c.Key(), c.Name)
			}
		}
		if diff := gocmp.Diff(tt.want, names); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", tt.choice, diff)
		}
	}
}
