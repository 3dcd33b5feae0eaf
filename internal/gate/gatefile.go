// Package gate reads and writes the files of a performance gate, and formats its result. A gate compares two versions of a
// program, base (old) and head (new), and fails if head is slower with statistical significance. The command matrix runs gates,
// and the command analysis judges their saved records again. The statistics are in package verdict.
package gate

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"gopkg.in/yaml.v3"

	"felix/internal/runrecord"
	"felix/internal/settings"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// Gate is a parsed gate file, which says what to measure and when to fail. For example:
//
//	grids: [ci-latency, ci-throughput]
//	looks: [20]       # judge after 20 pairs of measurements
//	fail_margin: 0.05 # fail if head is more than 5 % worse
type Gate struct {
	Name  string       // path of the file
	Why   string       // purpose of the gate; may be empty
	Grids []string     // built-in names or file paths of grids, which are lists of cells (benchmark cases)
	Only  []string     // optional cell filters, such as "fanout=10" or "fanout=1,10"
	Spec  verdict.Spec // how to judge the results
}

// Load reads and parses the named gate file. See Parse.
func Load(name string, now time.Time) (*Gate, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("gate: %w", err)
	}
	return Parse(name, text, now)
}

// Parse parses a gate from YAML. Missing keys get the defaults of package verdict. Unknown keys, invalid values and waivers
// that have expired by the time now are errors. Error messages are prefixed with name.
func Parse(name string, text []byte, now time.Time) (*Gate, error) {
	g, err := parse(text, now)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	g.Name = name
	return g, nil
}

func parse(text []byte, now time.Time) (*Gate, error) {
	text = bytes.TrimPrefix(text, []byte("\xef\xbb\xbf")) // a byte order mark, which some editors write
	d := yaml.NewDecoder(bytes.NewReader(text))
	var doc yaml.Node
	if err := d.Decode(&doc); errors.Is(err, io.EOF) {
		return nil, errors.New("the file is empty: want at least grids")
	} else if err != nil {
		return nil, err
	}
	if err := d.Decode(&yaml.Node{}); !errors.Is(err, io.EOF) {
		return nil, errors.New("the file has more than one YAML document: want one")
	}
	if err := checkKeys(doc.Content[0], "a gate", keysOf(reflect.TypeFor[file]())); err != nil {
		return nil, err
	}
	var f file
	if err := doc.Decode(&f); err != nil {
		return nil, err
	}
	if len(f.Grids) == 0 {
		return nil, errors.New("grids is missing: want the names of the grids to measure")
	}
	spec, err := f.spec(now)
	if err != nil {
		return nil, err
	}
	return &Gate{Why: strings.Join(strings.Fields(f.Why), " "), Grids: f.Grids, Only: f.Only, Spec: spec}, nil
}

// file is the YAML form of a gate. Pointer fields distinguish an explicit zero from a missing key.
type file struct {
	Why              string             `yaml:"why"`
	Grids            []string           `yaml:"grids"`
	Only             []string           `yaml:"only"`
	Looks            []int              `yaml:"looks"`
	Alpha            *float64           `yaml:"alpha"`
	FailMargin       *float64           `yaml:"fail_margin"`
	PassMargin       *float64           `yaml:"pass_margin"`
	MaxDropped       *float64           `yaml:"max_dropped"`
	Metrics          []string           `yaml:"metrics"`
	AllowMissing     []string           `yaml:"allow_missing"`
	Inconclusive     string             `yaml:"on_inconclusive"`
	Waivers          []waiver           `yaml:"waivers"`
	NoiseFloor       map[string]float64 `yaml:"noise_floor"`
	SentinelOptional bool               `yaml:"sentinel_optional"`
}

// waiver accepts a known regression of one metric in one cell until an expiry date.
type waiver struct {
	Metric  string  `yaml:"metric"`
	Cell    string  `yaml:"cell"`
	Ceiling float64 `yaml:"ceiling"` // largest accepted regression: 0.3 means 30 % worse
	Reason  string  `yaml:"reason"`
	Expiry  string  `yaml:"expiry"` // first day on which the waiver no longer applies, such as 2027-01-31
}

// keysOf returns the YAML keys of a struct type. Every field must have a yaml tag.
func keysOf(t reflect.Type) []string {
	var keys []string
	for i := range t.NumField() {
		keys = append(keys, t.Field(i).Tag.Get("yaml"))
	}
	return keys
}

// checkKeys returns an error if the mapping n, or a waiver in it, has an unknown key. keys lists the valid keys of n. subject
// describes n in error messages, for example "a gate".
func checkKeys(n *yaml.Node, subject string, keys []string) error {
	if n.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: %s: want lines of key: value", n.Line, subject)
	}
	for i := 0; i+1 < len(n.Content); i += 2 { // keys and values alternate
		k, v := n.Content[i], n.Content[i+1]
		if !slices.Contains(keys, k.Value) {
			hint := ""
			if nearest := settings.Nearest(k.Value, keys); nearest != "" {
				hint = fmt.Sprintf(" (nearest: %s)", nearest)
			}
			return fmt.Errorf("line %d: unknown key %q of %s%s", k.Line, k.Value, subject, hint)
		}
		if k.Value == "waivers" && v.Kind == yaml.SequenceNode {
			for _, w := range v.Content {
				if err := checkKeys(w, "a waiver", keysOf(reflect.TypeFor[waiver]())); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// spec converts the file's pass/fail rules to a verdict.Spec and validates them.
func (f *file) spec(now time.Time) (verdict.Spec, error) {
	s := verdict.Spec{
		Looks: f.Looks, AllowMissing: f.AllowMissing, NoiseFloor: f.NoiseFloor, SentinelOptional: f.SentinelOptional, Now: now,
	}
	for _, number := range []struct {
		key   string
		value *float64 // nil if the key is missing
		field *float64 // destination in s
	}{
		{"alpha", f.Alpha, &s.Alpha}, {"fail_margin", f.FailMargin, &s.FailMargin},
		{"pass_margin", f.PassMargin, &s.PassMargin}, {"max_dropped", f.MaxDropped, &s.MaxDropped},
	} {
		if number.value == nil {
			continue // the field stays 0, which means the default
		}
		if *number.value == 0 {
			return s, fmt.Errorf("%s 0: want more than 0", number.key)
		}
		*number.field = *number.value
	}
	for _, m := range f.Metrics {
		s.Metrics = append(s.Metrics, runrecord.Metric(m))
	}
	if f.Inconclusive != "" {
		if err := s.Inconclusive.UnmarshalText([]byte(f.Inconclusive)); err != nil {
			return s, err
		}
	}
	for i, w := range f.Waivers {
		expiry, err := time.Parse(time.DateOnly, w.Expiry)
		if err != nil {
			return s, fmt.Errorf("waiver %d: expiry %q: want a day such as 2027-01-31", i+1, w.Expiry)
		}
		s.Waivers = append(s.Waivers, verdict.Waiver{
			Metric: runrecord.Metric(w.Metric), Cell: w.Cell, Ceiling: w.Ceiling, Reason: w.Reason, Expiry: expiry,
		})
	}
	_, err := s.Resolve() // validate only; the defaults are filled in when the gate is judged
	return s, err
}

// Grid merges the gate's grids into one grid of the cells that match g.Only. It fails if no cell matches. find loads a grid by
// name or path. set holds overrides for all cells, such as "payload=256".
func (g *Gate) Grid(find func(name string) (*workload.Grid, error), set ...string) (*workload.Grid, error) {
	merged := &workload.Grid{Name: "gate", Why: g.Why}
	var noMatch error
	for _, name := range g.Grids {
		grid, err := find(g.path(name))
		if err != nil {
			return nil, err
		}
		if err := grid.Select(set, nil); err != nil {
			return nil, err
		}
		if err := grid.Select(nil, g.Only); err != nil {
			noMatch = err // another grid may have a cell that matches
			continue
		}
		for _, c := range grid.Cells {
			if len(g.Grids) > 1 { // cells of different grids may have the same name
				c.Name = grid.Name + " " + c.Name
			}
			merged.Cells = append(merged.Cells, c)
		}
	}
	if len(merged.Cells) == 0 && noMatch != nil {
		return nil, noMatch
	}
	if len(merged.Cells) == 0 {
		return nil, errors.New("no cell matches the key only")
	}
	merged.Digest = workload.Digest(merged.Cells)
	return merged, nil
}

// path resolves the name of a grid file, first against the working directory and then against the gate file's directory. If
// neither file exists, it returns name unchanged, because name may refer to a built-in grid.
func (g *Gate) path(name string) string {
	if _, err := os.Stat(name); err == nil || filepath.IsAbs(name) {
		return name
	}
	nextToGate := filepath.Join(filepath.Dir(g.Name), name)
	if _, err := os.Stat(nextToGate); err != nil {
		return name
	}
	return nextToGate
}
