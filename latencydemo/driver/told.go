package driver

import (
	"cmp"
	"slices"
)

// Told is a fact that a Survey has asked for: either its value, or the reason why that is unknown. The zero value is unknown.
// A survey should keep in one whatever a server may refuse, leave out or let expire, so that it cannot take that for 0.
type Told[T any] struct {
	value   T
	known   bool
	because string
}

// Known returns a value that the server has told.
func Known[T any](value T) Told[T] { return Told[T]{value: value, known: true} }

// Unknown returns a fact without a value. The reason follows the word "because", as "the user may not call INFO".
func Unknown[T any](because string) Told[T] { return Told[T]{because: because} }

// Get returns the value, which means nothing unless it is known.
func (t Told[T]) Get() (value T, known bool) { return t.value, t.known }

// WhyUnknown returns "" if the value is known.
func (t Told[T]) WhyUnknown() string {
	if t.known {
		return ""
	}
	return cmp.Or(t.because, "the server has not told")
}

// OrDoubt is Get. If the value is unknown, it also adds to look that harm cannot be ruled out.
func (t Told[T]) OrDoubt(look *Look, harm string) (value T, known bool) {
	if !t.known {
		look.Doubt(harm, t.WhyUnknown())
	}
	return t.Get()
}

// Doubt adds one of the Doubts, unless l has it. harm is as "the load fills the server's memory".
func (l *Look) Doubt(harm, because string) {
	if text := harm + ", because " + because; !slices.Contains(l.Doubts, text) {
		l.Doubts = append(l.Doubts, text)
	}
}

// Baseline carries what the first Survey of a trial has counted to that in the publishers' process. Use Server.BeforeClients.
type Baseline struct {
	Counts  map[string]int64  `json:"counts"`
	Unknown map[string]string `json:"unknown"` // the reasons
}

// BeforeClients returns a count of this node that the trial's own subscribers would spoil. The first Survey of a trial precedes
// them, and calls ask. A later one gets the same answer under that name. Only Survey may call it, and from one goroutine.
func (s *Server) BeforeClients(name string, ask func() Told[int64]) Told[int64] {
	b, key := s.Baseline, s.Addr+" "+name
	if b == nil {
		return ask()
	}
	if n, known := b.Counts[key]; known {
		return Known(n)
	}
	if because, asked := b.Unknown[key]; asked {
		return Unknown[int64](because)
	}
	if b.Counts == nil {
		b.Counts, b.Unknown = map[string]int64{}, map[string]string{}
	}
	count := ask()
	if n, known := count.Get(); known {
		b.Counts[key] = n
	} else {
		b.Unknown[key] = count.WhyUnknown()
	}
	return count
}
