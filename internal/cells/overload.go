package cells

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"felix/internal/stat"
)

// DropPlaces names the places where messages can be dropped, in the order of Trial.DroppedShare. The numbers are those of the
// checkpoints in docs/backpressure.md.
var DropPlaces = [4]string{"ingress (3, 4)", "subscriber queue (5)", "writer (6)", "client (7)"}

// writeOverload writes a table of the cells that overload the system on purpose. A row shows what was offered, what arrived,
// where the rest was dropped, and how late the deliveries were. The last column tells how the case differs from the others.
func (s *section) writeOverload(p *Page, varying []factor) {
	columns := []column{
		{head: "offered", text: offeredText},
		{head: "delivered", text: func(c *Cell) string { return medianText(c.Rate, c.N) }},
		{head: "arrived", text: func(c *Cell) string { return percentText(c.Arrived()) }},
	}
	for place, name := range DropPlaces {
		dropsHere := func(c *Cell) bool { return c.DroppedAt(place).Median > 0 }
		if !slices.ContainsFunc(s.cells, func(c Cell) bool { return dropsHere(&c) }) {
			continue
		}
		columns = append(columns, column{head: name, text: func(c *Cell) string {
			if !dropsHere(c) {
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

func offeredText(c *Cell) string {
	switch {
	case c.Case.Burst > 0:
		return fmt.Sprintf("%d at once", c.Case.Burst)
	case c.Offered() > 0:
		return UnitOf("msg/s", c.Offered()).Number(c.Offered())
	}
	return "-"
}

// overloadName returns the factors in which a cell differs from the others, as "policy=drop fanout=10". It leaves out what
// the other columns show, and defaults.
func overloadName(c *Cell, varying []factor) string {
	shown := []string{"rate", "burst", "load", "awake"} // "offered" shows the first two, and the others follow from them
	var words []string
	for _, f := range varying {
		if level := f.levelOf(c); level != f.usual && level != "-" && !slices.Contains(shown, f.name) {
			words = append(words, f.name+"="+level)
		}
	}
	return withoutWords(strings.Join(words, " "), isDefault)
}

// Offered returns how many deliveries a second a case with a fixed rate asks for, or 0 for other cases.
func (c *Cell) Offered() float64 { return c.Case.Rate * float64(c.Case.Fanout) }

// Arrived returns the median share of the expected deliveries that arrived, in %, with the range of the trials.
func (c *Cell) Arrived() Figure {
	return c.percentage(func(t *Trial) float64 { return t.DeliveredShare })
}

// DroppedAt returns the same for the share that was dropped at one of DropPlaces.
func (c *Cell) DroppedAt(place int) Figure {
	return c.percentage(func(t *Trial) float64 { return t.DroppedShare[place] })
}

// percentage sums up a share over the trials that have it. Low and High are the whole range, and not an interval.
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

// Percent prints a share in %. It never rounds to 0 % or 100 % unless that is exact.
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
