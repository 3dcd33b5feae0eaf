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
	remedy  string
}

// Known returns a value that the server has told.
func Known[T any](value T) Told[T] { return Told[T]{value: value, known: true} }

// Unknown returns a fact without a value. The reason follows the word "because", as "the user may not call INFO".
func Unknown[T any](because string) Told[T] { return Told[T]{because: because} }

// Unless returns an unknown fact with the right or the setting that would make it known. See Look.Remedies.
func (t Told[T]) Unless(remedy string) Told[T] {
	t.remedy = remedy
	return t
}

// Remedy returns what Unless was given, or "".
func (t Told[T]) Remedy() string { return t.remedy }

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
		look.DoubtUnless(harm, t.WhyUnknown(), t.remedy)
	}
	return t.Get()
}

// Doubt adds one of the Doubts that no right or setting settles, unless l has it. harm is as "the load fills the server's memory".
func (l *Look) Doubt(harm, because string) { l.DoubtUnless(harm, because, "") }

// DoubtUnless is Doubt with one of the Remedies.
func (l *Look) DoubtUnless(harm, because, remedy string) {
	text := harm + ", because " + because
	l.Add(Look{Doubts: []string{text}, Remedies: map[string]string{text: remedy}})
}

// DoubtSpace is DoubtUnless for a server that does not tell how much memory or disk is free. See Footprints.
func (l *Look) DoubtSpace(harm, because, remedy string, f Footprint) {
	text := harm + ", because " + because
	l.Add(Look{Doubts: []string{text}, Remedies: map[string]string{text: remedy}, Footprints: map[string]Footprint{text: f}})
}

// WithoutRooms returns the doubts of l.
func (l Look) WithoutRooms() Look {
	l.Rooms = nil
	return l
}

// Add adds the rooms of another look, and those of its doubts that l lacks. Of two footprints for one doubt, it keeps the larger.
func (l *Look) Add(other Look) {
	l.Rooms = append(l.Rooms, other.Rooms...)
	for doubt, f := range other.Footprints {
		if l.Footprints == nil {
			l.Footprints = map[string]Footprint{}
		}
		if f.PerMessage >= l.Footprints[doubt].PerMessage {
			l.Footprints[doubt] = f
		}
	}
	for _, doubt := range other.Doubts {
		if slices.Contains(l.Doubts, doubt) {
			continue
		}
		if l.Remedies == nil {
			l.Remedies = map[string]string{}
		}
		l.Doubts, l.Remedies[doubt] = append(l.Doubts, doubt), other.Remedies[doubt]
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
