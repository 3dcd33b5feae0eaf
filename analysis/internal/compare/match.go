package compare

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
)

// Matched is a benchmark case that was measured on both sides of a comparison. Base and Head are the
// cells that hold each side's trials of the case.
type Matched struct {
	Name       string // human-readable name of the case
	Base, Head *bycase.MeasuredCase

	gate    gateTests // empty unless the sides are arms that a gate has tested
	anyHost bool      // the sides are compared through a common base
}

// Match returns the cases that both sides measured. If each side has exactly one cell, the two cells
// match even if their cases differ.
func Match(base, head Side) []Matched {
	m := matcher{base: base, head: head}
	if len(base.Cells) == 1 && len(head.Cells) == 1 {
		m.addMatch(&base.Cells[0], &head.Cells[0])
	} else {
		m.matchAllCases()
	}
	return m.matched
}

// matchByCase pairs up the cells of base and head that have the same case. Cells without a counterpart
// are returned as missing.
func matchByCase(base, head Side) ([]Matched, []Missing) {
	m := matcher{base: base, head: head}
	m.matchAllCases()
	return m.matched, m.missing
}

// matcher sorts the cells of two sides into matched and missing ones.
type matcher struct {
	base, head Side
	matched    []Matched
	missing    []Missing
}

func (m *matcher) matchAllCases() {
	idOf := (*bycase.MeasuredCase).CaseID
	if ofTwoSystems(m.base, m.head) {
		idOf = workloadID
	}
	basesByCase, baseCaseIDs := byCase(m.base.Cells, idOf)
	headsByCase, _ := byCase(m.head.Cells, idOf)
	for _, caseID := range baseCaseIDs {
		m.matchCase(basesByCase[caseID], headsByCase[caseID])
	}
	for i := range m.head.Cells {
		c := &m.head.Cells[i]
		if basesByCase[idOf(c)] == nil {
			m.addMissing(c, m.base.whyLacks(c))
		}
	}
}

// matchCase pairs up the cells of one case. A side has several such cells if it ran the case with
// different settings.
func (m *matcher) matchCase(bases, heads []*bycase.MeasuredCase) {
	switch {
	case len(heads) == 0:
		for _, base := range bases {
			m.addMissing(base, m.head.whyLacks(base))
		}
	case len(bases) == 1 && len(heads) == 1:
		m.addMatch(bases[0], heads[0]) // settings may differ, so that users can compare settings
	default:
		m.matchBySettings(bases, heads)
	}
}

// whyLacks says why the side has no cell to compare with c.
func (s Side) whyLacks(c *bycase.MeasuredCase) string {
	if s.hasInOtherLoop(c) {
		return "in " + s.Label + phrase.Either(c.Case.Lone, " it waits for acks only", " it also waits for the deliveries")
	}
	return "not in " + s.Label
}

// hasInOtherLoop reports whether the side has measured the case of c with the other kind of closed loop.
func (s Side) hasInOtherLoop(c *bycase.MeasuredCase) bool {
	withoutLoop := func(key string) string { return casekey.ParseKey(key).Without(workload.LoneFactor).String() }
	return slices.ContainsFunc(s.Cells, func(own bycase.MeasuredCase) bool {
		return own.Case.Lone != c.Case.Lone && withoutLoop(own.Key) == withoutLoop(c.Key)
	})
}

// matchBySettings pairs each base cell with the first unmatched head cell that has the same settings.
func (m *matcher) matchBySettings(bases, heads []*bycase.MeasuredCase) {
	const otherSettings = "not with these settings or instruments in "
	unmatched := slices.Clone(heads)
	for _, base := range bases {
		i := slices.IndexFunc(unmatched, func(head *bycase.MeasuredCase) bool {
			return settingsKey(head) == settingsKey(base)
		})
		if i < 0 {
			m.addMissing(base, otherSettings+m.head.Label)
			continue
		}
		m.addMatch(base, unmatched[i])
		unmatched = slices.Delete(unmatched, i, i+1)
	}
	for _, head := range unmatched {
		m.addMissing(head, otherSettings+m.base.Label)
	}
}

func (m *matcher) addMatch(base, head *bycase.MeasuredCase) {
	name := commonName(base, m.base, m.head)
	if base.Case.System != head.Case.System {
		name = cmp.Or(withoutServer(name), name)
	}
	m.matched = append(m.matched, Matched{Name: name, Base: base, Head: head})
}

func (m *matcher) addMissing(c *bycase.MeasuredCase, why string) {
	name := commonName(c, m.base, m.head)
	m.missing = append(m.missing, Missing{Cell: name, Key: c.Key, Why: why})
}

// byCase groups cells by idOf. It also returns the IDs in order of first appearance.
func byCase(all []bycase.MeasuredCase, idOf func(*bycase.MeasuredCase) string) (groups map[string][]*bycase.MeasuredCase, caseIDs []string) {
	groups = map[string][]*bycase.MeasuredCase{}
	for i := range all {
		id := idOf(&all[i])
		if groups[id] == nil {
			caseIDs = append(caseIDs, id)
		}
		groups[id] = append(groups[id], &all[i])
	}
	return groups, caseIDs
}

// settingsKey returns a key that is equal for cells with the same settings, environment and
// instruments, such as a profiler.
func settingsKey(c *bycase.MeasuredCase) string {
	return fmt.Sprintf("%q %q %q %q", c.Perturbed, c.Env, c.Lossless, c.Config) // fmt sorts the keys of a map
}
