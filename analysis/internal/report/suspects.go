package report

import (
	"cmp"
	"strings"

	"felix/internal/judge/effect"
	"felix/internal/show/table"
)

// addSuspects puts the result of an investigation at the top of its page, in place of what is said of other grids.
func addSuspects(p *Page, r *effect.Investigation) {
	p.Verdict = strings.TrimSuffix(asSentence(withSymbols(table.SuspectsHeadline(r))), ".")
	p.Trust = "Each suspect changes one thing, and is compared with the unchanged case in n rounds. A lever was confirmed by fresh trials."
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
