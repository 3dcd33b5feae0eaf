package measure

// sparse holds a value for each stream or publisher that is in use. A slice with room for all of them would make every
// client cost as much as there are others. The zero value is empty.
type sparse[T any] struct {
	byKey   map[uint32]*T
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
	v := s.byKey[key]
	if v == nil {
		if s.byKey == nil {
			s.byKey = map[uint32]*T{}
		}
		v = new(T)
		s.byKey[key] = v
	}
	s.lastKey, s.last = key, v
}

// get returns a copy of the value of key, or the zero value if it is not in use.
func (s *sparse[T]) get(key uint32) (v T) {
	if p := s.byKey[key]; p != nil {
		v = *p
	}
	return v
}
