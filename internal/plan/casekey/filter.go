package casekey

import (
	"slices"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/small/quantity"
)

// Passes reports whether k passes every filter. A filter is FACTOR=LEVEL[,LEVEL], as in the flag --only, and its levels may be
// spelled as in flags.
func (k Key) Passes(filters []string) bool {
	for _, filter := range filters {
		if wanted := ParseTerm(filter); !slices.ContainsFunc(k, wanted.admits) {
			return false
		}
	}
	return true
}

// admits reports whether other has the level of t or, if that is a list, one of its levels.
func (t Term) admits(other Term) bool {
	if !strings.EqualFold(t.Factor, other.Factor) {
		return false
	}
	levels := []string{t.Level}
	if !strings.Contains(t.Level, "=") { // the parts of a link or a fault are no list
		levels = append(levels, workload.JoinSteps(t.Factor, strings.Split(t.Level, ","))...)
	}
	return slices.ContainsFunc(levels, func(level string) bool {
		t.Level = level
		size, err := quantity.ParseSize(level)
		otherSize, otherErr := quantity.ParseSize(other.Level)
		sameSize := err == nil && otherErr == nil && size == otherSize
		return strings.EqualFold(t.String(), other.String()) || sameSize || other == t.Canonical()
	})
}

// WithDefaults adds to the whole key of a case those factors of the filters that it leaves out because they have their defaults.
func (k Key) WithDefaults(filters []string) Key {
	for _, filter := range filters {
		f := workload.FindFactor(ParseTerm(filter).Factor)
		if f == nil || f.Main || k.Level(f.Name) != "" {
			continue
		}
		planned := workload.PlannedCase{Case: workload.NewCase()}
		for _, t := range k {
			_ = planned.Set(t.Factor, t.Level) // some defaults depend on other factors; a term that is none does not matter
		}
		if f.Applies(&planned.Case) {
			k = k.With(f.Name, f.Default(&planned.Case))
		}
	}
	return k
}
