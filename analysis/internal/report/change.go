package report

import (
	"strings"

	"felix/analysis/internal/compare"
)

// comparesTwoVersions reports whether the page is that of two sessions of one system.
func (sr *Report) comparesTwoVersions() bool { return len(sr.sessions) == 2 && !sr.sides().Named() }

// addComparisons begins the page with what analysis compare prints. That of two versions names their commits, and folds the evidence away.
func (sr *Report) addComparisons(p *Page) {
	p.setTop((&compare.Report{Comparisons: sr.comparisons}).Document())
	if c := sr.comparisons[0]; sr.comparesTwoVersions() {
		base, head := c.Names()
		p.Scope, p.Folded = []Fact{{Name: "base", Value: withSubject(base, c.Base)}, {Name: "head", Value: withSubject(head, c.Head)}}, true
	}
}

// withSubject adds the subject of the side's commit to its name.
func withSubject(name string, s compare.Side) string {
	server := s.Session.Server
	if server == nil || server.Subject == "" {
		return name
	}
	if !strings.HasPrefix(name, server.Short()) {
		name += ", " + server.Short()
	}
	return name + ": " + server.Subject
}

// commitsOfArms names what a gate has compared, as far as its session tells.
func (sr *Report) commitsOfArms() (facts []Fact) {
	s := sr.sessions[0]
	if len(s.Beside) == 0 || s.Sides.Named() {
		return nil
	}
	if base := s.Beside[0].Base.Server; base.Known() {
		facts = append(facts, Fact{Name: "base", Value: base.String()})
	}
	if head := s.Beside[0].Head.Server; head.Known() {
		facts = append(facts, Fact{Name: "head", Value: withSubject(head.String(), s.Side)})
	}
	return facts
}
