package cells

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/stat"
)

// This file reports on benchmarks that deliberately overload the system, where the question is what
// became of the messages. A Cell holds the repeated trials of one benchmark, and fills one row.

// DropPlaces names the places where messages can be dropped, in the order of Trial.DroppedShare.
// The numbers in parentheses refer to the checkpoints in docs/backpressure.md.
var DropPlaces = [4]string{"ingress (3, 4)", "subscriber queue (5)", "writer (6)", "client (7)"}

const overloadLegend = "offered, delivered: deliveries/s to all subscribers. " +
	"arrived and the drop columns: share of the expected deliveries; the numbers in their headings are checkpoints. " +
	"p50, p99: latency of the deliveries that arrived."

// writeOverload writes the overload table. A row shows the offered load, the share that arrived,
// where the rest was dropped, and the latency. The last column names the row by the varying
// factors, which are the parameters in which the cells differ.
func (s *section) writeOverload(p *Page, varying []factor) {
	columns := []column{
		{head: "offered", text: offeredText},
		{head: "delivered", text: rateText},
		{head: "arrived", text: arrivedText},
	}
	for place := range DropPlaces {
		if s.hasDropsAt(place) {
			columns = append(columns, dropColumn(place))
		}
	}
	columns = append(columns,
		column{head: "p50", text: p50Text},
		column{head: "p99", text: p99Text},
		column{head: "n", text: func(c *Cell) string { return strconv.Itoa(c.N) }},
		column{head: "inv", text: invalidCountText},
		column{head: "case", left: true, text: func(c *Cell) string { return overloadName(c, varying) }},
	)
	p.Table(s.table(columns))
	p.Paragraph("  ", overloadLegend)
}

// hasDropsAt reports whether any cell typically dropped messages at DropPlaces[place].
func (s *section) hasDropsAt(place int) bool {
	return slices.ContainsFunc(s.cells, func(c Cell) bool { return c.DroppedAt(place).Median > 0 })
}

// dropColumn shows the percentage that was dropped at DropPlaces[place], or "-" for none.
func dropColumn(place int) column {
	text := func(c *Cell) string {
		if percent := c.DroppedAt(place).Median; percent > 0 {
			return Percent(percent)
		}
		return "-"
	}
	return column{head: DropPlaces[place], text: text}
}

func arrivedText(c *Cell) string {
	arrived := c.Arrived()
	if arrived.N == 0 {
		return notAvailable
	}
	return Percent(arrived.Median)
}

// offeredText formats the offered load: the size of the burst or the deliveries per second.
func offeredText(c *Cell) string {
	switch {
	case c.Case.Burst > 0:
		return fmt.Sprintf("%d at once", c.Case.Burst)
	case c.Offered() > 0:
		return UnitOf("msg/s", c.Offered()).Number(c.Offered())
	}
	return "-"
}

// overloadName names a cell by its varying factors, as "policy=drop fanout=10". It omits default
// values, and factors that other columns already show.
func overloadName(c *Cell, varying []factor) string {
	// The "offered" column shows rate and burst, which in turn imply load and awake.
	shown := []string{"rate", "burst", "load", "awake"}
	var words []string
	for _, f := range varying {
		level := f.levelOf(c)
		isUnusual := level != f.usual && level != noLevel
		if isUnusual && !slices.Contains(shown, f.name) {
			words = append(words, f.name+"="+level)
		}
	}
	return withoutWords(strings.Join(words, " "), isDefault)
}

// Offered returns the deliveries per second that a fixed-rate case demands, or 0 if the case has no fixed rate.
func (c *Cell) Offered() float64 { return c.Case.Rate * float64(c.Case.Fanout) }

// Arrived returns the percentage of the expected deliveries that arrived, as the median and range over the trials.
func (c *Cell) Arrived() Figure {
	return c.percentage(func(t *Trial) float64 { return t.DeliveredShare })
}

// DroppedAt is like Arrived, but returns the percentage that was dropped at DropPlaces[place].
func (c *Cell) DroppedAt(place int) Figure {
	return c.percentage(func(t *Trial) float64 { return t.DroppedShare[place] })
}

// percentage summarises shareOf over the trials for which it is known, in percent. Low and High are
// the minimum and maximum, not a confidence interval.
func (c *Cell) percentage(shareOf func(*Trial) float64) Figure {
	var percents []float64
	for i := range c.Trials {
		t := &c.Trials[i]
		share := shareOf(t)
		if t.Used() && !math.IsNaN(share) {
			percents = append(percents, 100*share)
		}
	}
	f := Figure{N: len(percents), Median: stat.Median(percents), Low: math.NaN(), High: math.NaN()}
	if len(percents) > 1 {
		f.Low = slices.Min(percents)
		f.High = slices.Max(percents)
	}
	return f
}
