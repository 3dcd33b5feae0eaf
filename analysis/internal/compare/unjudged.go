package compare

import (
	"cmp"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/small/phrase"
)

// has reports whether the name of the side stands for a measurement of the case, even one that was not read.
func (s Side) has(key string) bool {
	return slices.Contains(s.Unread, key) || s.hasCell(key)
}

func (s Side) hasCell(key string) bool {
	return slices.ContainsFunc(s.Cells, func(c bycase.MeasuredCase) bool { return c.Key == key })
}

// unread returns the keys of the cases that both sides have, but one of them only in a session that could not be joined with its others.
func (c *Comparison) unread() []string {
	keys := phrase.Distinct(slices.Concat(c.Base.Unread, c.Head.Unread))
	return slices.DeleteFunc(keys, func(key string) bool {
		return !c.Base.has(key) || !c.Head.has(key) || slices.Contains(c.readInPairs, key)
	})
}

const whyUnread = "measured in sessions of another kind, which need a comparison of their own"

// lacksJudgement reports whether the row should have a finding, and has none.
func (r *Row) lacksJudgement() bool {
	change := r.Change()
	bothZero := change.Base == 0 && change.Head == 0
	return !r.judged() && !r.lacksBaseline() && !bothZero
}

// whyUnjudged gives the reason for lacksJudgement, without the name of the figure.
func (c *Comparison) whyUnjudged(r *Row) string {
	return cmp.Or(strings.TrimPrefix(r.WhyFor(c.Sides), r.Label+": "), "the trials are too few")
}

// Unjudged names every case that both sides have and whose main figure is not judged, in one sentence for each reason. The only
// case of a comparison needs no name.
func (c *Comparison) Unjudged() (sentences []string) {
	var reasons []string
	cases := map[string][]string{}
	add := func(name, why string) { reasons, cases[why] = append(reasons, why), append(cases[why], name) }
	names, unread := phrase.Distinct(casesOf(c.rowsThat(func(*Row) bool { return true }))), c.unread() // keys, as the missing cases have
	for _, r := range c.rowsThat(func(r *Row) bool { return r.Main && r.lacksJudgement() && len(names)+len(c.Missing) > 1 }) {
		add(r.Case, c.whyUnjudged(r))
	}
	for _, m := range c.Missing {
		if c.Base.has(m.Key) && c.Head.has(m.Key) && !slices.Contains(unread, m.Key) {
			add(m.Cell, c.ForPeople(m.Why))
		}
	}
	for _, key := range unread {
		add(key, whyUnread)
	}
	for _, why := range phrase.Distinct(reasons) {
		sentences = append(sentences, "not judged ("+why+"): "+strings.Join(phrase.Distinct(cases[why]), "; "))
	}
	return sentences
}

// mixedCommits returns a sentence for each side whose label stands for several commits.
func mixedCommits(sides ...Side) (sentences []string) {
	for _, s := range sides {
		if s.Session != nil && s.Session.MixedCommits() != nil {
			sentences = append(sentences, s.Label+" has cases of different commits: "+phrase.List(s.Session.MixedCommits()))
		}
	}
	return sentences
}

// WithCase returns the side with only the session that has measured a case. It keeps all cells.
func (s Side) WithCase(key string) Side {
	if s.Session != nil {
		s.Session = s.Session.MemberWith(key)
	}
	return s
}

// whyNoPairs returns the reason not to pair the trials of two levels by their numbers, or "". Only the rounds of one session do that.
func (m *Matched) whyNoPairs() string {
	if bycase.DesignOf(m.Base, m.Head) == compare.Sessions {
		return "the levels ran in different sessions"
	}
	return ""
}
