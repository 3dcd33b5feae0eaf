package ranks

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/rank"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// nothing stands in a table for what is unknown.
const nothing = "-"

// filled is a column of the table, with an entry for each of Ranking.Servers.
type filled struct {
	doc.Column
	entries []string
}

// columns returns the table, without the ranks and the names. It leaves out a figure that is known of no server, and the
// numbers of trials if they are all the number of rounds.
func columns(r *rank.Ranking) []filled {
	main := figureColumn(r, MetricLabel(r), func(s *rank.Server) rank.Figure { return s.Main }, true)
	main.Heading += " [95 %]"
	for i := range r.Servers {
		main.entries[i] = r.Servers[i].Provisos.After(main.entries[i] + r.Servers[i].Arm.Capacity.RateSuffix())
	}
	columns := []filled{main}
	addKnown := func(c filled) {
		if slices.ContainsFunc(c.entries, func(entry string) bool { return entry != nothing }) {
			c.Minor = true
			columns = append(columns, c)
		}
	}
	if trialsDiffer(r) {
		addKnown(column(r, "n", func(s *rank.Server) string { return strconv.Itoa(s.Main.N) }))
	}
	if len(r.Servers) > 0 && r.Servers[0].Rate != nil {
		addKnown(figureColumn(r, "", func(s *rank.Server) rank.Figure { return *s.Rate }, false))
	}
	if len(r.Servers) > 0 {
		addKnown(figureColumn(r, r.Case.Label(r.Servers[0].Tail.Metric), func(s *rank.Server) rank.Figure { return s.Tail }, false))
	}
	columns = append(columns, column(r, "ratio to best", RatioText))
	addKnown(figureColumn(r, "CPU", func(s *rank.Server) rank.Figure { return s.CPU }, false))
	addKnown(figureColumn(r, "RSS", func(s *rank.Server) rank.Figure { return s.Memory }, false))
	addKnown(column(r, "threads", func(s *rank.Server) string { return cmp.Or(s.Threads, nothing) }))
	addKnown(column(r, "anomalies", anomaliesText))
	addKnown(column(r, "guarantee", func(s *rank.Server) string { return shortPromise(s.Promise) }))
	return columns
}

// trialsDiffer reports whether a figure comes from another number of trials than there were rounds.
func trialsDiffer(r *rank.Ranking) bool {
	return slices.ContainsFunc(r.Servers, func(s rank.Server) bool { return s.Main.Known() && s.Main.N != r.Rounds })
}

// MetricLabel is the short name of the main metric.
func MetricLabel(r *rank.Ranking) string { return r.Case.Label(r.Metric) }

func column(r *rank.Ranking, heading string, entry func(*rank.Server) string) filled {
	c := filled{Column: doc.Column{Heading: heading}}
	for i := range r.Servers {
		c.entries = append(c.entries, entry(&r.Servers[i]))
	}
	return c
}

// figureColumn has one unit, which suits the least figure.
func figureColumn(r *rank.Ranking, label string, of func(*rank.Server) rank.Figure, withInterval bool) filled {
	least, metricUnit := math.Inf(1), ""
	for i := range r.Servers {
		if f := of(&r.Servers[i]); f.Known() {
			least, metricUnit = min(least, float64(f.Median)), f.Metric.Unit()
		}
	}
	unit := phrase.UnitOf(metricUnit, least)
	return column(r, strings.TrimSpace(label+" "+unit.Name), func(s *rank.Server) string { return figureText(of(s), unit, withInterval) })
}

func figureText(f rank.Figure, unit phrase.Unit, withInterval bool) string {
	if !f.Known() {
		return nothing
	}
	text := phrase.Either(f.AtLeast, ">=", "") + unit.Number(float64(f.Median))
	if withInterval {
		text += intervalText(float64(f.Low), float64(f.High), f.Range, unit.Number)
	}
	return bycase.Figure{Obscured: f.Obscured, Reported: f.Reported}.Marked(text)
}

// intervalText returns " [170, 195]", or "" if both bounds are unknown. A star marks the range of too few trials.
func intervalText(low, high float64, isRange bool, number func(float64) string) string {
	bound := func(v float64) string { return phrase.Either(optional.Finite(v), number(v), "?") }
	if !optional.Finite(low) && !optional.Finite(high) {
		return ""
	}
	return fmt.Sprintf(" [%s, %s]%s", bound(low), bound(high), phrase.Either(isRange, "*", ""))
}

func ratioWithInterval(c compare.Cell) string {
	if !optional.Finite(c.Ratio) {
		return nothing
	}
	return ratioNumber(c.Ratio) + intervalText(c.Low, c.High, !c.Enough, ratioNumber)
}

func ratioNumber(v float64) string {
	switch {
	case v >= 0.1 && v < 10:
		return strconv.FormatFloat(v, 'f', 2, 64)
	case v >= 10 && v < 100:
		return strconv.FormatFloat(v, 'f', 1, 64)
	}
	return phrase.Digits(v)
}

// RankText returns the rank as a table shows it. A question mark follows one that is Provisional.
func RankText(s *rank.Server) string {
	if s.Rank == 0 {
		return nothing
	}
	return strconv.Itoa(s.Rank) + phrase.Either(s.Provisional, "?", "")
}

// RatioText returns the ratio to the best, or why the server has none.
func RatioText(s *rank.Server) string {
	if s.Standing != rank.Ranked {
		return s.Standing.String()
	}
	return ratioWithInterval(s.Ratio)
}

// anomaliesText names the kinds that occur. The remarks have their numbers.
func anomaliesText(s *rank.Server) string {
	var kinds []string
	for _, a := range s.Anomalies {
		if a.Count > 0 {
			kinds = append(kinds, string(a.Kind))
		}
	}
	switch {
	case len(kinds) > 1:
		return fmt.Sprintf("%s +%d", kinds[0], len(kinds)-1)
	case len(kinds) == 1:
		return kinds[0]
	}
	lookedForLosses := slices.ContainsFunc(s.Anomalies, func(a rank.Anomaly) bool { return a.Kind == runrecord.AnomalyLost })
	return phrase.Either(lookedForLosses, "none", nothing)
}

func table(r *rank.Ranking) doc.Table {
	width := 0
	for i := range r.Servers {
		width = max(width, len(RankText(&r.Servers[i])))
	}
	key := func(place, name string) string { return fmt.Sprintf("%-*s %s", width, place, name) }
	t := doc.Table{Columns: []doc.Column{{Heading: key("#", noun(r))}}}
	for i := range r.Servers {
		t.Rows = append(t.Rows, []string{key(RankText(&r.Servers[i]), r.Servers[i].Name)})
	}
	for _, c := range columns(r) {
		t.Columns = append(t.Columns, c.Column)
		for i, entry := range c.entries {
			t.Rows[i] = append(t.Rows[i], entry)
		}
	}
	return t
}

// shortPromise returns what an ack means, and whether the connections are encrypted.
func shortPromise(p *runrecord.Promise) string {
	if p == nil {
		return nothing
	}
	return phrase.Either(p.Ack == runrecord.AckNone, "no ack", p.Ack) + phrase.Either(p.TLS, ", TLS", "")
}
