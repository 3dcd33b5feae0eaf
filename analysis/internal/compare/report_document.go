package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/evidence"
	"felix/internal/judge/pairing"
	"felix/internal/plan/casekey"
	"felix/internal/show/doc"
	"felix/internal/show/verdicts"
	"felix/internal/small/phrase"
)

// Document lays out the best levels, if any, and then each comparison. Of those for which a screen has no room, it has the
// headlines, and the rest as details.
func (r *Report) Document() doc.Document {
	lead := ordersDocument(r.Orders)
	if len(r.Best) > 0 {
		lead = append(lead, doc.Headline{Text: "The best level"}, doc.List(phrase.Each(r.Best, func(b Best) string { return cmp.Or(b.TooFew, b.Text) })))
	}
	var all []doc.Document
	for _, c := range r.Comparisons {
		all = append(all, c.document(r.FailOn))
	}
	const mostBesideTable = 3 // headlines, for which a screen cuts the first table short
	for shown := len(all); ; shown-- {
		d := slices.Concat(lead, slices.Concat(all[:shown]...))
		if others := all[shown:]; len(others) > 0 {
			headlines := phrase.Each(others, func(d doc.Document) string { return d.Headline().Text })
			title := doc.Headline{Text: phrase.Either(shown > 0, "The other comparisons", "The comparisons")}
			if len(d) == 0 {
				title, headlines = others[0].Headline(), headlines[1:]
			}
			d = append(d, title, doc.List(headlines), doc.Paragraph("-v has their figures."),
				doc.Details{Title: "Their figures", Blocks: slices.Concat(others...)})
		}
		if d.Fits() || shown == 0 || shown == 1 && len(lead) == 0 && len(all)-1 <= mostBesideTable {
			return d
		}
	}
}

// document has the answer, what could change it, and the figures that tell most. failOn is that of a Report.
func (c *Comparison) document(failOn float64) doc.Document {
	rows := c.mostTelling()
	others := c.rowsThat(func(r *Row) bool { return !slices.Contains(rows, r) })
	headline, conclusion := c.headline(failOn)
	doubts, details := c.doubts(rows)
	const mostPlaces = 3
	where := c.Where()
	furtherPlaces := where[min(len(where), mostPlaces):]
	where = where[:len(where)-len(furtherPlaces)]

	var next doc.Facts
	if command := c.Next(); command != "" {
		next = doc.Facts{{Label: "next", Text: command, Command: true}}
	}
	told, further := c.pooled(rows)
	return doc.Document{
		headline, doc.List(slices.Concat(conclusion, c.firstCaveats(failOn), told, where, c.warnings())),
		c.table(rows), footnote(others), slices.Concat(doubts, next),
		doc.Details{Title: "Further figures", Blocks: doc.Document{doc.List(slices.Concat(further, furtherPlaces)), c.table(others)}},
		doc.Details{Title: "What was measured", Blocks: doc.Document{slices.Concat(details, c.methodFacts())}},
	}
}

// headline returns the answer. If that is not the conclusion on the figures, it returns that too.
func (c *Comparison) headline(failOn float64) (h doc.Headline, conclusion []string) {
	h.Text = c.Headline(c.Conclusion())
	switch changes := c.LargestChanges(); {
	case failOn > 0:
		j := c.judge(failOn)
		return doc.Headline{Text: j.headline(), Tone: map[evidence.Outcome]doc.Tone{evidence.Pass: doc.Good, evidence.Fail: doc.Bad}[j.answer]}, []string{h.Text}
	case c.same:
		return doc.Headline{Text: c.Sameness()}, []string{h.Text}
	case c.weight() == evidence.Guilty:
		h.Tone = doc.Bad
	case len(changes) == 1 && !c.Sides.Named():
		h.Tone = map[contrast.Finding]doc.Tone{contrast.Better: doc.Good, contrast.Worse: doc.Bad}[changes[0].Finding]
	}
	return h, nil
}

// mostTelling returns the rows of a screen: what has changed, the largest change first, what cannot be judged, and the main figure
// of each load. Every metric keeps its largest change in each direction.
func (c *Comparison) mostTelling() []*Row {
	const mostRows = 8
	place := func(r *Row) int {
		return slices.Index([]bool{r.rank() == rankSignificant, !r.showsNoChange(), !r.IsNarrow(), true}, true)
	}
	largestFirst := func(a, b *Row) int {
		return cmp.Or(place(a)-place(b), cmp.Compare(b.Change().Size(), a.Change().Size()))
	}
	telling := c.rowsThat(func(r *Row) bool { return r.Main || !r.showsNoChange() && !r.lacksBaseline() })
	var leading, others []*Row
	for _, r := range slices.SortedStableFunc(slices.Values(telling), largestFirst) {
		isLed := slices.ContainsFunc(leading, func(l *Row) bool { return l.Label == r.Label && l.Finding == r.Finding })
		if r.rank() == rankSignificant && !isLed {
			leading = append(leading, r)
		} else {
			others = append(others, r)
		}
	}
	room := min(len(others), max(0, mostRows-len(leading)))
	return slices.SortedStableFunc(slices.Values(slices.Concat(leading, others[:room])), largestFirst)
}

// pooled returns a sentence for each average over the cases. A screen needs those that have changed, unless its rows show as much.
func (c *Comparison) pooled(rows []*Row) (told, further []string) {
	for _, p := range c.Pools {
		shown := c.countRows(func(r *Row) bool { return r.Metric == p.Metric && r.Finding.Differs() && slices.Contains(rows, r) })
		if p.Change.Significant && shown < p.Cases {
			told = append(told, p.sentence())
		} else {
			further = append(further, p.sentence())
		}
	}
	return told, further
}

// table keeps the rows of a load together.
func (c *Comparison) table(rows []*Row) doc.Table {
	baseName, headName := c.Sides.Words()
	t := doc.Table{Columns: []doc.Column{
		{Heading: "load"}, {Heading: "figure"}, {Heading: baseName + " -> " + headName, Minor: true},
		{Heading: "change", Right: true}, {Heading: c.IntervalName()}, {Heading: "n"}, {Heading: "finding"},
	}}
	names := c.caseNames()
	for _, name := range casesOf(rows) {
		for _, r := range rows {
			if r.Case == name {
				t.Rows = append(t.Rows, append([]string{names.Of(name)}, r.columns()...))
			}
		}
	}
	if base, head := c.Names(); c.Paired() && !c.Sides.Named() && (base != pairing.Base || head != pairing.Head) {
		t.Title = "base is " + base + ", head is " + head
	}
	return t
}

// columns formats the row. It has no interval if that would cover less than the heading says.
func (r *Row) columns() []string {
	change, interval := r.Change(), phrase.NotAvailable
	if r.Enough {
		interval = change.Interval()
	}
	n := strconv.Itoa(r.Pairs)
	switch {
	case r.FromPairs():
		n += " pairs"
	case r.Design == compare.Sessions:
		n = fmt.Sprintf("%d/%d", len(r.Base.values), len(r.Head.values))
	case r.DroppedPairs > 0:
		n += fmt.Sprintf(" (%d dropped)", r.DroppedPairs)
	}
	return []string{r.Label, change.Values(), change.Percent(), interval, n, r.FindingText()}
}

// footnote sums up the figures that have no row on the screen: how many have changed, and how large a change the others can hide.
func footnote(others []*Row) doc.Paragraph {
	if len(others) == 0 {
		return ""
	}
	hidden := func(matches func(*Row) bool) []*Row {
		return slices.DeleteFunc(slices.Clone(others), func(r *Row) bool { return !matches(r) })
	}
	var parts []string
	for _, finding := range []contrast.Finding{contrast.Worse, contrast.Better} {
		if rows := hidden(func(r *Row) bool { return r.Finding == finding }); len(rows) > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", len(rows), finding))
		}
	}
	if rows := hidden(func(r *Row) bool { return r.showsNoChange() && r.IsNarrow() }); len(rows) > 0 {
		widest := slices.MaxFunc(rows, func(a, b *Row) int { return cmp.Compare(a.Reach(), b.Reach()) })
		parts = append(parts, fmt.Sprintf("%d equal %s", len(rows), contrast.WithinText(widest.Reach())))
	}
	if rows := hidden(func(r *Row) bool { return r.showsNoChange() && !r.IsNarrow() }); len(rows) > 0 {
		worst := slices.MaxFunc(rows, func(a, b *Row) int { return cmp.Compare(a.end(contrast.Worse).Size(), b.end(contrast.Worse).Size()) })
		parts = append(parts, fmt.Sprintf("%d unclear (%s)", len(rows), worst.possibilities()))
	}
	if rows := hidden(func(r *Row) bool { return !r.showsNoChange() && !r.Finding.Differs() }); len(rows) > 0 {
		parts = append(parts, fmt.Sprintf("%d not judged", len(rows)))
	}
	return doc.Paragraph(fmt.Sprintf("-v has %s: %s.", phrase.Count(len(others), "more figure"), strings.Join(parts, ", ")))
}

func casesOf(rows []*Row) []string {
	return phrase.Distinct(phrase.Each(rows, func(r *Row) string { return r.Case }))
}

// caseNames returns the plain names of the loads. If a key does not tell a case from the others, or the compared factor shapes
// the load, or the grid has its own words for a case, the cases keep their names.
func (c *Comparison) caseNames() verdicts.CaseNames {
	keys, plain := map[string]string{}, !slices.Contains([]string{"payload", "batch", "rate", "load"}, c.Factor)
	for i := range c.Rows {
		r := &c.Rows[i]
		keys[r.Case] = casekey.ParseKey(phrase.Either(c.Sides.Named(), withoutServer(r.Key), r.Key)).Without(c.Factor).String()
		isWord := func(t casekey.Term) bool { return t.Level == "" }
		plain = plain && (r.Case == bycase.AllDefaults || !slices.ContainsFunc(casekey.ParseKey(r.Case), isWord))
	}
	cases := casesOf(c.rowsThat(func(*Row) bool { return true }))
	ofKeys := bycase.PlainNames(phrase.Each(cases, func(name string) string { return keys[name] }))
	for name, key := range keys {
		keys[name] = phrase.Either(plain && len(ofKeys) == len(cases), ofKeys[key], name)
	}
	return keys
}
