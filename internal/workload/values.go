package workload

import (
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"felix/internal/settings"
)

// Flags and grid files set the fields of a benchmark case. The types in this file parse and print those fields that have
// plain Go types. String returns "" for a field that is not set, and Type names the type in the flag's help.

// integer is a plain decimal number. If it must be at least 1, 0 means "not set".
type integer struct {
	field *int
	least int
}

func (v integer) String() string {
	if *v.field == 0 && v.least > 0 {
		return ""
	}
	return strconv.Itoa(*v.field)
}

func (v integer) Set(s string) error {
	n, err := parseNumber(s, int64(v.least))
	if err == nil {
		*v.field = int(n)
	}
	return err
}

func (v integer) Type() string { return "int" }

// perSecond is a rate in messages/s.
type perSecond float64

func (v *perSecond) String() string {
	if *v == 0 {
		return ""
	}
	return strconv.FormatFloat(float64(*v), 'g', -1, 64)
}

func (v *perSecond) Set(s string) error {
	r, err := strconv.ParseFloat(s, 64)
	if err != nil || !(r > 0) || math.IsInf(r, 0) { // refuses NaN too
		return errors.New("want messages per second, more than 0")
	}
	*v = perSecond(r)
	return nil
}

func (v *perSecond) Type() string { return "float" }

// word is a text that must not be empty.
type word string

func (v *word) String() string { return string(*v) }

func (v *word) Set(s string) error {
	if s == "" || !utf8.ValidString(s) { // JSON would change invalid UTF-8
		return errors.New("want a name")
	}
	*v = word(s)
	return nil
}

func (v *word) Type() string { return "string" }

// toggle is true or not set.
type toggle bool

func (v *toggle) String() string {
	if *v {
		return "true"
	}
	return ""
}

func (v *toggle) Set(s string) error {
	if s != "true" && s != "false" {
		return errors.New("want true or false")
	}
	*v = s == "true"
	return nil
}

func (v *toggle) Type() string { return "bool" }

// Settings are settings of one program, by key. They override those of the profile, which is a named set of settings.
type Settings map[string]string

func (v *Settings) String() string { return strings.Join(v.pairs(), " ") }

// pairs returns the settings as KEY=VALUE, sorted by key.
func (v *Settings) pairs() []string {
	var all []string
	for _, key := range slices.Sorted(maps.Keys(*v)) {
		all = append(all, key+"="+(*v)[key])
	}
	return all
}

// Set adds one setting, because the flag may be given several times. The last value of a key wins.
func (v *Settings) Set(s string) error {
	setting, err := settings.ParseSet(s)
	if err != nil {
		return err
	}
	if *v == nil {
		*v = Settings{}
	}
	(*v)[setting.Key] = setting.Value
	return nil
}

// Type returns the format, for the flag's help.
func (v *Settings) Type() string { return "key=value" }
