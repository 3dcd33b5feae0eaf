package report

import (
	"html/template"
	"strings"

	"felix/analysis/internal/view"
	"felix/internal/judge/effect"
	"felix/internal/show/table"
)

// addEffects adds what the factors of a grid do. The largest effects become the verdict, unless the grid has both a latency
// and a rate.
func addEffects(p *Page, s *view.Session) {
	figures := effect.Of(s.Cells, s.Names)
	if both := latencyAndRate(s); both != "" {
		p.Verdict = both
	} else if headlines := table.EffectsHeadlines(figures); len(headlines) > 0 {
		p.Verdict = strings.TrimSuffix(asSentence(withSymbols(strings.Join(headlines, "; "))), ".")
	}
	for i := range figures {
		shown := strings.ReplaceAll(table.Effects(figures[i:i+1]).HTML(), "-&gt;", "→")
		p.Effects = append(p.Effects, template.HTML(shown)) // the document has escaped its text
	}
}
