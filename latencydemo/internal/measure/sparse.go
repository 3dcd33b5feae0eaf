package measure

import (
	"iter"
	"maps"
	"slices"
)

// sparse holds a value for each stream or publisher that is in use. A slice with room for all of them would make every
// client cost as much as there are others. The zero value is empty.
type sparse[T any] struct {
	several map[uint32]*T // nil until there is a second key, which most clients never have
	lastKey uint32
	last    *T // the value of lastKey, which saves most messages the lookup
}

// at returns the value of key, and creates it on first use.
func (s *sparse[T]) at(key uint32) *T {
	if s.last == nil || s.lastKey != key {
		s.lookUp(key)
	}
	return s.last
}

func (s *sparse[T]) lookUp(key uint32) {
	if s.last != nil && s.several == nil {
		s.several = map[uint32]*T{s.lastKey: s.last}
	}
	v := s.several[key]
	if v == nil {
		if v = new(T); s.several != nil {
			s.several[key] = v
		}
	}
	s.lastKey, s.last = key, v
}

// get returns a copy of the value of key, or the zero value if it is not in use.
func (s *sparse[T]) get(key uint32) (v T) {
	if s.last != nil && s.lastKey == key {
		return *s.last
	}
	if p := s.several[key]; p != nil {
		v = *p
	}
	return v
}

// all yields the keys in use in ascending order, with copies of their values.
func (s *sparse[T]) all() iter.Seq2[uint32, T] {
	return func(yield func(uint32, T) bool) {
		if s.last != nil && s.several == nil {
			yield(s.lastKey, *s.last)
			return
		}
		for _, key := range slices.Sorted(maps.Keys(s.several)) {
			if !yield(key, *s.several[key]) {
				return
			}
		}
	}
}
