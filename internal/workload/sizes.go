package workload

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"gopkg.in/yaml.v3"

	"felix/internal/settings"
)

// Sizes holds the options of a benchmark run that do not define the workload itself: how much to measure, timeouts, the
// random seed and sampling intervals. Each field corresponds to the flag of the same name in latencydemo, the benchmark
// command. A zero or nil field selects the flag's default.
type Sizes struct {
	Total           int64          `json:"total,omitempty"`             // messages to measure, over all publishers; 0 = auto
	Duration        time.Duration  `json:"duration_ns,omitempty"`       // maximum measurement time; 0 = no limit
	Warmup          *int64         `json:"warmup,omitempty"`            // warm-up messages, over all publishers; nil = auto
	SendWindow      int64          `json:"send_window_bytes,omitempty"` // flow-control window of the broker's connections
	MaxDeliveries   int64          `json:"max_deliveries,omitempty"`    // maximum deliveries if Total is auto
	AllowUndersized bool           `json:"allow_undersized,omitempty"`  // a too-short throughput run is only a warning
	IdleTimeout     time.Duration  `json:"idle_timeout_ns,omitempty"`   // maximum wait for a delivery
	Seed            *uint64        `json:"seed,omitempty"`              // for payloads and random send times
	ConnStats       *time.Duration `json:"conn_stats_ns,omitempty"`     // interval of connection statistics; 0 = only at the end
	TraceEvery      *int64         `json:"trace_every,omitempty"`       // trace one message in N; 0 = none, nil = auto
}

// Defaults of Sizes fields.
const (
	DefaultIdleTimeout = 5 * time.Second
	DefaultSeed        = 1
	DefaultConnStats   = 250 * time.Millisecond
)

// sizeOption describes one field of Sizes and implements Value for it. Command-line flags and grid files (YAML lists of
// benchmark cases) both set the field through its sizeOption, so they accept the same values.
type sizeOption struct {
	key         string // name in grid files; the flag has hyphens instead of underscores
	help        string // help text of the flag
	valueType   string // format of the value, for the help text
	defaultText string // the value that applies if the field is not set
	isFactor    bool   // a grid may list several values and compare them
	field       sizeField
}

// options returns one sizeOption per field of z, bound to that field.
func (z *Sizes) options() []sizeOption {
	return []sizeOption{
		{key: "total", help: "messages to measure; auto: enough for a valid run", isFactor: true,
			valueType: "auto|N", defaultText: "auto", field: plainField(&z.Total, atLeast(1, parseNumber))},
		{key: "duration", help: "time to measure, as 10s or 1m; --total can end it earlier", isFactor: true,
			valueType: "duration", field: plainField(&z.Duration, atLeast(1, parseDuration))},
		{key: "warmup", help: "messages before the measurement; auto: until connections have settled",
			valueType: "auto|N", defaultText: "auto", field: pointerField(&z.Warmup, atLeast(0, parseNumber))},
		{key: "send_window", help: "receive window of the broker's connections; 64MiB by default",
			valueType: "bytes", field: plainField(&z.SendWindow, parseSendWindow)},
		{key: "max_deliveries", help: "with --total auto: stop after this many deliveries",
			valueType: "int", defaultText: fmt.Sprint(DefaultMaxDeliveries),
			field: plainField(&z.MaxDeliveries, atLeast(1, parseNumber))},
		{key: "allow_undersized", help: "warn instead of failing when a throughput run is too small",
			valueType: "bool", field: plainField(&z.AllowUndersized, parseBool)},
		{key: "idle_timeout", help: "end the run after this time without a delivery",
			valueType: "duration", defaultText: DefaultIdleTimeout.String(),
			field: plainField(&z.IdleTimeout, atLeast(1, parseDuration))},
		{key: "seed", help: "seed of the payload bytes and of Poisson arrivals",
			valueType: "uint", defaultText: fmt.Sprint(DefaultSeed), field: pointerField(&z.Seed, parseSeed)},
		{key: "conn_stats", help: "interval of connection statistics; 0 = only at the end", isFactor: true,
			valueType: "duration", defaultText: DefaultConnStats.String(),
			field: pointerField(&z.ConnStats, atLeast(0, parseDuration))},
		{key: "trace_every", help: "follow one message in N through its stages; 0 = none", isFactor: true,
			valueType: "auto|N", defaultText: "auto", field: pointerField(&z.TraceEvery, atLeast(0, parseNumber))},
	}
}

// Vars returns the flags that set these sizes.
func (z *Sizes) Vars() []Flag {
	var flags []Flag
	for _, s := range z.options() {
		flags = append(flags, Flag{withHyphens(s.key), s.help, s})
	}
	return flags
}

func (s sizeOption) String() string { return cmp.Or(s.field.text(), s.defaultText) }
func (s sizeOption) Type() string   { return s.valueType }

// Set parses text into the field. If the option defaults to "auto", that word resets the field.
func (s sizeOption) Set(text string) error {
	if s.defaultText != "auto" {
		return s.field.set(text)
	}
	if text == "auto" {
		s.field.reset()
	} else if err := s.field.set(text); err != nil {
		return fmt.Errorf("%w, or auto", err)
	}
	return nil
}

// SizeFactors names the options for which a grid may list several values, to run each of them. sizeKeys names all options.
// A grid can give any of them a single value under `sizes:`.
var SizeFactors, sizeKeys = listSizes()

func listSizes() (factors, keys []string) {
	for _, s := range new(Sizes).options() {
		keys = append(keys, s.key)
		if s.isFactor {
			factors = append(factors, s.key)
		}
	}
	return factors, keys
}

// lookup returns the option with the given key, which must be in sizeKeys.
func (z *Sizes) lookup(key string) sizeOption { return z.options()[slices.Index(sizeKeys, key)] }

// Args returns the latencydemo flags that reproduce z. Unset fields are omitted.
func (z Sizes) Args() []string {
	var args []string
	for _, s := range z.options() {
		switch flag := "--" + withHyphens(s.key); s.field.text() {
		case "": // not set
		case "true": // a boolean flag takes no value
			args = append(args, flag)
		default:
			args = append(args, flag, s.field.text())
		}
	}
	return args
}

// level returns the value of one of SizeFactors as a grid spells it, or "" if it is not set.
func (z Sizes) level(factor string) string {
	s := z.lookup(factor)
	if s.defaultText == "auto" {
		return s.String()
	}
	return s.field.text()
}

// sizes parses the `sizes:` mapping of a grid file. It returns z with the listed keys overridden.
func (d document) sizes(n *yaml.Node, z Sizes) (Sizes, error) {
	entries, err := d.mapping(n, "sizes", sizeKeys)
	if err != nil {
		return z, err
	}
	for _, e := range entries {
		text, err := d.scalar(e.value, e.key)
		if err != nil {
			return z, err
		}
		if err := z.lookup(e.key).Set(text); err != nil {
			return z, d.errorAt(e.value, "", "%s %q: %v", e.key, text, err)
		}
	}
	return z, nil
}

// sizeField gives access to a field of Sizes, whatever its type.
type sizeField struct {
	text  func() string // "" if the field is not set
	set   func(text string) error
	reset func() // sets the default
}

// plainField returns the accessors for a field whose zero value means "not set".
func plainField[T comparable](p *T, parse func(string) (T, error)) sizeField {
	var zero T
	f := sizeField{reset: func() { *p = zero }}
	f.set = func(text string) (err error) {
		*p, err = parse(text)
		return err
	}
	f.text = func() string {
		if *p == zero {
			return ""
		}
		return fmt.Sprint(*p)
	}
	return f
}

// pointerField returns the accessors for a field in which 0 is a valid value and nil means "not set".
func pointerField[T any](p **T, parse func(string) (T, error)) sizeField {
	f := sizeField{reset: func() { *p = nil }}
	f.set = func(text string) error {
		v, err := parse(text)
		*p = &v
		return err
	}
	f.text = func() string {
		if *p == nil {
			return ""
		}
		return fmt.Sprint(**p)
	}
	return f
}

// atLeast returns a parser that rejects values below minimum.
func atLeast[T any](minimum T, parse func(text string, minimum T) (T, error)) func(string) (T, error) {
	return func(text string) (T, error) { return parse(text, minimum) }
}

func parseSendWindow(text string) (int64, error) {
	const minSendWindow = 1 << 20
	n, err := settings.ParseSize(text)
	if err == nil && n < minSendWindow {
		err = errors.New("want at least 1MiB")
	}
	return n, err
}

func parseBool(text string) (bool, error) {
	on, err := strconv.ParseBool(text)
	if err != nil {
		return false, errors.New("want true or false")
	}
	return on, nil
}

func parseSeed(text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || strconv.FormatUint(n, 10) != text { // 010 could mean 8 or 10
		return 0, errors.New("want a whole number, at least 0")
	}
	return n, nil
}
