package settings

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"sync"
)

// Key describes one setting. It is built from the struct tags of a field of Broker, Client or Transport, for example:
//
//	LogCapacity int `key:"log_capacity" env:"FELIX_LOG_CAPACITY" default:"1024" min:"1" help:"..."`
type Key struct {
	Section string   `json:"section"` // "broker", "client" or "transport"
	Name    string   `json:"key"`
	Env     string   `json:"env"`
	Default string   `json:"default"`
	Unit    string   `json:"unit,omitempty"` // "bytes" also allows values such as 64KiB
	Choices []string `json:"choices,omitempty"`
	Help    string   `json:"help"`
	Secret  bool     `json:"secret,omitempty"` // output shows only whether the value is set

	min, max    int64        // inclusive bounds of an integer
	zeroAllowed bool         // 0 is allowed even if it is below min
	form        string       // required format: "address", "loopback", "scopes" or "tenants"; "" = any
	fieldName   string       // name of the struct field
	goType      reflect.Type // type of the struct field
}

// Keys returns all keys of Broker, Client and Transport, in field order. A key that two structs share (max_frame_bytes) is
// listed twice.
func Keys() []Key {
	var all []Key
	for _, t := range tables() {
		all = append(all, t.keys...)
	}
	return all
}

// table holds the keys of one settings struct: Broker, Client or Transport.
type table struct {
	section string // name of the struct, in lower case
	typ     reflect.Type
	keys    []Key
}

// find returns the key with the given name, or nil.
func (t *table) find(name string) *Key {
	for i := range t.keys {
		if t.keys[i].Name == name {
			return &t.keys[i]
		}
	}
	return nil
}

// tables returns the tables of all three structs.
var tables = sync.OnceValue(func() []*table {
	return []*table{
		newTable(reflect.TypeFor[Broker]()),
		newTable(reflect.TypeFor[Client]()),
		newTable(reflect.TypeFor[Transport]()),
	}
})

// newTable builds the table from the tags of a struct. It does not report malformed min and max tags; a test in this
// package catches them.
func newTable(typ reflect.Type) *table {
	t := &table{section: strings.ToLower(typ.Name()), typ: typ}
	for i := range typ.NumField() {
		f := typ.Field(i)
		k := Key{
			Section: t.section, fieldName: f.Name, goType: f.Type,
			Name: f.Tag.Get("key"), Env: f.Tag.Get("env"), Default: f.Tag.Get("default"),
			Unit: f.Tag.Get("unit"), Help: f.Tag.Get("help"), form: f.Tag.Get("form"),
			Secret: f.Tag.Get("secret") != "", zeroAllowed: f.Tag.Get("zero") != "",
			min: math.MinInt64, max: math.MaxInt64,
		}
		if c := f.Tag.Get("choices"); c != "" {
			k.Choices = strings.Split(c, ",")
		}
		if s, ok := f.Tag.Lookup("min"); ok {
			k.min, _ = ParseSize(s)
		}
		if s, ok := f.Tag.Lookup("max"); ok {
			k.max, _ = ParseSize(s)
		}
		t.keys = append(t.keys, k)
	}
	return t
}

// tableOf returns the table of the struct that target points to.
func tableOf(target any) (*table, error) {
	v := reflect.ValueOf(target)
	if v.Kind() == reflect.Pointer && !v.IsNil() {
		for _, t := range tables() {
			if v.Type().Elem() == t.typ {
				return t, nil
			}
		}
	}
	return nil, fmt.Errorf("settings target %T: want a pointer to Broker, Client or Transport", target)
}
