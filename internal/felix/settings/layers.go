package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"felix/internal/small/yamlfile"
)

// Layers holds the sources from which LoadAll reads settings. They are listed from lowest to
// highest precedence, and all of them override the defaults.
type Layers struct {
	Presets   []Layer  // built-in sets of settings, such as profiles; the last one wins
	YAML      []byte   // contents of the user's file
	YAMLName  string   // name of the file in errors and origins; "yaml" if empty
	Environ   []string // like os.Environ; only FELIX_* variables are used
	Sets      []string // "key=value" from flags, for every section that has the key; the last one wins
	Overrides []Set    // like Sets, but each can name its section and its origin
}

// Layer is a named YAML document. Its Name, such as "profile balanced", is recorded as the origin of its values.
type Layer struct {
	Name string
	YAML []byte
}

// Set assigns an unparsed value to one key.
type Set struct {
	Section    string // "broker", "client" or "transport"; "" = every section that has the key
	Key, Value string
	From       string // origin to record for the value; "flag" if empty
}

// Origin is a value and its source: "default", "yaml FILE:LINE", "env NAME", "flag", or the name of
// a Layer or Set.
type Origin struct {
	Value any    `json:"value"` // string, int64, bool, []string or map[string]string
	From  string `json:"from"`
}

// Defaults fills the targets with the default values.
func Defaults(targets ...any) (*Resolved, error) { return LoadAll(Layers{}, targets...) }

// LoadAll fills the targets from the layers and returns every value with its origin. The targets
// are pointers to Broker, Client and Transport, each at most once.
//
// LoadAll returns an *Error for:
//   - a key in YAML or in a [Set] that no target has;
//   - an unknown FELIX_* variable. Variables of sections that are not among the targets are
//     ignored, because all programs share one environment;
//   - a value of the wrong type or outside its bounds.
//
// On error the targets are unchanged.
func LoadAll(l Layers, targets ...any) (*Resolved, error) {
	ld, err := newLoader(targets)
	if err != nil {
		return nil, err
	}
	// Each step overrides the values of the steps before it.
	if err := ld.readDefaults(); err != nil {
		return nil, err
	}
	if err := ld.readPresets(l.Presets); err != nil {
		return nil, err
	}
	if err := ld.readUserYAML(l.YAML, cmp.Or(l.YAMLName, "yaml")); err != nil {
		return nil, err
	}
	if err := ld.readEnviron(l.Environ); err != nil {
		return nil, err
	}
	if err := ld.readFlags(l.Sets); err != nil {
		return nil, err
	}
	for _, s := range l.Overrides {
		if err := ld.readSet(s); err != nil {
			return nil, err
		}
	}
	return ld.finish()
}

// readPresets applies the presets in order. The origin of each value is the name of its preset.
func (ld *loader) readPresets(presets []Layer) error {
	for _, preset := range presets {
		originOf := func(int) string { return preset.Name }
		if err := ld.readYAML(preset.YAML, preset.Name, originOf); err != nil {
			return err
		}
	}
	return nil
}

// readUserYAML applies the user's file. The origin of each value names the file and the line.
func (ld *loader) readUserYAML(data []byte, file string) error {
	originOf := func(line int) string { return "yaml " + yamlfile.Position(file, line) }
	return ld.readYAML(data, file, originOf)
}

// readFlags applies "key=value" assignments in order.
func (ld *loader) readFlags(assignments []string) error {
	for _, kv := range assignments {
		s, err := ParseSet(kv)
		if err != nil {
			return err
		}
		if err := ld.readSet(s); err != nil {
			return err
		}
	}
	return nil
}

// ConfigEnv is the variable that names the YAML file if no flag does.
const ConfigEnv = "FELIX_BROKER_CONFIG"

// LayersFor returns Layers with the environment and the user's YAML file. If flagFile is "", the
// path is taken from the ConfigEnv variable. If that is unset too, there is no YAML layer. A file
// that is named but cannot be read is an error.
func LayersFor(flagFile string, environ []string) (Layers, error) {
	l := Layers{Environ: environ}
	file := flagFile
	where := "" // position for errors
	if flagFile == "" {
		file = lastValue(environ, ConfigEnv)
		where = ConfigEnv
	}
	if file == "" {
		return l, nil
	}
	data, err := os.ReadFile(file)
	if err != nil {
		hint := "make the file readable"
		if errors.Is(err, fs.ErrNotExist) {
			hint = "name an existing file, or none to use the defaults"
		}
		return l, &Error{Where: where, What: fmt.Sprintf("settings file: %v", err), Hint: hint}
	}
	l.YAML = data
	l.YAMLName = file
	return l, nil
}

// lastValue returns the last value that environ gives the named variable, or "" if there is none.
func lastValue(environ []string, name string) string {
	value := ""
	for _, kv := range environ {
		if v, ok := strings.CutPrefix(kv, name+"="); ok {
			value = v
		}
	}
	return value
}

// ParseSet splits "key=value" at the first '='. The value may be empty or contain further '='. The
// key must not be empty or contain spaces.
func ParseSet(kv string) (Set, error) {
	key, value, ok := strings.Cut(kv, "=")
	isSpaceOrControl := func(r rune) bool { return r <= ' ' }
	if !ok || key == "" || strings.ContainsFunc(key, isSpaceOrControl) {
		return Set{}, &Error{
			What: fmt.Sprintf("%q is no setting", kv),
			Hint: "write key=value, such as subscriber_queue_capacity=512",
		}
	}
	return Set{Key: key, Value: value}, nil
}
