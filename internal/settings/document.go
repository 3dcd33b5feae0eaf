package settings

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
)

// Resolved is the result of LoadAll: the value of every setting, and where the value came from. Origins and Sections are
// safe to display, because a non-empty secret appears in them as "(set)". Only Marshal reveals secrets.
type Resolved struct {
	// Origins holds the settings of all sections, by key. If two sections share a key (max_frame_bytes), the section that
	// was passed to LoadAll last wins.
	Origins map[string]Origin
	// Sections holds the settings by section name: "broker", "client" or "transport".
	Sections map[string]Document

	withSecrets map[string]Document // like Sections, but with the real values
}

// Document holds the settings of one section, by key. Its JSON form is {key: {"value": ..., "from": ...}}.
type Document map[string]Origin

// addSection stores the values of one section, both with and without secrets.
func (r *Resolved) addSection(t *table, values map[string]Origin) {
	redacted := Document{}
	for name, origin := range values {
		if k := t.find(name); k.Secret && origin.Value != "" {
			origin.Value = "(set)"
		}
		redacted[name] = origin
		r.Origins[name] = origin
	}
	r.Sections[t.section], r.withSecrets[t.section] = redacted, values
}

// Marshal encodes the settings, including secrets, for passing to a child process. The JSON form is {section: {key:
// {"value": ..., "from": ...}}}.
func (r *Resolved) Marshal() ([]byte, error) { return json.Marshal(r.withSecrets) }

// Unmarshal fills the targets from the output of Marshal. It is as strict as LoadAll. The data must
// contain exactly the sections and keys of the targets, and every value must have the right type
// and be within its bounds.
func Unmarshal(data []byte, targets ...any) (*Resolved, error) {
	ld, err := newLoader(targets)
	if err != nil {
		return nil, err
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber() // as float64, integers above 2^53 would lose digits
	dec.DisallowUnknownFields()
	var sections map[string]map[string]struct {
		Value any    `json:"value"`
		From  string `json:"from"`
	}
	if err := dec.Decode(&sections); err != nil {
		return nil, fmt.Errorf("settings document: %w", err)
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, fmt.Errorf("settings document: more than one value")
	}
	for _, section := range slices.Sorted(maps.Keys(sections)) {
		if ld.section(section) == nil {
			return nil, fmt.Errorf("settings document: section %q is not wanted", section)
		}
		for _, name := range slices.Sorted(maps.Keys(sections[section])) {
			origin := sections[section][name]
			parse := func(k *Key) (any, error) { return k.fromJSON(origin.Value) }
			found, err := ld.put(section, name, origin.From, "settings document", parse)
			if err == nil && !found {
				err = ld.unknownKey("settings document", section, name)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	// Unlike LoadAll, Unmarshal applies no defaults.
	for _, t := range ld.targets {
		for _, k := range t.keys {
			if _, ok := t.values[k.Name]; !ok {
				return nil, fmt.Errorf("settings document: %s.%s is missing", t.section, k.Name)
			}
		}
	}
	return ld.finish()
}

// fromJSON validates a decoded JSON value and converts it to the type that parseText returns for k. Marshal wrote the
// value, so its JSON type must match the setting: "5" is not accepted for 5.
func (k *Key) fromJSON(v any) (any, error) {
	switch v := v.(type) {
	case json.Number:
		if n, err := parseInt(v.String()); err == nil && k.isInt() {
			return k.checkNumber(n)
		}
	case bool:
		if k.isBool() {
			return v, nil
		}
	case string:
		if k.goType.Kind() == reflect.String {
			return k.checkString(v)
		}
	case []any:
		list := make([]string, 0, len(v))
		for _, item := range v {
			s, ok := item.(string)
			if !ok || !k.isList() {
				return nil, fmt.Errorf("%v: wrong type", item)
			}
			list = append(list, s)
		}
		if k.isList() {
			return k.checkList(list)
		}
	case map[string]any:
		m := make(map[string]string, len(v))
		for key, item := range v {
			s, ok := item.(string)
			if !ok || !k.isMap() {
				return nil, fmt.Errorf("%v: wrong type", item)
			}
			m[key] = s
		}
		if k.isMap() {
			return k.checkMap(m)
		}
	}
	return nil, fmt.Errorf("%v: wrong type", v)
}
