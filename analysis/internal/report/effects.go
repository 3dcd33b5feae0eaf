package report

import (
	"strings"

	"felix/analysis/internal/view"
	"felix/internal/judge/effect"
	"felix/internal/show/effects"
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
	} else if headlines := effects.Sentences(figures); len(headlines) > 0 {
		p.Verdict = strings.TrimSuffix(asSentence(withSymbols(strings.Join(headlines, "; "))), ".")
	}
	for i := range figures {
		f := &figures[i]
		table := effects.Table(f)
		shown := Effects{Title: strings.TrimSuffix(asSentence(effects.Title(f)), "."), Heads: table.Heads, Notes: phrase.Each(effects.Notes(f), withSymbols)}
		for _, row := range table.Rows {
			shown.Rows = append(shown.Rows, phrase.Each(row, withSymbols))
		}
		p.Effects = append(p.Effects, shown)
	}
}
