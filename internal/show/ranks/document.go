package ranks

import (
	"slices"

	"felix/internal/judge/rank"
	"felix/internal/show/display"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

// Document lays out the ranking.
func Document(r *rank.Ranking) doc.Document {
	s := Screen(r)
	var facts, details doc.Facts
	for _, remark := range s.Remarks {
		if fact := (doc.Fact{Label: remark.Label, Text: remark.Text, Command: remark.Command}); remark.Detail {
			details = append(details, fact)
		} else {
			facts = append(facts, fact)
		}
	}
	return doc.Document{
		doc.Headline{Text: s.Headline}, doc.List(s.Reasons), wholeTable(s.Table), wholeTable(s.Second), facts,
		doc.Details{Title: "All comparisons", Blocks: doc.Document{wholeTable(s.Details[0]), details}},
	}
}

func wholeTable(t display.Table) doc.Table {
	whole := doc.Table{Title: t.Title, Whole: true}
	for _, heading := range slices.Concat([]string{phrase.Either(t.Key == "", "case", t.Key)}, t.Header) {
		whole.Columns = append(whole.Columns, doc.Column{Heading: heading})
	}
	for _, row := range t.Rows {
		whole.Rows = append(whole.Rows, slices.Concat([]string{row.Case}, row.Columns))
	}
	return whole
}
