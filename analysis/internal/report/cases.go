package report

import (
	"cmp"
	"slices"
	"strings"

	"felix/analysis/internal/view"
	"felix/internal/judge/bycase"
	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// measured names the systems, and what all cases share. Tiles and rows leave that out.
func (sr *Report) measured() string {
	var keys []casekey.Key
	for _, c := range sr.cells() {
		keys = append(keys, casekey.ParseKey(c.Key).Without("system", workload.ProbeWord))
	}
	shared, _ := casekey.Split(keys...)
	text := sr.joinDistinct((*bycase.MeasuredCase).System)
	if len(shared) > 0 {
		text += " · " + shared.String()
	}
	return text
}

// ownPart returns the name or the key of a case without what all cases share. Nothing remains of an only case.
func (sr *Report) ownPart(name string) string {
	var keys, names []casekey.Key
	for _, s := range sr.sessions {
		for i := range s.Cells {
			keys = append(keys, casekey.ParseKey(s.Cells[i].Key))
			names = append(names, casekey.ParseKey(fullCaseName(s, &s.Cells[i])))
		}
	}
	inKeys, _ := casekey.Split(keys...)
	inNames, _ := casekey.Split(names...)
	shared := slices.Concat(inKeys, inNames)
	return casekey.ParseKey(name).Except(func(t casekey.Term) bool { return slices.Contains(shared, t) }).String()
}

// namedLevels spells out the levels that only the grid defines, such as preset=P8_rr, by the factors that all their cases have.
func (sr *Report) namedLevels() (facts []Fact) {
	var levels []casekey.Term
	var all []casekey.Key
	keysOf := map[casekey.Term][]casekey.Key{}
	for _, s := range sr.sessions {
		for i := range s.Cells {
			key, name := casekey.ParseKey(s.Cells[i].Key), casekey.ParseKey(fullCaseName(s, &s.Cells[i]))
			all = append(all, key)
			for _, level := range name.Except(isWorkloadFactor) {
				if keysOf[level] == nil {
					levels = append(levels, level)
				}
				keysOf[level] = append(keysOf[level], key.Without(casekey.FactorsOf(name)...))
			}
		}
	}
	differing := casekey.Differing(all...)
	for _, level := range levels {
		shared, _ := casekey.Split(keysOf[level]...)
		facts = append(facts, Fact{Name: level.String(), Value: shared.Only(differing...).String()})
	}
	return facts
}

func isWorkloadFactor(t casekey.Term) bool { return workload.FindFactor(t.Factor) != nil }

// rowNames returns the short name of each cell, in the order of sr.cells. In a comparison, a name
// ends with the cell's side: "payload=256 head".
func (sr *Report) rowNames() []string {
	var names []string
	for _, s := range sr.sessions {
		for i := range s.Cells {
			c := &s.Cells[i]
			names = append(names, strings.TrimSpace(fullCaseName(s, c)+" "+s.Sides.Arm(c.Arm)))
		}
	}
	if len(names) == 1 {
		return []string{sr.joinDistinct((*bycase.MeasuredCase).System)}
	}
	return distinctParts(sr.sessions[0], names)
}

// distinctParts removes from the names what they all share. Those of a grid keep a default level such as payload=256, because readers
// look for it, and filter the table by it.
func distinctParts(s *view.Session, names []string) []string {
	keys := make([]casekey.Key, len(names))
	for i, name := range names {
		keys[i] = casekey.ParseKey(name)
	}
	_, own := casekey.Split(keys...)
	short := phrase.Each(own, casekey.Key.String)
	if s.Session.Kind != store.SessionKindGrid || slices.Contains(short, "") {
		short, _ = bycase.ShortNames(names)
	}
	return short
}

// fullCaseName returns the session's name for the cell's case, or the case's key if it has no name.
func fullCaseName(s *view.Session, c *bycase.MeasuredCase) string {
	return cmp.Or(s.Names[c.Key], c.Key)
}
