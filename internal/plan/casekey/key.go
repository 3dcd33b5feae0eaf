// Package casekey takes the keys and names of cases apart, and finds what several share. It works on their text, because
// stored records may name factors that this release does not have.
package casekey

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// Key is the parsed key or name of a case, such as "payload=256 fanout=10". Its factors are only names, so
// it also holds those that another release wrote and workload.Factors lacks. No method changes the Key that it is called on.
type Key []Term

// Term is one word of a Key.
type Term struct {
	Factor, Level string
	Bare          bool // the word has no "=", and Factor is all of it
}

// ParseKey splits a key or name into its terms. Every text is accepted.
func ParseKey(text string) Key {
	var k Key
	for word := range strings.FieldsSeq(text) {
		k = append(k, ParseTerm(word))
	}
	return k
}

// ParseTerm splits a word at its first "=". A command that it spells out is sealed, as in a key.
func ParseTerm(word string) Term {
	factor, level, hasLevel := strings.Cut(secret.Key(word), "=")
	return Term{Factor: factor, Level: level, Bare: !hasLevel}
}

// Canonical returns t with its level spelled as in a key: lead=4194304 becomes lead=4MiB. A term that is no valid
// parameter of a case stays as it is.
func (t Term) Canonical() Term {
	c := workload.PlannedCase{Case: workload.NewCase()}
	if workload.FindFactor(t.Factor) != nil && c.Set(t.Factor, t.Level) == nil {
		t.Level = c.Level(t.Factor)
	}
	return t
}

// KeyOf returns the entries of a map, sorted by name. An empty value becomes two quotes, to tell it from a missing one.
func KeyOf(levels map[string]string) Key {
	var k Key
	for _, factor := range slices.Sorted(maps.Keys(levels)) {
		k = append(k, Term{Factor: factor, Level: cmp.Or(levels[factor], `""`)})
	}
	return k
}

func (t Term) String() string {
	if t.Bare {
		return t.Factor
	}
	return t.Factor + "=" + t.Level
}

func (k Key) String() string {
	return strings.Join(phrase.Each(k, Term.String), " ")
}

// Level returns the level in the first term of the factor, or "" if there is none.
func (k Key) Level(factor string) string {
	if i := slices.IndexFunc(k, func(t Term) bool { return t.Factor == factor }); i >= 0 {
		return k[i].Level
	}
	return ""
}

// With returns k with one more term at its end.
func (k Key) With(factor, level string) Key {
	return append(slices.Clip(k), Term{Factor: factor, Level: level})
}

// Except returns k without the terms for which drop is true.
func (k Key) Except(drop func(Term) bool) Key { return slices.DeleteFunc(slices.Clone(k), drop) }

// Without returns k without the terms of the factors.
func (k Key) Without(factors ...string) Key {
	return k.Except(func(t Term) bool { return slices.Contains(factors, t.Factor) })
}

// Only returns the terms of the factors, in the order of k.
func (k Key) Only(factors ...string) Key {
	return k.Except(func(t Term) bool { return !slices.Contains(factors, t.Factor) })
}

// FactorsOf returns the factors that any of the keys has, in order of first appearance.
func FactorsOf(keys ...Key) []string {
	var factors []string
	for _, t := range slices.Concat(keys...) {
		if !slices.Contains(factors, t.Factor) {
			factors = append(factors, t.Factor)
		}
	}
	return factors
}

// Split returns the terms that all keys share, in the order of the first key, and the other terms of each key.
func Split(keys ...Key) (shared Key, own []Key) {
	for i, k := range keys {
		if i == 0 {
			shared = k
		}
		shared = shared.Except(func(t Term) bool { return !slices.Contains(k, t) })
	}
	for _, k := range keys {
		own = append(own, k.Except(func(t Term) bool { return slices.Contains(shared, t) }))
	}
	return shared, own
}

// Differing returns the factors in which the keys differ, in order of first appearance. A factor that only some of
// the keys have is one of them.
func Differing(keys ...Key) []string {
	_, own := Split(keys...)
	return FactorsOf(own...)
}
