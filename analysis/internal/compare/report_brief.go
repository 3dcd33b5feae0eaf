package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// What a comparison shows without -v, so that it fits a screen.
const (
	briefRows   = 8
	briefPlaces = 3
	briefDoubts = 3
	briefCases  = 2 // that are missing, or have one doubt
)

// briefScreen has what has changed or cannot be judged, and two lines for all other figures.
func (c *Comparison) briefScreen() display.Screen {
	telling := c.rowsThat(func(r *Row) bool { return !r.showsNoChange() && !r.lacksBaseline() })
	rows, where := mostTelling(telling), c.Where()
	doubts := c.doubtRemarks(slices.Concat(rows, c.rowsThat(func(r *Row) bool { return r.Main })), briefCases)
	var more []string
	limit := func(n, most int, noun string) int {
		if n > most {
			more = append(more, phrase.Count(n-most, noun))
		}
		return min(n, most)
	}
	limit(len(telling), len(rows), "more such row")
	where = where[:limit(len(where), briefPlaces, "more place")]
	doubts = doubts[:limit(len(doubts), briefDoubts, "more remark")]
	missing := c.missingRemarks()[:limit(len(c.Missing), briefCases, "more missing case")]

	s := c.screenOf(rows, slices.Concat(c.pooledBeyond(rows), where))
	s.Remarks = slices.Concat(c.narrowRemark(), c.unclearRemark(), s.Remarks, doubts, missing)
	more = append(more, "all figures, and what was measured")
	s.Remarks = append(s.Remarks, display.Remark{Label: "-v shows", Text: strings.Join(more, ", ")})
	return s
}

// mostTelling returns briefRows of the rows, the largest change first. Every metric keeps its largest change in each direction.
func mostTelling(all []*Row) []*Row {
	largestFirst := func(a, b *Row) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(b.Change().Size(), a.Change().Size()))
	}
	var leading, others []*Row
	for _, r := range slices.SortedStableFunc(slices.Values(all), largestFirst) {
		isLed := slices.ContainsFunc(leading, func(l *Row) bool { return l.Label == r.Label && l.Finding == r.Finding })
		if r.rank() == rankSignificant && !isLed {
			leading = append(leading, r)
		} else {
			others = append(others, r)
		}
	}
	room := min(len(others), max(0, briefRows-len(leading)))
	return slices.SortedStableFunc(slices.Values(slices.Concat(leading, others[:room])), largestFirst)
}

// pooledBeyond is Pooled without the metrics that the rows show in every case.
func (c *Comparison) pooledBeyond(rows []*Row) (sentences []string) {
	for _, p := range c.Pools {
		shown := c.countRows(func(r *Row) bool { return r.Metric == p.Metric && r.judged() && slices.Contains(rows, r) })
		if p.Change.Significant && shown < p.Cases {
			sentences = append(sentences, p.sentence())
		}
	}
	return sentences
}

// narrowRemark says within what the sides agree in the figures whose intervals are narrow.
func (c *Comparison) narrowRemark() []display.Remark {
	rows := c.rowsThat(func(r *Row) bool { return r.showsNoChange() && r.IsNarrow() })
	if len(rows) == 0 {
		return nil
	}
	var labels []string
	reach, fewest := map[string]float64{}, rows[0].trials()
	const others = "others"
	for _, r := range rows {
		label := others
		if r.Main {
			label, labels = r.Label, append(labels, r.Label)
		}
		reach[label], fewest = max(reach[label], r.Reach()), min(fewest, r.trials())
	}
	bounds := phrase.Each(phrase.Distinct(labels), func(label string) string { return label + " " + contrast.WithinText(reach[label]) })
	if size, has := reach[others]; has {
		bounds = append(bounds, phrase.Either(len(labels) > 0, "the others ", "")+contrast.WithinText(size))
	}
	return []display.Remark{{Label: "similar", Text: fmt.Sprintf("%s, %s; n=%d", phrase.Count(len(rows), "figure"), strings.Join(bounds, ", "), fewest)}}
}

// unclearRemark says how much worse the other figures without a finding can be, and names those whose bound says nothing.
func (c *Comparison) unclearRemark() []display.Remark {
	rows := c.rowsThat(func(r *Row) bool { return r.showsNoChange() && !r.IsNarrow() })
	if len(rows) == 0 {
		return nil
	}
	var bounded []*Row
	var unbounded []string
	for _, r := range rows {
		if r.end(contrast.Worse).IsVast() {
			unbounded = append(unbounded, r.Label)
		} else {
			bounded = append(bounded, r)
		}
	}
	text := phrase.Count(len(rows), "figure")
	if len(bounded) > 0 {
		text += phrase.Either(len(rows) > 1, ", most in doubt ", ": ") + worstChanges(bounded)
	}
	if len(unbounded) > 0 {
		text += fmt.Sprintf("; %s for %d of them (%s)", contrast.CannotTell, len(unbounded), strings.Join(phrase.Distinct(unbounded), ", "))
	}
	fewest := slices.MinFunc(rows, func(a, b *Row) int { return a.trials() - b.trials() })
	return []display.Remark{{Label: string(contrast.Unclear), Text: fmt.Sprintf("%s; n=%d", text, fewest.trials())}}
}

// worstChanges gives the change whose interval reaches furthest to the worse, of each main metric and of the others.
func worstChanges(rows []*Row) string {
	slices.SortStableFunc(rows, func(a, b *Row) int { return cmp.Compare(b.end(contrast.Worse).Size(), a.end(contrast.Worse).Size()) })
	var labels, bounds []string
	var ofOthers string
	for _, r := range rows {
		switch bound := r.Percent() + " " + r.Interval(); {
		case r.Main && !slices.Contains(labels, r.Label):
			labels, bounds = append(labels, r.Label), append(bounds, r.Label+" "+bound)
		case !r.Main && ofOthers == "":
			ofOthers = r.Label + " " + bound
		}
	}
	if ofOthers != "" {
		bounds = append(bounds, ofOthers)
	}
	return strings.Join(bounds, ", ")
}

// trials returns the number of pairs, or of trials on the smaller side.
func (r *Row) trials() int { return cmp.Or(r.Pairs, min(len(r.Base.values), len(r.Head.values))) }
