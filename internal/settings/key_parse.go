package settings

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// parseText parses and validates the value of setting k, as written in an environment variable, a
// flag or a default tag. The type of the result depends on the setting:
//
//	512, 64KiB           int64
//	true                 bool
//	t1/ns/a,t1/ns/b      []string
//	t1:a.json,t2:b.json  map[string]string
//	drop_new             string
//
// Values from YAML and JSON have the same types. Lists and maps are never nil, so that they are
// encoded in JSON as [] and {}.
func (k *Key) parseText(s string) (any, error) {
	if !utf8.ValidString(s) { // settings are also written as JSON, which cannot represent invalid UTF-8
		return nil, fmt.Errorf("%q: want UTF-8", s)
	}
	switch {
	case k.isInt():
		return k.parseNumber(s)
	case k.isBool():
		return parseBool(s)
	case k.isList():
		return k.checkList(splitList(s))
	case k.isMap():
		return k.parseMap(s)
	}
	return k.checkString(s)
}

// parseNumber parses and validates an integer. Only a size may have a unit, as in 64KiB.
func (k *Key) parseNumber(s string) (any, error) {
	if k.isSize() {
		n, err := ParseSize(s)
		if err != nil {
			return nil, err
		}
		return k.checkNumber(n)
	}
	n, err := parseInt(s)
	if err != nil {
		if k.Unit != "" {
			err = fmt.Errorf("%w of %s", err, unitName(k.Unit)) // "... is not a whole number of milliseconds"
		}
		return nil, err
	}
	return k.checkNumber(n)
}

// unitName spells out an abbreviated unit.
func unitName(unit string) string {
	switch unit {
	case "ms":
		return "milliseconds"
	case "us":
		return "microseconds"
	}
	return unit
}

// parseBool is stricter than strconv.ParseBool, which also accepts spellings such as 1 and T.
func parseBool(s string) (any, error) {
	switch s {
	case "true":
		return true, nil
	case "false":
		return false, nil
	}
	return nil, fmt.Errorf("%q: want true or false", s)
}

// parseMap parses and validates "tenant:file,tenant:file", the only kind of map among the settings.
func (k *Key) parseMap(s string) (any, error) {
	files := map[string]string{}
	for _, item := range splitList(s) {
		tenant, file, ok := strings.Cut(item, ":")
		if !ok {
			return nil, fmt.Errorf("%q: want tenant:file, separated by commas", item)
		}
		if _, duplicate := files[tenant]; duplicate {
			return nil, fmt.Errorf("%q is given twice", tenant)
		}
		files[tenant] = file
	}
	return k.checkMap(files)
}

// splitList splits s at commas and trims the items. A blank s is an empty list.
func splitList(s string) []string {
	if strings.TrimSpace(s) == "" {
		return []string{}
	}
	items := strings.Split(s, ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	return items
}

// errorAt turns the validation error err into an *Error for setting k, whose value the user gave at
// where. For a secret, err is replaced with a generic message, because err may quote the value.
func (k *Key) errorAt(where string, err error) error {
	if k.Secret {
		err = errors.New("invalid value")
	}
	return &Error{
		Where: where,
		What:  fmt.Sprintf("%s: %v", k.Name, err),
		Hint:  fmt.Sprintf("%s means: %s", k.Name, k.Help),
	}
}

// sizeUnit is a suffix of a byte count, such as the "KiB" in "64KiB".
type sizeUnit struct {
	name  string
	bytes int64
}

var (
	// binaryUnits are the units that FormatSize writes, largest first.
	binaryUnits  = []sizeUnit{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}}
	decimalUnits = []sizeUnit{{"GB", 1e9}, {"MB", 1e6}, {"kB", 1e3}, {"KB", 1e3}}

	// allUnits are the units that ParseSize accepts. "B" is last, because the others end in B too.
	allUnits = slices.Concat(binaryUnits, decimalUnits, []sizeUnit{{"B", 1}})
)

// ParseSize parses a number of bytes such as 65536, 64KiB, 16MiB or 10MB. There may be a space
// before the unit. KiB, MiB and GiB are powers of 1,024; kB, MB and GB are powers of 1,000. Signs,
// fractions, leading zeros and other spellings are errors, because a misread size is worse than an
// error.
func ParseSize(s string) (int64, error) {
	digits, unit := cutUnit(s)
	n, err := parseInt(digits)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("%q is not a size: want bytes, as 65536, 64KiB, 16MiB or 10MB", s)
	}
	if n > math.MaxInt64/unit {
		return 0, fmt.Errorf("%q is too large: want less than 2^63 bytes", s)
	}
	return n * unit, nil
}

// cutUnit splits a size into its number and the bytes per unit: "64 KiB" gives "64" and 1024.
func cutUnit(s string) (digits string, unit int64) {
	for _, u := range allUnits {
		if rest, ok := strings.CutSuffix(s, u.name); ok {
			return strings.TrimSuffix(rest, " "), u.bytes
		}
	}
	return s, 1
}

// FormatSize formats n in the largest of GiB, MiB and KiB that divides it evenly, or else as a
// plain number.
func FormatSize(n int64) string {
	for _, u := range binaryUnits {
		if n >= u.bytes && n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

// parseInt parses a decimal integer that is spelt exactly as strconv would print it. That rules out
// plus signs, underscores and hexadecimal, and also leading zeros, which YAML 1.1 reads as octal.
func parseInt(s string) (int64, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || strconv.FormatInt(n, 10) != s {
		return 0, fmt.Errorf("%q is not a whole number", s)
	}
	return n, nil
}
