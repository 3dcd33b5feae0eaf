package store

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"reflect"

	"felix/internal/record/runrecord"
	"felix/internal/small/secret"
)

// lean decodes a Record without the fields that grow with the length of a run or with its subscribers. The outer fields shadow the
// Record fields that have the same JSON names.
type lean struct {
	runrecord.Record
	Subscribers groupsOnly   `json:"subscribers"`
	Intervals   skipped      `json:"intervals"`
	Config      cachedConfig `json:"config"`
}

// decode decodes line into outer, which is l or embeds it.
func (l *lean) decode(line []byte, outer any, settings *settingsCache) (*runrecord.Record, error) {
	c := &l.Config
	c.Broker.cache, c.Client.cache, c.Transport.cache, c.System.cache = settings, settings, settings, settings
	if err := json.Unmarshal(line, outer); err != nil || l.Schema != runrecord.Schema {
		return nil, cmp.Or(runrecord.CheckSchema(line, runrecord.Schema), err) // another schema would also explain a wrong type
	}
	if err := l.Case.CheckFactors(); err != nil {
		return nil, err
	}
	l.Case.Key, l.Case.Case = secret.Key(l.Case.Key), l.Case.Restored()
	l.Record.Config, l.Record.Subscribers = c.config(), l.Subscribers
	return &l.Record, nil
}

// readLean is the decoder of SessionReader.Lean.
func readLean(r io.Reader, name string, onRecord func(line int, r *runrecord.Record) error, onBadLine func(*SyntaxError)) error {
	settings := newSettingsCache()
	return readLines(r, name, func(_ int, line []byte) (*runrecord.Record, error) {
		var l lean
		record, err := l.decode(line, &l, settings)
		if err == nil {
			record.HideSecrets()
		}
		return record, err
	}, onRecord, onBadLine)
}

// A compactor takes from records the memory that decoding wastes: the spare room of slices, and the copies of names and of the
// facts about the host.
type compactor struct {
	texts map[string]string
	facts json.RawMessage // of the previous record
}

func (c *compactor) compact(r *runrecord.Record) {
	if !bytes.Equal(r.Host.Facts, c.facts) {
		c.facts = r.Host.Facts
	}
	r.Host.Facts = nil // not worth a walk
	c.walk(reflect.ValueOf(r))
	r.Host.Facts = c.facts
}

// walk leaves maps alone, because records share them.
func (c *compactor) walk(v reflect.Value) {
	const longestName = 48 // a longer text, such as a digest or a histogram, seldom comes again
	switch kind := v.Kind(); {
	case kind == reflect.Pointer:
		c.walk(v.Elem())
	case !v.CanSet(): // a nil pointer, or an unexported field
	case kind == reflect.Struct:
		for i := range v.NumField() {
			c.walk(v.Field(i))
		}
	case kind == reflect.Slice:
		if v.Cap() > v.Len() {
			exact := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
			reflect.Copy(exact, v)
			v.Set(exact)
		}
		for i := range v.Len() {
			c.walk(v.Index(i))
		}
	case kind == reflect.String && v.Len() <= longestName:
		if known, ok := c.texts[v.String()]; ok {
			v.SetString(known)
		} else {
			c.texts[v.String()] = v.String()
		}
	}
}
