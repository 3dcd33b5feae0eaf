package report

import (
	"strings"

	"felix/analysis/internal/compare"
)

// comparesTwoVersions reports whether the page is that of two sessions of one system.
func (sr *Report) comparesTwoVersions() bool { return len(sr.sessions) == 2 && !sr.sides().Named() }

// addComparisons begins the page with what analysis compare prints. That of two versions folds the evidence away.
func (sr *Report) addComparisons(p *Page) {
	p.setTop((&compare.Report{Comparisons: sr.comparisons}).Document())
	p.Folded = sr.comparesTwoVersions()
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
