package report

import (
	"strings"

	"felix/analysis/internal/view"
	"felix/internal/judge/effect"
	"felix/internal/show/table"
	"felix/internal/small/phrase"
)

// Effects is the table of what the factors of a grid do to one figure.
type Effects struct {
	Title string
	Heads []string
	Rows  [][]string
	Notes []string
}

// addEffects adds what the factors of a grid do. The largest effects become the verdict, unless the grid has both a latency
// and a rate to quote.
func addEffects(p *Page, s *view.Session) {
	figures := effect.Of(s.Cells, s.Names)
	if both := latencyAndRate(s); both != "" {
		p.Verdict = both
	} else if headlines := table.EffectsSentences(figures); len(headlines) > 0 {
		p.Verdict = strings.TrimSuffix(asSentence(withSymbols(strings.Join(headlines, "; "))), ".")
	}
	for i := range figures {
		f := &figures[i]
		t := table.Effects(f)
		shown := Effects{Title: strings.TrimSuffix(asSentence(table.EffectsTitle(f)), "."), Heads: t.Heads, Notes: phrase.Each(table.EffectsNotes(f), withSymbols)}
		for _, row := range t.Rows {
			shown.Rows = append(shown.Rows, phrase.Each(row, withSymbols))
		}
		p.Effects = append(p.Effects, shown)
	}
}
