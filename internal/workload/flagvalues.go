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

// The types in this file adapt plain Go fields of a benchmark Case to pflag.Value, so that flags and
// YAML files can set them. In each type:
//
//   - Set parses and validates a text. On error it leaves the field unchanged.
//   - String returns the text form, or "" if the field is not set.
//   - Type names the format, for the flag's help.

// integer is an int field with a lower bound. If minimum is positive, a field value of 0 means "not set".
type integer struct {
	field   *int
	minimum int
}

func (v integer) String() string {
	if *v.field == 0 && v.minimum > 0 {
		return ""
	}
	return strconv.Itoa(*v.field)
}

func (v integer) Set(s string) error {
	n, err := parseNumber(s, int64(v.minimum))
	if err != nil {
		return err
	}
	*v.field = int(n)
	return nil
}

func (v integer) Type() string { return "int" }

// perSecond is a positive, finite rate in messages/s. 0 means "not set".
type perSecond float64

func (v *perSecond) String() string {
	if *v == 0 {
		return ""
	}
	return strconv.FormatFloat(float64(*v), 'g', -1, 64)
}

func (v *perSecond) Set(s string) error {
	rate, err := strconv.ParseFloat(s, 64)
	if err != nil || rate <= 0 || math.IsNaN(rate) || math.IsInf(rate, 0) {
		return errors.New("want messages per second, more than 0")
	}
	*v = perSecond(rate)
	return nil
}

func (v *perSecond) Type() string { return "float" }

// nonEmptyString is a string field that cannot be set to "".
type nonEmptyString string

func (v *nonEmptyString) String() string { return string(*v) }

func (v *nonEmptyString) Set(s string) error {
	if s == "" || !utf8.ValidString(s) { // invalid UTF-8 would not survive JSON encoding
		return errors.New("want a name")
	}
	*v = nonEmptyString(s)
	return nil
}

func (v *nonEmptyString) Type() string { return "string" }

// toggle is a bool field in which false means "not set".
type toggle bool

func (v *toggle) String() string {
	if *v {
		return "true"
	}
	return ""
}

func (v *toggle) Set(s string) error {
	switch s {
	case "true":
		*v = true
	case "false":
		*v = false
	default:
		return errors.New("want true or false")
	}
	return nil
}

func (v *toggle) Type() string { return "bool" }

// Settings holds key=value overrides for one component, such as the broker. They take precedence
// over the settings of the case's profile.
type Settings map[string]string

// String returns the settings as "a=1 b=2", sorted by key.
func (v *Settings) String() string { return strings.Join(v.pairs(), " ") }

// pairs returns the settings as KEY=VALUE, sorted by key.
func (v *Settings) pairs() []string {
	var all []string
	for _, key := range slices.Sorted(maps.Keys(*v)) {
		all = append(all, key+"="+(*v)[key])
	}
	return all
}

// Set adds one key=value pair, because the flag is repeatable. The last value of a key wins.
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
