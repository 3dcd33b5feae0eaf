package report

import (
	"strings"

	"felix/internal/judge/rank"
	"felix/internal/show/ranks"
)

// Standings is the table of a ranking, with what stands above and below it.
type Standings struct {
	Reasons []string
	Columns []Column // after the rank and the name
	Rows    []StandingsRow
	Remarks []Fact
}

// StandingsRow is the row of one server.
type StandingsRow struct {
	Rank, Name string
	Entries    []string
}

// addRanking makes a ranking the top of the page.
func addRanking(p *Page, r *rank.Ranking) {
	p.Verdict, p.RunsFirst = withSymbols(ranks.Headline(r)), false
	s := &Standings{}
	for _, reason := range ranks.Reasons(r) {
		s.Reasons = append(s.Reasons, withSymbols(reason)+".") // not capitalised, since it may begin with the name of a server
	}
	columns := ranks.Columns(r)
	for _, c := range columns {
		s.Columns = append(s.Columns, Column{Text: withSymbols(c.Heading), Minor: c.Minor})
	}
	for i := range r.Servers {
		row := StandingsRow{Rank: ranks.RankText(&r.Servers[i]), Name: r.Servers[i].Name}
		for _, c := range columns {
			row.Entries = append(row.Entries, c.Entries[i])
		}
		s.Rows = append(s.Rows, row)
	}
	for _, remark := range ranks.Remarks(r) {
		fact := Fact{Name: strings.ToUpper(remark.Label[:1]) + remark.Label[1:], Value: withSymbols(remark.Text)}
		if remark.Detail {
			p.Facts = append(p.Facts, fact)
		} else {
			s.Remarks = append(s.Remarks, fact)
		}
	}
	p.Standings = s
}
