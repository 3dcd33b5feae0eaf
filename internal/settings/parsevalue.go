package settings

import (
	"errors"
	"fmt"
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
