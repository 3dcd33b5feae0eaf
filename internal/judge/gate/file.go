package gate

import (
	"bytes"
	"cmp"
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

	"felix/internal/judge/absolute"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/small/typo"
	"felix/internal/small/yamlfile"
)

// File is a parsed gate file, which says what to measure and when to fail. For example:
//
//	grids: [ci-latency, ci-throughput]
//	fail_margin: 0.05 # fail if head is more than 5 % worse
type File struct {
	Name  string   // path of the file
	Why   string   // purpose of the gate; may be empty
	Grids []string // the lists of workloads to measure, by built-in name or file path
	// CostGrids are measured too, as far as the server can run them. Their cases are marked with Cost.
	CostGrids []string
	// Scouts names the grid whose cases are marked with Scout, or is "". If it is among Grids too, they are proved.
	Scouts string
	Long   string        // the grid whose cases are marked with Long, or ""
	Budget time.Duration // the default of --budget; 0 = none
	Pairs  int           // that every case gets, whatever they show; 0 = as many as the verdict needs
	Only   []string      // optional workload filters, such as "fanout=10" or "fanout=1,10"
	Spec   verdict.Spec  // how to judge the results

	// DefaultGrids and DefaultScouts say that these are the default gate's, and not the user's choice.
	DefaultGrids, DefaultScouts bool
	// Omits lists the parts of the default gate that a user's file has lost by naming its own grids.
	Omits []string
}

// loadFile reads and parses the named gate file. See ParseFile.
func loadFile(name string, now time.Time) (*File, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("gate: %w", err)
	}
	return ParseFile(name, text, now)
}

// FindFile is loadFile, but falls back on builtIn if there is no file of that name.
func FindFile(name string, builtIn func(name string) (file string, text []byte), now time.Time) (*File, error) {
	if info, err := os.Stat(name); err != nil || info.IsDir() {
		if file, text := builtIn(name); text != nil {
			g, err := ParseFile(file, text, now)
			if err == nil {
				g.Omits = nil // it lacks nothing by accident
			}
			return g, err
		}
	}
	return loadFile(name, now)
}

// ParseFile parses a gate from YAML. Missing keys are those of the default gate, unless the text names
// grids: then they get the defaults of package verdict. Unknown keys and
// invalid values are errors, which are prefixed with name. now decides which waivers have expired.
func ParseFile(name string, text []byte, now time.Time) (*File, error) {
	root, err := yamlfile.Root(text, name, "write a gate as lines of key: value, such as grids: [ci-latency]")
	if err != nil {
		return nil, err
	}
	g, err := parse(root, now)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	g.Name = name
	return g, nil
}

func parse(root *yaml.Node, now time.Time) (*File, error) {
	if root == nil {
		return nil, errors.New("the file is empty: want at least one key, such as grids or waivers")
	}
	if err := checkKeys(root, "a gate", keysOf[file]()); err != nil {
		return nil, err
	}
	f, err := inheritedBy(root)
	if err != nil {
		return nil, err
	}
	if err := root.Decode(&f.file); err != nil {
		return nil, err
	}
	if len(f.Metrics) > 0 && !hasKey(root, "watch") { // whoever names the metrics wants no others
		f.Watch = false
	}
	if len(f.Grids)+len(f.CostGrids) == 0 {
		return nil, errors.New("grids is empty: name the grids to measure, or leave the key out for those of the default gate")
	}
	if f.Pairs != 0 && (f.Pairs < stat.FewestPairs || f.Pairs > store.MaxTrials) {
		return nil, fmt.Errorf("pairs %d: want %d to %d", f.Pairs, stat.FewestPairs, store.MaxTrials)
	}
	if f.Pairs > 0 && (len(f.Looks) > 0 || f.EarlyLook > 0) {
		return nil, errors.New("pairs cannot be used with looks or early_look")
	}
	spec, err := f.spec(now)
	if err != nil {
		return nil, err
	}
	spec.ChoseInconclusive = hasKey(root, "on_inconclusive")
	spec.SealCommands()
	return &File{
		Why:       strings.Join(strings.Fields(f.Why), " "), // on one line
		Grids:     f.Grids,
		CostGrids: f.CostGrids,
		Scouts:    f.Scouts,
		Long:      f.Long,
		Budget:    time.Duration(f.Budget),
		Pairs:     int(f.Pairs),
		Only:      f.Only,
		Spec:      spec,

		DefaultGrids:  !namesGrids(root),
		DefaultScouts: !namesGrids(root) && !hasKey(root, "scouts"),
		Omits:         omittedBy(root),
	}, nil
}

// file is the YAML form of a gate. Its fields are documented in File and verdict.Spec. Pointer
// fields distinguish an explicit zero from a missing key.
type file struct {
	Why              string             `yaml:"why"`
	Grids            []string           `yaml:"grids"`
	CostGrids        []string           `yaml:"cost_grids"`
	Scouts           string             `yaml:"scouts"`
	Long             string             `yaml:"long"`
	Only             []string           `yaml:"only"`
	Budget           duration           `yaml:"budget"`
	EarlyLook        count              `yaml:"early_look"`
	Looks            []count            `yaml:"looks"`
	Pairs            count              `yaml:"pairs"`
	Alpha            *share             `yaml:"alpha"`
	FailMargin       *share             `yaml:"fail_margin"`
	PassMargin       *share             `yaml:"pass_margin"`
	MaxDropped       *share             `yaml:"max_dropped"`
	Metrics          []string           `yaml:"metrics"`
	Memory           toggle             `yaml:"memory"`
	Watch            toggle             `yaml:"watch"`
	Margins          yaml.Node          `yaml:"margins"`
	Guards           []string           `yaml:"guards"`
	Limits           yaml.Node          `yaml:"limits"`
	Retire           *toggle            `yaml:"retire"`
	AllowMissing     []string           `yaml:"allow_missing"`
	Inconclusive     string             `yaml:"on_inconclusive"`
	Waivers          []waiver           `yaml:"waivers"`
	NoiseFloor       map[string]float64 `yaml:"noise_floor"`
	SentinelOptional toggle             `yaml:"sentinel_optional"` // stored gate files have it; it has no effect
}

// draft is a file on top of what it inherits. Each key replaces the inherited one, but margins do so metric by metric.
type draft struct {
	file
	inheritedMargins verdict.Margins
}

// waiver accepts a known regression of one metric in some cases until an expiry date.
type waiver struct {
	Metric  string `yaml:"metric"`
	Case    string `yaml:"cell"`
	At      string `yaml:"at"`
	Ceiling share  `yaml:"ceiling"` // largest accepted regression: 0.3 means 30 % worse
	Reason  string `yaml:"reason"`
	Expiry  string `yaml:"expiry"` // first day on which the waiver no longer applies, such as 2027-01-31
}

// spec converts the file's pass/fail rules to a verdict.Spec and validates them.
func (f *draft) spec(now time.Time) (verdict.Spec, error) {
	s := verdict.Spec{
		Early:      int(f.EarlyLook),
		Memory:     bool(f.Memory),
		Watch:      bool(f.Watch),
		Acks:       len(f.Metrics) == 0,
		Retire:     bool(optional.Or(f.Retire, true)),
		NoiseFloor: f.NoiseFloor,
		Scouting:   f.Scouts != "" && !slices.Contains(f.Grids, f.Scouts),
		Now:        now,

		WithoutFiles: true,
	}
	for _, pairs := range f.Looks {
		s.Looks = append(s.Looks, int(pairs))
	}
	err := cmp.Or(
		setNonZero(&s.Alpha, "alpha", f.Alpha),
		setNonZero(&s.FailMargin, "fail_margin", f.FailMargin),
		setNonZero(&s.PassMargin, "pass_margin", f.PassMargin),
		setNonZero(&s.MaxDropped, "max_dropped", f.MaxDropped),
	)
	if err != nil {
		return s, err
	}
	for _, name := range f.AllowMissing { // that of a case stays as it is
		s.AllowMissing = append(s.AllowMissing, string(metricOf(name)))
	}
	for _, m := range f.Metrics {
		s.Metrics = append(s.Metrics, metricOf(m))
	}
	common := margin{Fail: f.FailMargin, Pass: f.PassMargin}.over(verdict.Margin{Fail: verdict.DefaultFailMargin, Pass: verdict.DefaultPassMargin})
	s.FailMargin, s.PassMargin = common.Fail, common.Pass
	if s.Margins, err = parseMargins(&f.Margins, common, f.inheritedMargins); err != nil {
		return s, err
	}
	for _, text := range f.Guards {
		guards, err := verdict.ParseGuards(text)
		if err != nil {
			return s, fmt.Errorf("guard %q: %w", text, err)
		}
		s.Guards = append(s.Guards, guards...)
	}
	if s.Limits, err = parseLimits(&f.Limits); err != nil {
		return s, err
	}
	if f.Inconclusive != "" {
		if err := s.Inconclusive.UnmarshalText([]byte(f.Inconclusive)); err != nil {
			return s, err
		}
	}
	if s.Waivers, err = parseWaivers(f.Waivers); err != nil {
		return s, err
	}
	_, err = s.Resolve() // validate only; the defaults are filled in when the gate is judged
	return s, err
}

// setNonZero sets field to the value of an optional key, or to 0 if it is missing. A verdict.Spec reads 0
// as "use the default", so an explicit 0 is an error.
func setNonZero(field *float64, key string, value *share) error {
	if value != nil && *value == 0 {
		return fmt.Errorf("%s 0: want more than 0", key)
	}
	*field = float64(optional.OrZero(value))
	return nil
}

func parseWaivers(waivers []waiver) ([]verdict.Waiver, error) {
	var parsed []verdict.Waiver
	for i, w := range waivers {
		expiry, err := time.Parse(time.DateOnly, w.Expiry)
		if err != nil {
			return nil, fmt.Errorf("waiver %d: expiry %q: want a day such as 2027-01-31", i+1, w.Expiry)
		}
		metric := runrecord.Metric(w.Metric) // an unknown one is for the spec to refuse
		if found, err := absolute.MetricsNamed(w.Metric); err == nil {
			metric = found[0] // whose waiver covers all of that label
		}
		parsed = append(parsed, verdict.Waiver{
			Metric:  metric,
			Case:    w.Case,
			At:      strings.Join(strings.Fields(w.At), " "),
			Ceiling: float64(w.Ceiling),
			Reason:  w.Reason,
			Expiry:  expiry,
		})
	}
	return parsed, nil
}

// checkKeys returns an error if the mapping n, or a waiver in it, has an unknown key. Unlike the
// check of the YAML decoder, it suggests the nearest valid key. subject describes n in error
// messages, for example "a gate".
func checkKeys(n *yaml.Node, subject string, validKeys []string) error {
	if n.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: %s: want lines of key: value", n.Line, subject)
	}
	for i := 0; i+1 < len(n.Content); i += 2 { // keys and values alternate
		key, value := n.Content[i], n.Content[i+1]
		if !slices.Contains(validKeys, key.Value) {
			return unknownKeyError(key, subject, validKeys)
		}
		if key.Value == "waivers" && value.Kind == yaml.SequenceNode {
			for _, w := range value.Content {
				if err := checkKeys(w, "a waiver", keysOf[waiver]()); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func unknownKeyError(key *yaml.Node, subject string, validKeys []string) error {
	hint := ""
	if nearest := typo.Nearest(key.Value, validKeys); nearest != "" {
		hint = fmt.Sprintf(" (nearest: %s)", nearest)
	}
	return fmt.Errorf("line %d: unknown key %q of %s%s", key.Line, key.Value, subject, hint)
}

// keysOf returns the YAML keys of the struct type T. Every field must have a yaml tag.
func keysOf[T any]() []string {
	t := reflect.TypeFor[T]()
	var keys []string
	for i := range t.NumField() {
		keys = append(keys, t.Field(i).Tag.Get("yaml"))
	}
	return keys
}

// NoiseFloorFile is the name of the file that records how much each metric varies on a machine when
// the code has not changed. A gate that is given the file tolerates differences within this noise.
//
// The command "matrix aa" measures the noise by comparing a build with itself, and writes the file
// to the directory of its results.
const NoiseFloorFile = "noise-floor.yml"

// LoadNoiseFloor reads a noise floor. name is either the file or the directory that contains it.
func LoadNoiseFloor(name string) (verdict.NoiseFloor, error) {
	filename := name
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		filename = filepath.Join(name, NoiseFloorFile)
	}
	text, err := os.ReadFile(filename)
	if err != nil {
		return nil, err
	}
	floor, err := parseNoiseFloor(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filename, err)
	}
	return floor, nil
}

// parseNoiseFloor parses and validates the YAML form of a noise floor. The only key allowed is
// noise_floor, so that the text can also be pasted into a gate file.
func parseNoiseFloor(text []byte) (verdict.NoiseFloor, error) {
	var doc struct {
		NoiseFloor map[string]float64 `yaml:"noise_floor"`
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err := d.Decode(&doc); err != nil && !errors.Is(err, io.EOF) { // an empty file is reported below
		return nil, err
	}
	if len(doc.NoiseFloor) == 0 {
		return nil, errors.New("noise_floor is missing")
	}
	// Validate the values by the same rules as in a gate file.
	spec := verdict.Spec{NoiseFloor: doc.NoiseFloor}
	if _, err := spec.Resolve(); err != nil {
		return nil, err
	}
	return spec.NoiseFloor.Sealed(), nil
}
