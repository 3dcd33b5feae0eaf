package transport

import (
	"fmt"
	"log/slog"
	"reflect"
	"sync"
)

// Only conn_loop.go and conn_ping.go need this file.

// warnOfField logs the consequence of err, unless that is nil.
func warnOfField(logger *slog.Logger, err error, consequence string) {
	if err != nil {
		warnOnce(logger, fmt.Sprintf("%s: in this version of quic-go, %v; build with the version in the released go.mod", consequence, err))
	}
}

// A fieldCheck follows fields from type to type. After its first error, its methods do nothing and return nil.
type fieldCheck struct{ err error }

// is reports whether t is of the wanted kind.
func (c *fieldCheck) is(t reflect.Type, want reflect.Kind) bool {
	if c.err == nil && t.Kind() != want {
		c.err = fmt.Errorf("%v is a %v, want a %v", t, t.Kind(), want)
	}
	return c.err == nil
}

// elem returns the element type of a pointer or a map.
func (c *fieldCheck) elem(t reflect.Type, want reflect.Kind) reflect.Type {
	if !c.is(t, want) {
		return nil
	}
	return t.Elem()
}

// field returns the type of a field of the struct t.
func (c *fieldCheck) field(t reflect.Type, name string) reflect.Type {
	if !c.is(t, reflect.Struct) {
		return nil
	}
	f, ok := t.FieldByName(name)
	if !ok {
		c.err = fmt.Errorf("%v has no field %s", t, name)
	}
	return f.Type
}

// private returns the type of a field of the struct that ptr points to.
func (c *fieldCheck) private(ptr reflect.Type, name string) reflect.Type {
	return c.field(c.elem(ptr, reflect.Pointer), name)
}

// mutex checks the field that lock uses.
func (c *fieldCheck) mutex(ptr reflect.Type) {
	if t := c.private(ptr, "mutex"); c.err == nil && !reflect.PointerTo(t).Implements(reflect.TypeFor[sync.Locker]()) {
		c.err = fmt.Errorf("%v.mutex is a %v, want a mutex", ptr.Elem(), t)
	}
}
