package report

import (
	"cmp"
	"strings"

	"felix/internal/judge/suspect"
	"felix/internal/show/table"
)

// addSuspects puts the result of an investigation at the top of its page, in place of what is said of other grids.
func addSuspects(p *Page, r *suspect.Investigation) {
	p.Verdict = strings.TrimSuffix(asSentence(withSymbols(table.SuspectsHeadline(r))), ".")
	p.Trust = table.SuspectsLegend(r)
	for _, remark := range table.SuspectsRemarks(r) {
		text := remark.Text
		if !remark.Command {
			text = withSymbols(text)
		}
		p.Scope = append(p.Scope, Fact{Name: cmp.Or(remark.Label, "command"), Value: text})
	}
	const unwrapped = 0
	t := table.Suspects(r, unwrapped)
	p.Effects = []Effects{{Title: "The suspects", Heads: t.Heads, Rows: t.Rows}}
}
