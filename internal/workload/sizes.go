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

// Sizes says how much a trial measures, and how long it runs and waits. Each field is the flag of latencydemo with the same
// name. 0 is the default of the flag, or nil for a pointer.
type Sizes struct {
	Total           int64          `json:"total,omitempty"`             // messages to measure, over all publishers; 0 = auto
	Duration        time.Duration  `json:"duration_ns,omitempty"`       // longest time to measure; 0 = no limit
	Warmup          *int64         `json:"warmup,omitempty"`            // messages before that, over all publishers; nil = auto
	SendWindow      int64          `json:"send_window_bytes,omitempty"` // flow-control window of the broker's connections
	MaxDeliveries   int64          `json:"max_deliveries,omitempty"`    // limit for Total auto
	AllowUndersized bool           `json:"allow_undersized,omitempty"`  // a throughput run that is too small gives only a warning
	IdleTimeout     time.Duration  `json:"idle_timeout_ns,omitempty"`   // longest wait for a delivery
	Seed            *uint64        `json:"seed,omitempty"`              // for payloads and random send times
	ConnStats       *time.Duration `json:"conn_stats_ns,omitempty"`     // interval of connection statistics; 0 = only at the end
	TraceEvery      *int64         `json:"trace_every,omitempty"`       // follow one message in so many; 0 = none, nil = auto
}

// Defaults of sizes.
const (
	DefaultIdleTimeout = 5 * time.Second
	DefaultSeed        = 1
	DefaultConnStats   = 250 * time.Millisecond
)

// size describes one field of Sizes. Grid files and the flags of latencydemo both set the field through it, so they accept the
// same values.
type size struct {
	key       string // in grid files; the flag has hyphens instead of underscores
	help      string // of the flag
	takes     string // the kind of value, for the help
	byDefault string // what applies if the field is not set
	factor    bool   // a grid may try several values of it
	field     sizeField
}

// table lists the fields of z.
func (z *Sizes) table() []size {
	return []size{
		{key: "total", help: "messages to measure; auto: enough for a valid run", factor: true,
			takes: "auto|N", byDefault: "auto", field: plainField(&z.Total, atLeast(1, parseNumber))},
		{key: "duration", help: "time to measure, as 10s or 1m; --total can end it earlier", factor: true,
			takes: "duration", field: plainField(&z.Duration, atLeast(1, parseDuration))},
		{key: "warmup", help: "messages before the measurement; auto: until connections have settled",
			takes: "auto|N", byDefault: "auto", field: pointerField(&z.Warmup, atLeast(0, parseNumber))},
		{key: "send_window", help: "receive window of the broker's connections; 64MiB by default",
			takes: "bytes", field: plainField(&z.SendWindow, parseSendWindow)},
		{key: "max_deliveries", help: "with --total auto: stop after this many deliveries",
			takes: "int", byDefault: fmt.Sprint(DefaultMaxDeliveries), field: plainField(&z.MaxDeliveries, atLeast(1, parseNumber))},
		{key: "allow_undersized", help: "warn instead of failing when a throughput run is too small",
			takes: "bool", field: plainField(&z.AllowUndersized, parseBool)},
		{key: "idle_timeout", help: "end the run after this time without a delivery",
			takes: "duration", byDefault: DefaultIdleTimeout.String(), field: plainField(&z.IdleTimeout, atLeast(1, parseDuration))},
		{key: "seed", help: "seed of the payload bytes and of Poisson arrivals",
			takes: "uint", byDefault: fmt.Sprint(DefaultSeed), field: pointerField(&z.Seed, parseSeed)},
		{key: "conn_stats", help: "interval of connection statistics; 0 = only at the end", factor: true,
			takes: "duration", byDefault: DefaultConnStats.String(), field: pointerField(&z.ConnStats, atLeast(0, parseDuration))},
		{key: "trace_every", help: "follow one message in N through its stages; 0 = none", factor: true,
			takes: "auto|N", byDefault: "auto", field: pointerField(&z.TraceEvery, atLeast(0, parseNumber))},
	}
}

// Vars returns the flags that set these sizes.
func (z *Sizes) Vars() []Flag {
	var flags []Flag
	for _, s := range z.table() {
		flags = append(flags, Flag{withHyphens(s.key), s.help, s})
	}
	return flags
}

func (s size) String() string { return cmp.Or(s.field.text(), s.byDefault) }
func (s size) Type() string   { return s.takes }

func (s size) Set(text string) error {
	if s.byDefault != "auto" {
		return s.field.set(text)
	}
	if text == "auto" {
		s.field.reset()
	} else if err := s.field.set(text); err != nil {
		return fmt.Errorf("%w, or auto", err)
	}
	return nil
}

// sizeKeys are the names of all sizes. A grid gives most sizes one value, under `sizes:`. For SizeFactors it may also list several
// values, and then runs each of them.
var SizeFactors, sizeKeys = listSizes()

func listSizes() (factors, keys []string) {
	for _, s := range new(Sizes).table() {
		keys = append(keys, s.key)
		if s.factor {
			factors = append(factors, s.key)
		}
	}
	return factors, keys
}

// row returns the row for one of sizeKeys.
func (z *Sizes) row(key string) size { return z.table()[slices.Index(sizeKeys, key)] }

// Args returns the flags of latencydemo for these sizes. It leaves out those at their default.
func (z Sizes) Args() []string {
	var args []string
	for _, s := range z.table() {
		switch flag := "--" + withHyphens(s.key); s.field.text() {
		case "":
		case "true": // such a flag takes no value
			args = append(args, flag)
		default:
			args = append(args, flag, s.field.text())
		}
	}
	return args
}

// level returns the value of one of SizeFactors as a grid spells it, or "" if it is not set.
func (z Sizes) level(factor string) string {
	s := z.row(factor)
	if s.byDefault == "auto" {
		return s.String()
	}
	return s.field.text()
}

// sizes parses `sizes:` in a grid file. z has the values for keys that are missing there.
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
		if err := z.row(e.key).Set(text); err != nil {
			return z, d.refuse(e.value, "", "%s %q: %v", e.key, text, err)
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

// plainField is for a field whose default is the zero value.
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

// pointerField is for a field whose default is nil, because 0 has a meaning of its own.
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

// atLeast returns a parser that refuses values below least.
func atLeast[T any](least T, parse func(text string, least T) (T, error)) func(string) (T, error) {
	return func(text string) (T, error) { return parse(text, least) }
}

func parseSendWindow(text string) (int64, error) {
	n, err := settings.ParseSize(text)
	if err == nil && n < 1<<20 {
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
