package report

import (
	"fmt"
	"slices"
	"strings"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/view"
	"felix/internal/judge/contrast"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// sides returns the names of the two servers that the report compares, or the zero value if it does something else.
func (sr *Report) sides() contrast.Sides {
	if len(sr.comparisons) != 1 {
		return contrast.Sides{}
	}
	return sr.comparisons[0].Sides
}

// leadsWithChart reports whether the chart of two servers or versions stands right below the verdict. A gate can fail on fewer pairs than the
// chart needs, whose title would then contradict it.
func (sr *Report) leadsWithChart() bool {
	hasTwoSides := sr.sides().Named() || sr.comparesTwoVersions()
	return hasTwoSides && slices.ContainsFunc(sr.comparisons[0].Rows, func(r compare.Row) bool {
		return r.Enough && (r.Level.Within == 0 || r.Pairs >= stat.FewestPairs) // with fewer, a gate's intervals are very wide
	})
}

// addOrdersVerdict heads the page of a session that has run several systems through the same cases with their order.
func addOrdersVerdict(p *Page, s *view.Session) {
	orders := compare.Orders(s.Side)
	if len(orders) == 0 {
		return
	}
	if len(orders) == 1 {
		p.Verdict = withSymbols(orders[0].String())
	} else {
		p.Verdict = winnersText(orders)
	}
	if slices.ContainsFunc(orders, func(o compare.Order) bool { return o.Unequal }) {
		p.Verdict += runrecord.UnequalSuffix
	}
	p.Trust += " The order of the medians does not show that the systems differ: " + compare.RankHint(s.Systems()...) + "."
}

// winnersText says how often each system comes first, as "The best median of 4 cases: nats in 3, redis in 1".
func winnersText(orders []compare.Order) string {
	wins := map[string]int{}
	for _, o := range orders {
		wins[o.Systems[0]]++
	}
	var winners []string
	for _, system := range phrase.MostFrequentFirst(wins) {
		winners = append(winners, fmt.Sprintf("%s in %d", system, wins[system]))
	}
	return fmt.Sprintf("The best median of %d cases: %s", len(orders), strings.Join(winners, ", "))
}

// addOrders lists the order of the systems in each of several cases.
func addOrders(p *Page, s *view.Session) {
	orders := compare.Orders(s.Side)
	if len(orders) < 2 {
		return
	}
	p.Explanation.Title = "The systems in the order of their medians"
	for _, o := range orders {
		p.Explanation.Parts = append(p.Explanation.Parts, Part{Label: o.Case, Lines: []string{withSymbols(o.String())}})
	}
}
