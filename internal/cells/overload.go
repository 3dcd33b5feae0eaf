package cells

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/stat"
)

// This file reports on benchmarks that deliberately overload the system, where the question is what became of the messages.

// DropPlaces names the places where messages can be dropped, in the order of Trial.DroppedShare. The numbers in
// parentheses refer to the checkpoints in docs/backpressure.md.
var DropPlaces = [4]string{"ingress (3, 4)", "subscriber queue (5)", "writer (6)", "client (7)"}

// writeOverload writes the overload table, with one row per cell (the trials of one benchmark case). A row shows the offered
// load, the share that arrived, where the rest was dropped, and the latency. The last column names the case by its values of
// the varying factors (the parameters in which the cells differ).
func (s *section) writeOverload(p *Page, varying []factor) {
	columns := []column{
		{head: "offered", text: offeredText},
		{head: "delivered", text: func(c *Cell) string { return medianText(c.Rate, c.N) }},
		{head: "arrived", text: func(c *Cell) string { return percentText(c.Arrived()) }},
	}
	for place, name := range DropPlaces {
		hasDrops := func(c *Cell) bool { return c.DroppedAt(place).Median > 0 }
		if !slices.ContainsFunc(s.cells, func(c Cell) bool { return hasDrops(&c) }) {
			continue
		}
		columns = append(columns, column{head: name, text: func(c *Cell) string {
			if !hasDrops(c) {
				return "-"
			}
			return percentText(c.DroppedAt(place))
		}})
	}
	columns = append(columns,
		column{head: "p50", text: func(c *Cell) string { return medianWithUnit(c.P50, c.N) }},
		column{head: "p99", text: func(c *Cell) string { return medianWithUnit(c.P99, c.N) }},
		column{head: "n", text: func(c *Cell) string { return strconv.Itoa(c.N) }},
		column{head: "inv", text: func(c *Cell) string { return strconv.Itoa(c.Invalid + c.Failed) }},
		column{head: "case", left: true, text: func(c *Cell) string { return overloadName(c, varying) }})
	p.Table(s.table(nil, columns))
	p.Paragraph("  ", "offered, delivered: deliveries/s to all subscribers. "+
		"arrived, and the places that dropped the rest: share of the expected deliveries, with the number of the checkpoint. "+
		"p50, p99: of the deliveries that arrived.")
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

// overloadName names a cell by its varying factors, as "policy=drop fanout=10". It omits default values, and factors that
// other columns already show.
func overloadName(c *Cell, varying []factor) string {
	// The "offered" column shows rate and burst, which in turn imply load and awake.
	shown := []string{"rate", "burst", "load", "awake"}
	var words []string
	for _, f := range varying {
		level := f.levelOf(c)
		isUnusual := level != f.usual && level != "-"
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

// percentage summarises shareOf over the trials for which it is known, in percent. Low and High are the minimum and maximum,
// not a confidence interval.
func (c *Cell) percentage(shareOf func(*Trial) float64) Figure {
	var percents []float64
	for i := range c.Trials {
		t := &c.Trials[i]
		if share := shareOf(t); t.Used() && !math.IsNaN(share) {
			percents = append(percents, 100*share)
		}
	}
	f := Figure{N: len(percents), Median: stat.Median(percents), Low: math.NaN(), High: math.NaN()}
	if len(percents) > 1 {
		f.Low, f.High = slices.Min(percents), slices.Max(percents)
	}
	return f
}

func percentText(f Figure) string {
	if f.N == 0 {
		return "n/a"
	}
	return Percent(f.Median)
}

// Percent formats a percentage. It prints 0 % and 100 % only for these exact values, never as a result of rounding.
func Percent(percent float64) string {
	switch {
	case percent == 0 || percent == 100:
		return fmt.Sprintf("%.0f %%", percent)
	case percent < 0.1:
		return "<0.1 %"
	case percent > 99.9:
		return ">99.9 %"
	}
	return fmt.Sprintf("%.1f %%", percent)
}
