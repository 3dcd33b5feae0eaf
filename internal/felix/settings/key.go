package settings

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"sync"

	"felix/internal/small/quantity"
)

// Key describes one setting. It is built from the struct tags of a field of Broker, Client or
// Transport, for example:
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
	form        string       // required format, one of the form constants; "" = any
	fieldName   string       // name of the struct field
	goType      reflect.Type // type of the struct field
}

// The formats that a form tag can require.
const (
	formAddress  = "address"  // host:port
	formLoopback = "loopback" // host:port, where host is a loopback address
	formScopes   = "scopes"   // a list of tenant/namespace/name
	formTenants  = "tenants"  // a map from tenant to file
)

func (k *Key) isList() bool { return k.goType.Kind() == reflect.Slice }
func (k *Key) isMap() bool  { return k.goType.Kind() == reflect.Map }
func (k *Key) isInt() bool  { return k.goType.Kind() == reflect.Int || k.goType.Kind() == reflect.Int64 }
func (k *Key) isBool() bool { return k.goType.Kind() == reflect.Bool }

// isSize reports whether the setting is a number of bytes, which may be written as 64KiB.
func (k *Key) isSize() bool { return k.Unit == "bytes" }

// Keys returns all keys of Broker, Client and Transport, in field order. A key that two structs
// share, such as max_frame_bytes, is listed twice.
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

// newTable builds the table from the tags of a struct.
func newTable(typ reflect.Type) *table {
	t := &table{section: strings.ToLower(typ.Name()), typ: typ}
	for i := range typ.NumField() {
		t.keys = append(t.keys, newKey(t.section, typ.Field(i)))
	}
	return t
}

// newKey builds the Key that the tags of a struct field describe.
func newKey(section string, field reflect.StructField) Key {
	tag := field.Tag
	k := Key{
		Section:     section,
		Name:        tag.Get("key"),
		Env:         tag.Get("env"),
		Default:     tag.Get("default"),
		Unit:        tag.Get("unit"),
		Help:        tag.Get("help"),
		Secret:      tag.Get("secret") != "",
		min:         boundFromTag(tag, "min", math.MinInt64),
		max:         boundFromTag(tag, "max", math.MaxInt64),
		zeroAllowed: tag.Get("zero") != "",
		form:        tag.Get("form"),
		fieldName:   field.Name,
		goType:      field.Type,
	}
	if choices := tag.Get("choices"); choices != "" {
		k.Choices = strings.Split(choices, ",")
	}
	return k
}

// boundFromTag returns the number in the named tag, or ifAbsent if there is no such tag.
func boundFromTag(tag reflect.StructTag, name string, ifAbsent int64) int64 {
	text, ok := tag.Lookup(name)
	if !ok {
		return ifAbsent
	}
	bound, _ := quantity.ParseSize(text) // tags are fixed at compile time, and a test catches malformed ones
	return bound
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
