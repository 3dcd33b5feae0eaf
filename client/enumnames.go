package client

import (
	"fmt"
	"slices"
	"strings"
)

// enumNames converts between the values of an enumeration, such as Policy, and their names. The
// values must be numbered from 0 without gaps.
type enumNames[T ~uint8] struct {
	kind  string   // what messages call the type, such as "policy"
	names []string // indexed by value
}

// has reports whether value is one of the enumeration's values.
func (e enumNames[T]) has(value T) bool { return int(value) < len(e.names) }

// nameOf returns the name of value, or a form such as "policy(7)" if value is out of range.
func (e enumNames[T]) nameOf(value T) string {
	if !e.has(value) {
		return fmt.Sprintf("%s(%d)", e.kind, int(value))
	}
	return e.names[int(value)]
}

// parse returns the value with the given name. Its error lists the valid names.
func (e enumNames[T]) parse(name string) (T, error) {
	i := slices.Index(e.names, name)
	if i < 0 {
		return 0, fmt.Errorf("%s %q: want one of %s", e.kind, name, e.choices())
	}
	return T(i), nil
}

// choices lists the valid names, for error messages.
func (e enumNames[T]) choices() string { return strings.Join(e.names, ", ") }
