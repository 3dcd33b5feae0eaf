// Package presets embeds the built-in benchmark configuration, which is kept in YAML files next to this one:
//   - profiles, which are named sets of broker, client and transport settings;
//   - grids, which are sets of benchmark cases;
//   - the gate, which holds the rules for deciding whether a change is a performance regression.
package presets

import (
	"bytes"
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	"gopkg.in/yaml.v3"

	"felix/internal/plan/grid"
	"felix/internal/small/typo"
)

//go:embed profiles.yml
var profilesYAML []byte

// Profile is a named set of settings. Its maps hold keys and values as they are written on the command line.
type Profile struct {
	Why       string            `yaml:"why"` // the purpose of the profile
	Broker    map[string]string `yaml:"broker"`
	Client    map[string]string `yaml:"client"`
	Transport map[string]string `yaml:"transport"`
}

// loadProfiles parses profiles.yml on first use and returns the profiles by name.
var loadProfiles = sync.OnceValues(func() (map[string]Profile, error) {
	var profiles map[string]Profile
	decoder := yaml.NewDecoder(bytes.NewReader(profilesYAML))
	decoder.KnownFields(true)
	if err := decoder.Decode(&profiles); err != nil {
		return nil, fmt.Errorf("presets/profiles.yml: %w", err)
	}
	return profiles, nil
})

// ProfileNames returns the names of the profiles in alphabetical order.
func ProfileNames() []string {
	all, err := loadProfiles()
	if err != nil {
		return nil // the embedded file is broken; LookupProfile reports the error
	}
	return slices.Sorted(maps.Keys(all))
}

// LookupProfile returns the named profile. If the name is unknown, the error lists the valid names.
func LookupProfile(name string) (Profile, error) {
	all, err := loadProfiles()
	if err != nil {
		return Profile{}, err
	}
	p, ok := all[name]
	if !ok {
		return Profile{}, fmt.Errorf("profile %q: want one of %s", name, strings.Join(ProfileNames(), ", "))
	}
	return p, nil
}

// Model returns a model that estimates how long benchmark runs take, using the flow-control windows of the built-in
// profiles.
func Model() *grid.DurationModel {
	profiles, _ := loadProfiles() // empty if the embedded file is broken; LookupProfile reports the error
	transportByProfile := map[string]map[string]string{}
	for name, profile := range profiles {
		transportByProfile[name] = profile.Transport
	}
	return grid.NewModel(transportByProfile)
}

// gridFiles holds one file per grid. The name of a grid is its path without gridSuffix.
//
//go:embed brokers.yml ceiling.yml fast.yml latency-matrix.yml map.yml mqtt-suite.yml overload.yml default.yml quick.yml
//go:embed ci-capacity.yml ci-crowded.yml ci-latency.yml ci-long.yml ci-saturate.yml ci-scouts.yml ci-thorough.yml ci-throughput.yml
//go:embed investigate
var gridFiles embed.FS

const gridSuffix = ".yml"

// GridNames returns the names of the built-in grids in alphabetical order, such as "quick" and "investigate/payload".
func GridNames() []string {
	var names []string
	// Embedded files can always be read, so there are no errors to handle.
	_ = fs.WalkDir(gridFiles, ".", func(path string, _ fs.DirEntry, _ error) error {
		if name, isGrid := strings.CutSuffix(path, gridSuffix); isGrid {
			names = append(names, name)
		}
		return nil
	})
	return names
}

// Grid returns a fresh copy of the named built-in grid. If the name is unknown, the error lists the valid names and
// suggests the nearest one.
func Grid(name string) (*grid.Grid, error) {
	file, data, err := GridFile(name)
	if err != nil {
		return nil, err
	}
	return ParseGrid(file, data)
}

// GridFile is like Grid, but returns the name and the text of the grid's file.
func GridFile(name string) (file string, data []byte, err error) {
	if names := GridNames(); !slices.Contains(names, name) {
		return "", nil, unknownGridError(name, names)
	}
	if data, err = gridFiles.ReadFile(name + gridSuffix); err != nil {
		return "", nil, fmt.Errorf("grid %s: %w", name, err)
	}
	return "presets/" + name + gridSuffix, data, nil
}

func unknownGridError(name string, known []string) error {
	suggestion := ""
	if nearest := typo.Nearest(name, known); nearest != "" {
		suggestion = fmt.Sprintf(" (nearest: %s)", nearest)
	}
	return fmt.Errorf("grid %q: want one of %s, or a file%s", name, strings.Join(known, ", "), suggestion)
}

// ParseGrid parses a grid file, which may also use the built-in publisher layouts and profiles. An unknown
// name is reported with its line number.
func ParseGrid(name string, data []byte) (*grid.Grid, error) {
	levels, err := sharedLevels()
	if err != nil {
		return nil, err
	}
	return grid.Parse(name, data, levels)
}

// ReadGrid is like ParseGrid, but the grid has no cells until its method Choose has told it their server.
func ReadGrid(name string, data []byte) (*grid.Grid, error) {
	levels, err := sharedLevels()
	if err != nil {
		return nil, err
	}
	return grid.Read(name, data, levels)
}

//go:embed publishers.yml
var publishersYAML []byte

// sharedLevels returns the names that every grid may use without defining them: the profiles, and
// the publisher layouts in publishers.yml, such as P4_hash.
var sharedLevels = sync.OnceValues(func() (grid.Levels, error) {
	layouts, err := grid.ParseLevels("presets/publishers.yml", publishersYAML)
	if err != nil {
		return grid.Levels{}, err
	}
	return layouts.WithProfiles(ProfileNames()...), nil
})

//go:embed gate.yml
var gateYAML []byte

// GateFileName is the file name under which the built-in gate appears in error messages.
const GateFileName = "presets/gate.yml"

// Gate returns the YAML text of the built-in gate, which package gate parses.
func Gate() []byte { return slices.Clone(gateYAML) }

//go:embed thorough.yml history.yml
var namedGates embed.FS

// GateNamed returns the file name and the YAML text of a built-in gate other than the default one: "thorough" or "history".
// For any other name the text is nil.
func GateNamed(name string) (file string, text []byte) {
	text, err := namedGates.ReadFile(name + ".yml")
	if err != nil {
		return "", nil
	}
	return "presets/" + name + ".yml", text
}
