package settings

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// loader merges settings from several sources (defaults, YAML, environment, flags), with later values replacing earlier
// ones. It writes to the caller's structs only in finish, so a failed load leaves them unchanged.
type loader struct {
	targets []target
}

// target is a struct that the caller wants filled: Broker, Client or Transport. Each struct is one section of the settings.
type target struct {
	*table                   // the section's name and keys
	dest   any               // pointer to the caller's struct
	values map[string]Origin // the values collected so far, by key
}

func newLoader(targets []any) (*loader, error) {
	ld := &loader{}
	for _, dest := range targets {
		t, err := tableOf(dest)
		if err != nil {
			return nil, err
		}
		if ld.section(t.section) != nil {
			return nil, fmt.Errorf("settings target %T: given twice", dest)
		}
		ld.targets = append(ld.targets, target{table: t, dest: dest, values: map[string]Origin{}})
	}
	if len(ld.targets) == 0 {
		return nil, errors.New("settings: no target")
	}
	return ld, nil
}

// section returns the target for the named section, or nil if that section is not being loaded.
func (ld *loader) section(name string) *target {
	for i := range ld.targets {
		if ld.targets[i].section == name {
			return &ld.targets[i]
		}
	}
	return nil
}

func (ld *loader) readDefaults() error {
	for _, t := range ld.targets {
		for i := range t.keys {
			k := &t.keys[i]
			v, err := k.parseText(k.Default)
			if err != nil {
				return fmt.Errorf("default of %s: %w", k.Name, err)
			}
			t.values[k.Name] = Origin{Value: v, From: "default"}
		}
	}
	return nil
}

// readSet applies one key=value assignment. An unknown key is an error.
func (ld *loader) readSet(s Set) error {
	if s.From == "" {
		s.From = "flag"
	}
	parse := func(k *Key) (any, error) { return k.parseText(s.Value) }
	found, err := ld.put(s.Section, s.Key, s.From, s.From, parse)
	if err == nil && !found {
		err = ld.unknownKey(s.From, s.Section, s.Key)
	}
	return err
}

// put stores a value for key in the given section or, if section is "", in every target that has the key. It reports
// whether any target had the key.
//
// parse is called once per target, because a key can have different bounds in different sections. origin is recorded with
// the value. errorPos is the position to report if parse fails.
func (ld *loader) put(section, key, origin, errorPos string, parse func(*Key) (any, error)) (found bool, err error) {
	for _, t := range ld.targets {
		if section != "" && section != t.section {
			continue
		}
		k := t.find(key)
		if k == nil {
			continue
		}
		found = true
		v, err := parse(k)
		if err != nil {
			return true, k.errorAt(errorPos, err)
		}
		t.values[key] = Origin{Value: v, From: origin}
	}
	return found, nil
}

// unknownKey returns the error for a key that put did not find. The error says that the key is deliberately unsupported, or
// names the section that the key belongs to, or suggests a similar key.
func (ld *loader) unknownKey(where, section, key string) error {
	if reason := whyRefused(key, "FELIX_"+strings.ToUpper(key)); reason != "" {
		return &Error{Where: where, What: reason, Hint: "leave " + key + " out"}
	}
	var sections, keys []string // the sections that put searched, and their keys
	for _, t := range ld.targets {
		if section != "" && section != t.section {
			continue
		}
		sections = append(sections, t.section)
		for _, k := range t.keys {
			keys = append(keys, k.Name)
		}
	}
	for _, t := range tables() {
		if t.find(key) != nil {
			searched := strings.Join(sections, " or ")
			return &Error{Where: where,
				What: fmt.Sprintf("%s is a %s setting, not one of %s", key, t.section, searched),
				Hint: "leave it out here, or set it for the " + t.section}
		}
	}
	return unknownError(where, "setting", key, Nearest(key, keys))
}

// unknownError returns the error for an unknown name. kind is "setting" or "variable". nearest is an optional suggestion.
func unknownError(where, kind, name, nearest string) error {
	e := &Error{Where: where, What: fmt.Sprintf("unknown %s %q", kind, name),
		Hint: "see all settings with latencydemo --dry-run"}
	if nearest != "" {
		e.What += fmt.Sprintf(" (nearest: %s)", nearest)
		e.Hint = fmt.Sprintf("did you mean %s?", nearest)
	}
	return e
}

// finish validates the combination of values and writes them to the targets.
func (ld *loader) finish() (*Resolved, error) {
	if err := ld.crossCheck(); err != nil {
		return nil, err
	}
	r := &Resolved{Origins: map[string]Origin{}, Sections: map[string]Document{}, withSecrets: map[string]Document{}}
	for _, t := range ld.targets {
		if err := t.assign(); err != nil {
			return nil, err
		}
		r.addSection(t.table, t.values)
	}
	return r, nil
}

// assign writes the values to the caller's struct. Empty lists and maps are stored as nil.
func (t *target) assign() error {
	filled := reflect.New(t.typ).Elem()
	for i := range t.keys {
		k := &t.keys[i]
		field := filled.FieldByName(k.fieldName)
		switch value := t.values[k.Name].Value.(type) {
		case int64:
			field.SetInt(value)
		case bool:
			field.SetBool(value)
		case string:
			field.SetString(value)
		case []string:
			if len(value) > 0 {
				field.Set(reflect.ValueOf(slices.Clone(value)))
			}
		case map[string]string:
			if len(value) > 0 {
				field.Set(reflect.ValueOf(value))
			}
		default:
			return fmt.Errorf("%s: no value", k.Name)
		}
	}
	reflect.ValueOf(t.dest).Elem().Set(filled)
	return nil
}

// crossCheck returns an error if individually valid values contradict each other.
func (ld *loader) crossCheck() error {
	if t := ld.section("transport"); t != nil {
		if err := checkWindows(t.values); err != nil {
			return err
		}
	}
	if b := ld.section("broker"); b != nil {
		if err := checkCertificate(b.values); err != nil {
			return err
		}
		return checkBatches(b.values)
	}
	return nil
}

func checkWindows(values map[string]Origin) error {
	conn, stream := values["conn_recv_window"], values["stream_recv_window"]
	if c, s := conn.Value.(int64), stream.Value.(int64); c < s {
		return &Error{Where: conn.From,
			What: fmt.Sprintf("conn_recv_window of %s is below stream_recv_window of %s (%s)",
				FormatSize(c), FormatSize(s), stream.From),
			Hint: "set conn_recv_window to at least stream_recv_window, because it covers all streams"}
	}
	return nil
}

func checkCertificate(values map[string]Origin) error {
	const hint = "give both, or neither for a development certificate"
	cert, key := values["tls_cert"], values["tls_key"]
	if cert.Value != "" && key.Value == "" {
		return &Error{Where: cert.From, What: "tls_cert without tls_key", Hint: hint}
	}
	if cert.Value == "" && key.Value != "" {
		return &Error{Where: key.From, What: "tls_key without tls_cert", Hint: hint}
	}
	return nil
}

// checkBatches rejects an event_batch_max_events above fanout_batch_size. Such a value would have no effect, because a
// frame never holds more than fanout_batch_size events. The default is exempt, because the user did not choose it.
func checkBatches(values map[string]Origin) error {
	events, fanout := values["event_batch_max_events"], values["fanout_batch_size"]
	maxEvents := max(1, fanout.Value.(int64)) // 0 also means one event
	if events.From == "default" || events.Value.(int64) <= maxEvents {
		return nil
	}
	return &Error{Where: events.From,
		What: fmt.Sprintf("event_batch_max_events of %d has no effect, because fanout_batch_size is %d (%s)",
			events.Value, fanout.Value, fanout.From),
		Hint: "raise fanout_batch_size, or lower event_batch_max_events"}
}
