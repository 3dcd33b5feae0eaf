package report

import (
	"cmp"
	"strings"

	"felix/internal/judge/suspect"
	"felix/internal/show/suspects"
)

// addSuspects puts the result of an investigation at the top of its page, in place of what is said of other grids.
func addSuspects(p *Page, r *suspect.Result) {
	p.Verdict = strings.TrimSuffix(asSentence(withSymbols(suspects.Headline(r))), ".")
	p.Trust = "Each suspect changes one thing, and is compared with the unchanged case in n rounds. A lever was confirmed by fresh trials."
	for _, remark := range suspects.Remarks(r) {
		text := remark.Text
		if !remark.Command {
			text = withSymbols(text)
		}
		p.Scope = append(p.Scope, Fact{Name: cmp.Or(remark.Label, "command"), Value: text})
	}
	const unwrapped = 0
	table := suspects.Table(r, unwrapped)
	p.Effects = []Effects{{Title: "The suspects", Heads: table.Heads, Rows: table.Rows}}
}
