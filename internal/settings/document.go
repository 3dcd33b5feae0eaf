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

// Resolved is the result of LoadAll: every setting with its origin. Origins and Sections hide
// secrets: a secret that is set appears as "(set)". Only Marshal writes the real values.
type Resolved struct {
	// Origins has every key of all sections. If two sections have the same key (max_frame_bytes), it
	// has that of the later target of LoadAll.
	Origins map[string]Origin
	// Sections has the settings by section: "broker", "client" or "transport".
	Sections map[string]Document

	withSecrets map[string]Document // like Sections, but with the real values
}

// Document has the settings of one section by key. Its JSON is {key: {"value": …, "from": …}}.
type Document map[string]Origin

func (r *Resolved) addSection(t *table, values map[string]Origin) {
	shown := Document{}
	for name, o := range values {
		if k := t.find(name); k.Secret && o.Value != "" {
			o.Value = "(set)"
		}
		shown[name] = o
		r.Origins[name] = o
	}
	r.Sections[t.section], r.withSecrets[t.section] = shown, values
}

// Marshal returns the settings as JSON, including secrets, to pass them to a child process:
// {section: {key: {"value": …, "from": …}}}.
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
	var in map[string]map[string]struct {
		Value any    `json:"value"`
		From  string `json:"from"`
	}
	if err := dec.Decode(&in); err != nil {
		return nil, fmt.Errorf("settings document: %w", err)
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, fmt.Errorf("settings document: more than one value")
	}
	for _, section := range slices.Sorted(maps.Keys(in)) {
		if ld.section(section) == nil {
			return nil, fmt.Errorf("settings document: section %q is not wanted", section)
		}
		for _, name := range slices.Sorted(maps.Keys(in[section])) {
			o := in[section][name]
			parse := func(k *Key) (any, error) { return k.fromJSON(o.Value) }
			found, err := ld.put(section, name, o.From, "settings document", parse)
			if err == nil && !found {
				err = ld.unknownKey("settings document", section, name)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	for _, t := range ld.targets {
		for _, k := range t.keys {
			if _, ok := t.values[k.Name]; !ok {
				return nil, fmt.Errorf("settings document: %s.%s is missing", t.section, k.Name)
			}
		}
	}
	return ld.finish()
}

// fromJSON checks a decoded JSON value. It must already have the type that parseText returns for the
// key, because Marshal wrote it.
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
