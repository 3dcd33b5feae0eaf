package report

import (
	"strings"

	"felix/analysis/internal/compare"
	"felix/internal/judge/explain"
	"felix/internal/small/phrase"
)

// maxSettings is the number of changed settings that a headline names.
const maxSettings = 2

// comparesTwoVersions reports whether the page is that of two sessions of one system.
func (sr *Report) comparesTwoVersions() bool { return len(sr.sessions) == 2 && !sr.sides().Named() }

// leadWithChange begins the page of two versions with what has changed most and with their commits, and folds the evidence away.
func (sr *Report) leadWithChange(p *Page) {
	if !sr.comparesTwoVersions() {
		return
	}
	c := sr.comparisons[0]
	base, head := c.Names()
	p.Scope = []Fact{{Name: "base", Value: withSubject(base, c.Base)}, {Name: "head", Value: withSubject(head, c.Head)}}
	if where := c.WhereOfHeadline(); where != "" {
		p.Scope = append(p.Scope, Fact{Name: "where", Value: withSymbols(where)})
	}
	p.Folded = true

	changes := c.LargestChanges()
	if len(changes) > 0 {
		p.Verdict = "The " + strings.Join(phrase.Each(changes, func(r *compare.Row) string { return changeText(c, r) }), ", but the ")
	}
	if len(changes) == 1 {
		p.Tone = toneOf(changes[0].Change().Finding())
	}
	if same := c.Sameness(); same != "" {
		p.Verdict = same + ". " + p.Verdict
	}
}

// changeText words a row, as "delivered rate is 53.1 % lower at batch=64".
func changeText(c *compare.Comparison, r *compare.Row) string {
	text := r.Metric.Info().PlainName + " is " + r.Change().Words()
	if name := c.CaseOf(r); name != "" {
		text += " at " + name
	}
	return text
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

// addChangedSettings ends a headline that names a change with the settings that have changed too. It does not call them the cause.
func (sr *Report) addChangedSettings(p *Page, x *explain.Explanation) {
	if !sr.comparesTwoVersions() || len(sr.comparisons[0].LargestChanges()) == 0 || len(x.Cases) == 0 {
		return
	}
	switch settings := x.Cases[0].ChangedSettings(); {
	case len(settings) > maxSettings:
		p.Verdict += ", and " + phrase.Count(len(settings), "setting") + " differ"
	case len(settings) > 0:
		p.Verdict += ", and " + phrase.List(settings)
	}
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
