package table

import (
	"fmt"
	"slices"
	"strconv"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// writeOverload writes the overload table. A row shows the offered load, the share that arrived,
// where the rest was dropped, and the latency. The row is named by the varying
// factors, which are the parameters in which the cases differ.
func (s *section) writeOverload(p *display.Document, varying []factor) {
	columns := []column{
		{head: "offered", text: offeredText},
		{head: "delivered", text: rateText},
		{head: "arrived", text: arrivedText},
	}
	for place := range bycase.DropPlaces {
		if s.hasDropsAt(place) {
			columns = append(columns, dropColumn(place))
		}
	}
	columns = append(columns,
		column{head: "p50", text: p50Text},
		column{head: "p99", text: p99Text},
	)
	columns = append(columns, s.percentileColumns(runrecord.P50, runrecord.P99)...)
	columns = append(columns, s.bottleneckColumns()...)
	columns = append(columns, column{head: "n", left: true, text: overloadCountText})
	name := column{head: "case", left: true, text: func(c *bycase.MeasuredCase) string { return overloadName(c, varying) }}
	t := s.table(append([]column{name}, columns...))
	if p.Format == display.Text && !t.Fits(lastColumnWidth) {
		t = s.captionedTable(name.text, columns)
	}
	p.Table(t)
	for _, note := range s.bottleneckNotes() {
		p.Paragraph("  ", note)
	}
}

func overloadCountText(c *bycase.MeasuredCase) string {
	text := strconv.Itoa(c.N)
	if n := c.Invalid + c.Failed; n > 0 {
		text += fmt.Sprintf(" (%d not valid)", n)
	}
	return provisosOfRow(c).After(text)
}

// hasDropsAt reports whether any case typically dropped messages at DropPlaces[place].
func (s *section) hasDropsAt(place int) bool {
	return slices.ContainsFunc(s.cases, func(c bycase.MeasuredCase) bool { return c.DroppedAt(place).Median > 0 })
}

// dropColumn shows the percentage that was dropped at DropPlaces[place], or "-" for none.
func dropColumn(place int) column {
	text := func(c *bycase.MeasuredCase) string {
		if percent := c.DroppedAt(place).Median; percent > 0 {
			return phrase.Share(percent)
		}
		return "-"
	}
	return column{head: bycase.DropPlaces[place], text: text}
}

func arrivedText(c *bycase.MeasuredCase) string {
	arrived := c.Arrived()
	if arrived.N == 0 {
		return phrase.NotAvailable
	}
	return phrase.Share(arrived.Median)
}

// offeredText formats the offered load: the size of the burst or the deliveries per second.
func offeredText(c *bycase.MeasuredCase) string {
	switch {
	case c.Case.Burst > 0:
		return fmt.Sprintf("%d at once", c.Case.Burst)
	case c.Offered() > 0:
		return phrase.UnitOf("msg/s", c.Offered()).Number(c.Offered())
	}
	return "-"
}

// overloadName names a case by its varying factors, as "policy=drop fanout=10". It omits default
// values, and factors that other columns already show.
func overloadName(c *bycase.MeasuredCase, varying []factor) string {
	// The "offered" column shows rate and burst, which in turn imply load and awake.
	name := unusualLevels(c, varying).Without("burst", "load", "awake")
	if !workload.Has(&c.Case.Case, workload.CyclingRate) { // of steps, the column has only the mean
		name = name.Without("rate")
	}
	return bycase.ShortName(name)
}
