// Package proviso decides what changes the meaning of a valid figure, such as dropped messages or subscribers that fell behind.
// Many read only the first line of a summary or one row of a table, so whatever shows a main figure puts these beside it.
package proviso

import (
	"fmt"
	"strings"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Set holds the provisos of the trials behind one figure. The zero value has none.
type Set struct {
	trials   int32
	affected [kindCount]int32 // trials
	tallies  [countedKinds]runrecord.Tally
}

// Of returns the provisos of the trials. It skips those that are not valid, since they give no figure.
func Of(trials ...*runrecord.Record) (s Set) {
	for _, r := range trials {
		if r == nil || !r.Valid {
			continue
		}
		s.trials++
		for k := range countedKinds {
			n, of := rows[k].tally(r)
			if s.tallies[k] = s.tallies[k].Plus(runrecord.Tally{Count: n, Of: of, Known: true}); n > 0 {
				s.affected[k]++
			}
		}
		for k := countedKinds; k < kindCount; k++ {
			if rows[k].applies(r) {
				s.affected[k]++
			}
		}
	}
	return s
}

// Plus returns the provisos of the trials of both.
func (s Set) Plus(other Set) Set {
	s.trials += other.trials
	for k, n := range other.affected {
		s.affected[k] += n
	}
	for k, tally := range other.tallies {
		s.tallies[k] = s.tallies[k].Plus(tally)
	}
	return s
}

// Without leaves out kinds that the caller shows in another way.
func (s Set) Without(kinds ...Kind) Set {
	for _, k := range kinds {
		s.affected[k] = 0
	}
	return s
}

// With adds a kind that other trials than those of the figure have shown.
func (s Set) With(k Kind) Set {
	s.affected[k] = max(1, s.affected[k])
	return s
}

// Has reports whether any trial has a proviso of the kind.
func (s Set) Has(k Kind) bool { return s.affected[k] > 0 }

// Kinds returns those that s has, the gravest first.
func (s Set) Kinds() (kinds []Kind) {
	for k := range kindCount {
		if s.Has(k) {
			kinds = append(kinds, k)
		}
	}
	return kinds
}

// Equal is ==, for packages that compare values without access to unexported fields.
func (s Set) Equal(other Set) bool { return s == other }

// Brief returns the provisos for the row of a table, as "83.3 % dropped, behind". It is "" if there are none.
func (s Set) Brief() string {
	var parts []string
	for _, k := range s.Kinds() {
		if k < countedKinds {
			parts = append(parts, s.share(k)+" "+k.Mark())
		} else {
			parts = append(parts, k.Mark())
		}
	}
	return strings.Join(parts, ", ")
}

// String returns the provisos for a first line, as "5000 of 6000 DROPPED (83.3 %); subscribers FELL BEHIND". If that might not
// fit, it returns Brief.
func (s Set) String() string {
	const room = 58 // beside a label and the longest figure
	var parts []string
	for _, k := range s.Kinds() {
		text := rows[k].words
		switch {
		case k < countedKinds:
			text = fmt.Sprintf("%d of %d %s (%s)", s.tallies[k].Count, s.tallies[k].Of, text, s.share(k))
		case s.affected[k] < s.trials:
			text += fmt.Sprintf(" in %d of %d trials", s.affected[k], s.trials)
		}
		parts = append(parts, text)
	}
	if text := strings.Join(parts, "; "); len(text) <= room {
		return text
	}
	return s.Brief()
}

func (s Set) share(k Kind) string { return phrase.Share(100 * s.tallies[k].Share()) }

// Before puts the provisos in front of the text that explains a figure, because the end of a long line is wrapped.
func (s Set) Before(text string) string {
	if provisos := s.String(); provisos != "" {
		return provisos + "; " + text
	}
	return text
}

// After puts the Brief provisos behind a figure or a name, in brackets.
func (s Set) After(text string) string { return Append(text, s.Brief()) }

// Append is Set.After for provisos that were stored as Set.Brief.
func Append(text, brief string) string {
	if brief == "" {
		return text
	}
	return text + " (" + brief + ")"
}

// IsZero reports whether there are no provisos.
func (s Set) IsZero() bool { return s.affected == [kindCount]int32{} }

// MarshalText implements encoding.TextMarshaler.
func (s Set) MarshalText() ([]byte, error) { return []byte(s.Brief()), nil }
