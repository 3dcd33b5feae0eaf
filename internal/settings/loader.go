package settings

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// loader collects the values of all layers before it writes them to the targets.
type loader struct {
	targets []target
}

// target is a struct that the caller wants filled: Broker, Client or Transport.
type target struct {
	*table                   // its keys
	into   any               // the caller's pointer
	values map[string]Origin // by key
}

func newLoader(targets []any) (*loader, error) {
	ld := &loader{}
	for _, into := range targets {
		t, err := tableOf(into)
		if err != nil {
			return nil, err
		}
		if ld.section(t.section) != nil {
			return nil, fmt.Errorf("settings target %T: given twice", into)
		}
		ld.targets = append(ld.targets, target{table: t, into: into, values: map[string]Origin{}})
	}
	if len(ld.targets) == 0 {
		return nil, errors.New("settings: no target")
	}
	return ld, nil
}

// section returns the target of a section, or nil if the caller does not want that section.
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

// put sets a key in every target that has it, or only in the target of section if that is not "".
// It calls parse for each target, because the same key can have different bounds. from is the
// origin of the value, and where is its place in errors. found is false if no target has the key.
func (ld *loader) put(section, key, from, where string, parse func(*Key) (any, error)) (found bool, err error) {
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
			return true, k.errorAt(where, err)
		}
		t.values[key] = Origin{Value: v, From: from}
	}
	return found, nil
}

// unknownKey returns the error for a key that put did not find. It says where the key belongs, or
// suggests a similar one.
func (ld *loader) unknownKey(where, section, key string) error {
	if sentence := whyRefused(key, "FELIX_"+strings.ToUpper(key)); sentence != "" {
		return &Error{Where: where, What: sentence, Hint: "leave " + key + " out"}
	}
	var sections, keys []string // that were possible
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
			possible := strings.Join(sections, " or ")
			return &Error{Where: where,
				What: fmt.Sprintf("%s is a %s setting, not one of %s", key, t.section, possible),
				Hint: "leave it out here, or set it for the " + t.section}
		}
	}
	return unknownError(where, "setting", key, Nearest(key, keys))
}

func unknownError(where, kind, word, nearest string) error {
	e := &Error{Where: where, What: fmt.Sprintf("unknown %s %q", kind, word),
		Hint: "see all settings with latencydemo --dry-run"}
	if nearest != "" {
		e.What += fmt.Sprintf(" (nearest: %s)", nearest)
		e.Hint = fmt.Sprintf("did you mean %s?", nearest)
	}
	return e
}

// finish checks the values together and writes them to the targets.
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

// assign writes the values to the caller's struct. Empty lists and maps are nil there.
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
	reflect.ValueOf(t.into).Elem().Set(filled)
	return nil
}

// crossCheck returns an error if values contradict each other although each is valid.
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

// checkBatches refuses an event_batch_max_events that has no effect, because frames get at most
// fanout_batch_size events. It accepts the default, which the user has not chosen.
func checkBatches(values map[string]Origin) error {
	events, fanout := values["event_batch_max_events"], values["fanout_batch_size"]
	most := max(1, fanout.Value.(int64)) // 0 also means one event
	if events.From == "default" || events.Value.(int64) <= most {
		return nil
	}
	return &Error{Where: events.From,
		What: fmt.Sprintf("event_batch_max_events of %d has no effect, because fanout_batch_size is %d (%s)",
			events.Value, fanout.Value, fanout.From),
		Hint: "raise fanout_batch_size, or lower event_batch_max_events"}
}
