package workload

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/small/quantity"
)

// Sizes holds the options of a benchmark run that do not define the workload itself: how much to
// measure, timeouts, the random seed and sampling intervals.
//
// Each field corresponds to the flag of the same name in latencydemo, the benchmark command. A zero
// or nil field selects the flag's default. A field is a pointer if 0 is a valid value for it.
type Sizes struct {
	// The length of the run. Messages are counted over all publishers.
	Total           int64         `json:"total,omitempty"`             // messages to measure; 0 = auto
	Duration        time.Duration `json:"duration_ns,omitempty"`       // maximum time; 0 = no limit
	Warmup          *int64        `json:"warmup,omitempty"`            // warm-up messages; nil = auto
	WarmupTime      time.Duration `json:"warmup_ns,omitempty"`         // replaces Warmup, unless it is 0
	SendWindow      int64         `json:"send_window_bytes,omitempty"` // the broker's flow-control window
	MaxDeliveries   int64         `json:"max_deliveries,omitempty"`    // applies if Total is auto
	AllowUndersized bool          `json:"allow_undersized,omitempty"`  // a too-short run is only a warning
	IdleTimeout     time.Duration `json:"idle_timeout_ns,omitempty"`   // maximum wait for a delivery

	Seed       *uint64        `json:"seed,omitempty"`          // for payloads and random send times
	ConnStats  *time.Duration `json:"conn_stats_ns,omitempty"` // sampling interval; 0 = only at the end
	TraceEvery *int64         `json:"trace_every,omitempty"`   // one message in N; 0 = none, nil = auto
}

// Defaults of Sizes fields.
const (
	DefaultIdleTimeout = 5 * time.Second
	DefaultSeed        = 1
	DefaultConnStats   = 250 * time.Millisecond
)

// DefaultMaxDeliveries ends a latency run of automatic length. It ends no throughput run, but one of the user's length that has
// so many deliveries is not undersized.
const DefaultMaxDeliveries = 3_000_000

// SizeFactors names the options for which a grid may list several values, to run each of them.
// SizeKeys names all options. A grid can give any of them a single value under `sizes:`.
var SizeFactors, SizeKeys = listSizes()

func listSizes() (factors, keys []string) {
	for _, option := range new(Sizes).options() {
		keys = append(keys, option.key)
		if option.isFactor {
			factors = append(factors, option.key)
		}
	}
	return factors, keys
}

// options returns one sizeOption per field of z, bound to that field. Flags and grid files are both
// parsed through this table, so they accept the same values.
func (z *Sizes) options() []sizeOption {
	return []sizeOption{
		{
			key:         "total",
			help:        "messages to measure; auto: until valid, at most 5 minutes",
			valueType:   "auto|N",
			defaultText: autoSize,
			isFactor:    true,
			field:       plainField(&z.Total, atLeast(1, levels.ParseNumber)),
		},
		{
			key:       "duration",
			help:      "time to measure, as 10s or 1m; --total can end it earlier",
			valueType: "duration",
			isFactor:  true,
			field:     plainField(&z.Duration, atLeast(1, levels.ParseDuration)),
		},
		{
			key:         "warmup",
			help:        "messages or time before measuring; auto: while the rate climbs",
			valueType:   "auto|N|TIME",
			defaultText: autoSize,
			field:       z.warmupField(),
		},
		{
			key:       "send_window",
			help:      "receive window of the broker's connections; 64MiB by default",
			valueType: "bytes",
			field:     plainField(&z.SendWindow, atLeast(1<<20, levels.ParseSize)),
		},
		{
			key:       "max_deliveries",
			help:      "with --total auto: stop after this many deliveries",
			valueType: "int",
			field:     plainField(&z.MaxDeliveries, atLeast(1, levels.ParseNumber)),
		},
		{
			key:       "allow_undersized",
			help:      "warn instead of failing when a throughput run is too small",
			valueType: "bool",
			field:     plainField(&z.AllowUndersized, quantity.ParseBool),
		},
		{
			key:         "idle_timeout",
			help:        "end the run after this time without a delivery",
			valueType:   "duration",
			defaultText: DefaultIdleTimeout.String(),
			field:       plainField(&z.IdleTimeout, atLeast(1, levels.ParseDuration)),
		},
		{
			key:         "seed",
			help:        "seed of the payload bytes and of Poisson arrivals",
			valueType:   "uint",
			defaultText: fmt.Sprint(DefaultSeed),
			field:       pointerField(&z.Seed, parseSeed),
		},
		{
			key:         "conn_stats",
			help:        "interval of connection statistics; 0 = only at the end",
			valueType:   "duration",
			defaultText: DefaultConnStats.String(),
			isFactor:    true,
			field:       pointerField(&z.ConnStats, atLeast(0, levels.ParseDuration)),
		},
		{
			key:         "trace_every",
			help:        "follow one message in N through its stages; 0 = none",
			valueType:   "auto|N",
			defaultText: autoSize,
			isFactor:    true,
			field:       pointerField(&z.TraceEvery, atLeast(0, levels.ParseNumber)),
		},
	}
}

// lookup returns the option with the given key, which must be in SizeKeys.
func (z *Sizes) lookup(key string) sizeOption {
	i := slices.Index(SizeKeys, key) // SizeKeys is in the order of options
	return z.options()[i]
}

// Set parses text into the option with the given key, which must be in SizeKeys.
func (z *Sizes) Set(key, text string) error { return z.lookup(key).Set(text) }

// Flags returns the flags that set these sizes.
func (z *Sizes) Flags() []Flag {
	var flags []Flag
	for _, option := range z.options() {
		flags = append(flags, Flag{Name: withHyphens(option.key), Help: option.help, Value: option})
	}
	return flags
}

// Args returns the latencydemo flags that reproduce z. Unset fields are omitted.
func (z Sizes) Args() []string {
	var args []string
	for _, option := range z.options() {
		value := option.field.text()
		if value == "" {
			continue
		}
		args = append(args, "--"+withHyphens(option.key))
		if option.valueType != "bool" { // a boolean flag takes no value
			args = append(args, value)
		}
	}
	return args
}

// level returns the value of one of SizeFactors as a grid spells it. An unset field gives "auto" if
// that is its default, otherwise "".
func (z Sizes) level(factor string) string {
	option := z.lookup(factor)
	if option.acceptsAuto() {
		return option.String()
	}
	return option.field.text()
}

func parseSeed(text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || strconv.FormatUint(n, 10) != text { // 010 could mean 8 or 10
		return 0, errors.New("want a whole number, at least 0")
	}
	return n, nil
}

// sizeOption exposes one field of Sizes as a command-line flag and as a key in grid files. It
// implements Value.
type sizeOption struct {
	key         string // name in grid files; the flag has hyphens instead of underscores
	help        string // help text of the flag
	valueType   string // format of the value, for the help text
	defaultText string // the value that applies if the field is not set
	isFactor    bool   // a grid may list several values and compare them
	field       sizeField
}

// autoSize is the default of the options whose value the benchmark can choose by itself.
const autoSize = "auto"

func (s sizeOption) acceptsAuto() bool { return s.defaultText == autoSize }

// String returns the value of the field, or the default if the field is not set.
func (s sizeOption) String() string {
	return cmp.Or(s.field.text(), s.defaultText)
}

// Type returns the format, for the flag's help.
func (s sizeOption) Type() string { return s.valueType }

// Set parses text into the field. If the option accepts "auto", that word resets the field.
func (s sizeOption) Set(text string) error {
	if s.acceptsAuto() && levels.IsWord(text, autoSize) {
		s.field.reset()
		return nil
	}
	err := s.field.set(text)
	if err != nil && s.acceptsAuto() && !quantity.IsAmbiguous(err) {
		return fmt.Errorf("%w, or auto", err)
	}
	return err
}

// sizeField gives access to a field of Sizes, whatever its type.
type sizeField struct {
	text  func() string // "" if the field is not set
	set   func(text string) error
	reset func() // makes the field unset
}

// plainField returns the accessors for a field whose zero value means "not set".
func plainField[T comparable](field *T, parse func(string) (T, error)) sizeField {
	var zero T
	return sizeField{
		text: func() string {
			if *field == zero {
				return ""
			}
			return fmt.Sprint(*field)
		},
		set: func(text string) error {
			value, err := parse(text)
			*field = value
			return err
		},
		reset: func() { *field = zero },
	}
}

// pointerField returns the accessors for a field in which 0 is a valid value and nil means "not set".
func pointerField[T any](field **T, parse func(string) (T, error)) sizeField {
	return sizeField{
		text: func() string {
			if *field == nil {
				return ""
			}
			return fmt.Sprint(**field)
		},
		set: func(text string) error {
			value, err := parse(text)
			*field = &value
			return err
		},
		reset: func() { *field = nil },
	}
}

// atLeast returns a parser that rejects values below minimum.
func atLeast[T any](minimum T, parse func(text string, minimum T) (T, error)) func(string) (T, error) {
	return func(text string) (T, error) { return parse(text, minimum) }
}

// MB formats bytes in units of 10^6, which the bench uses for all rates. What would be rounded to nothing gets a smaller unit.
func MB(bytes int64) string {
	switch {
	case 0 < bytes && bytes < 1e3:
		return fmt.Sprintf("%d B", bytes)
	case 0 < bytes && bytes < 50e3:
		return fmt.Sprintf("%.1f kB", float64(bytes)/1e3)
	}
	return fmt.Sprintf("%.1f MB", float64(bytes)/1e6)
}
