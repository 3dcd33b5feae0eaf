package workload

import (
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

// A size describes a field of Sizes. Its row in Sizes.table drives the key in grid files, the key of a cell, and the flag with
// which a trial is started.
type size struct {
	key    string // the flag has hyphens instead of underscores
	factor bool   // a grid can vary it between its cells
	auto   bool   // "auto" stands for its default
	field  sizeField
}

// table lists the fields of z.
func (z *Sizes) table() []size {
	return []size{
		{key: "total", factor: true, auto: true, field: plainField(&z.Total, atLeast(1, parseNumber))},
		{key: "duration", factor: true, field: plainField(&z.Duration, atLeast(1, parseDuration))},
		{key: "warmup", auto: true, field: pointerField(&z.Warmup, atLeast(0, parseNumber))},
		{key: "send_window", field: plainField(&z.SendWindow, parseSendWindow)},
		{key: "max_deliveries", field: plainField(&z.MaxDeliveries, atLeast(1, parseNumber))},
		{key: "allow_undersized", field: plainField(&z.AllowUndersized, parseBool)},
		{key: "idle_timeout", field: plainField(&z.IdleTimeout, atLeast(1, parseDuration))},
		{key: "seed", field: pointerField(&z.Seed, parseSeed)},
		{key: "conn_stats", factor: true, field: pointerField(&z.ConnStats, atLeast(0, parseDuration))},
		{key: "trace_every", factor: true, auto: true, field: pointerField(&z.TraceEvery, atLeast(0, parseNumber))},
	}
}

// SizeFactors are the sizes that a grid can also vary between its cells, like the properties of a case. sizeKeys are all keys
// of `sizes:` in a grid file.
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
		switch flag := "--" + withHyphens(s.key); s.field.text {
		case "":
		case "true": // such a flag takes no value
			args = append(args, flag)
		default:
			args = append(args, flag, s.field.text)
		}
	}
	return args
}

// level returns the value of one of SizeFactors as a grid spells it, or "" if it is not set.
func (z Sizes) level(factor string) string {
	s := z.row(factor)
	if s.auto && s.field.text == "" {
		return "auto"
	}
	return s.field.text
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
		if err := z.set(e.key, text); err != nil {
			return z, d.refuse(e.value, "", "%s %q: %v", e.key, text, err)
		}
	}
	return z, nil
}

// set parses the value for one of sizeKeys.
func (z *Sizes) set(key, text string) error {
	s := z.row(key)
	if s.auto && text == "auto" {
		s.field.reset()
		return nil
	}
	return s.field.set(text)
}

// sizeField gives access to a field of Sizes, whatever its type.
type sizeField struct {
	text  string // the value; "" at the default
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
	if *p != zero {
		f.text = fmt.Sprint(*p)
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
	if *p != nil {
		f.text = fmt.Sprint(**p)
	}
	return f
}

// atLeast returns a parser that refuses values below least.
func atLeast[T any](least T, parse func(text string, least T) (T, error)) func(string) (T, error) {
	return func(text string) (T, error) { return parse(text, least) }
}

func parseSendWindow(text string) (int64, error) {
	n, err := settings.ParseSize(text)
	if err == nil && n < 1<<20 { // latencydemo refuses less, too
		err = errors.New("want at least 1MiB")
	}
	return n, err
}

func parseBool(text string) (bool, error) {
	var on toggle
	err := on.Set(text)
	return bool(on), err
}

func parseSeed(text string) (uint64, error) { return strconv.ParseUint(text, 10, 64) }
