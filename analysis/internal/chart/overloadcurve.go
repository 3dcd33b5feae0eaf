package chart

import (
	"fmt"
	"slices"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/cells"
	"felix/internal/workload"
)

// Load shows how a system behaves as the offered message rate rises. It stacks several panels, in
// one of two forms:
//
//   - A load curve plots the latency twice: against the offered and against the delivered rate.
//   - A plateau is meant for rates that may overload the system. It plots the delivered rate, the
//     latency and the drops against the offered rate.
type Load struct {
	About
	IsLoadCurve bool          // true for a load curve, false for a plateau
	Cells       []*cells.Cell // one result per offered rate, all other parameters being equal
}

const (
	offeredAxisLabel   = "offered (msg/s, log scale)"
	deliveredAxisLabel = "delivered to all subscribers (msg/s, log scale)"
)

// frame implements Figure.
func (f *Load) frame(width vg.Length) (frame, string) {
	if f.measuredRateCount() < 2 {
		return frame{}, "fewer than two rates were measured"
	}
	var delivered []Value
	for _, c := range f.Cells {
		delivered = append(delivered, valueOf(c, c.Rate))
	}
	panels := slices.DeleteFunc(f.panels(), func(p loadPanel) bool { return !p.hasValues() })
	fr := frame{
		notes:      loadFootnotes(delivered),
		sampleSize: trialsText(delivered, "per point"),
		height:     f.plotHeight(panels, width),
		draw:       func(c draw.Canvas) { drawLoad(c, panels) },
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withTimes)
	return fr, ""
}

// measuredRateCount returns the number of distinct offered rates at which messages were delivered.
func (f *Load) measuredRateCount() int {
	rates := map[float64]bool{}
	for _, c := range f.Cells {
		if valueOf(c, c.Rate).plottable() {
			rates[c.Case.Rate] = true
		}
	}
	return len(rates)
}

func loadFootnotes(values []Value) []string {
	notes := []string{
		"Points: median of the valid trials at one rate, with its interval. " +
			"Latencies cover only delivered messages.",
	}
	if slices.ContainsFunc(values, func(v Value) bool { return v.Doubtful }) {
		notes = append(notes, "Hollow: not publishable (too few trials, noise or spread).")
	}
	return notes
}

// plotHeight returns the height of all panels in a picture of the given width.
func (f *Load) plotHeight(panels []loadPanel, width vg.Length) vg.Length {
	const (
		xAxisHeight       = 24
		heightWithoutHead = panelHeight + xAxisHeight - shortHead
		extraCurveHeight  = 60 // a load curve has fewer panels, so they can be taller
	)
	heightPerPanel := heightWithoutHead + headRoom(plainPanels(panels), width-2*margin)
	height := vg.Length(len(panels)) * heightPerPanel
	if f.IsLoadCurve {
		height += extraCurveHeight
	}
	return height
}

// panels returns the plots from top to bottom.
func (f *Load) panels() []loadPanel {
	if f.IsLoadCurve {
		return f.curvePanels()
	}
	return f.plateauPanels()
}

func (f *Load) curvePanels() []loadPanel {
	byOffered := f.latencyPanel(offeredRateOf)
	byOffered.Name += " against the offered rate"
	byOffered.xLabel = offeredAxisLabel

	byDelivered := f.latencyPanel(deliveredRateOf)
	byDelivered.Name += " against the delivered rate"
	byDelivered.xLabel = deliveredAxisLabel

	return []loadPanel{byOffered, byDelivered}
}

func (f *Load) plateauPanels() []loadPanel {
	drops := f.dropsPanel()
	drops.xLabel = offeredAxisLabel // only the bottom panel labels the x axis
	return []loadPanel{f.throughputPanel(), f.latencyPanel(offeredRateOf), drops}
}

// offeredRateOf returns the messages per second that the publishers were asked to send.
func offeredRateOf(c *cells.Cell) float64 { return c.Case.Rate }

// deliveredRateOf returns the messages per second that all subscribers together received.
func deliveredRateOf(c *cells.Cell) float64 { return c.Rate.Median }

// latencyPanel plots the p50 and p99 latency of each cell against the rate that rateOf returns.
func (f *Load) latencyPanel(rateOf func(*cells.Cell) float64) loadPanel {
	var p99, p50 []loadPoint
	for _, c := range f.Cells {
		p99 = append(p99, loadPoint{rate: rateOf(c), value: valueOf(c, c.P99)})
		p50 = append(p50, loadPoint{rate: rateOf(c), value: valueOf(c, c.P50)})
	}
	p := loadPanel{Panel: Panel{Name: f.Shape.quantity(), Unit: Nanoseconds, Log: true}}
	p.addLine("p99", p99)
	p.addLine("p50", p50)
	return p
}

// throughputPanel compares the deliveries per second with those that the offered rate demands.
func (f *Load) throughputPanel() loadPanel {
	var delivered, offered []loadPoint
	for _, c := range f.Cells {
		demanded := Value{Figure: withoutInterval(c.Offered())}
		demanded.N = 1 // counts as measured, because it is known even if no trial was valid
		offered = append(offered, loadPoint{rate: offeredRateOf(c), value: demanded})
		delivered = append(delivered, loadPoint{rate: offeredRateOf(c), value: valueOf(c, c.Rate)})
	}
	p := loadPanel{Panel: Panel{Name: "delivered to all subscribers", Unit: MsgsPerSec, Log: true}}
	p.addLine("delivered", delivered)
	p.addLine("offered", offered)
	return p
}

// dropsPanel plots the share of dropped messages, with a line for each place that dropped any.
func (f *Load) dropsPanel() loadPanel {
	p := loadPanel{Panel: Panel{Name: "dropped", Unit: Percent}}
	for place, name := range cells.DropPlaces {
		var points []loadPoint
		for _, c := range f.Cells {
			points = append(points, loadPoint{rate: offeredRateOf(c), value: valueOf(c, c.DroppedAt(place))})
		}
		if slices.ContainsFunc(points, func(pt loadPoint) bool { return pt.value.Median > 0 }) {
			p.addLine(name, points)
		}
	}
	if len(p.Lines) == 1 { // a single line has no legend, so name it in the heading
		p.Name += " at the " + p.Lines[0].Name
	}
	return p
}

// loads adds a Load picture for every group of fixed-rate (open loop) cells that differ only in their
// rate. The picture is a plateau if the benchmark overloads the system on purpose, and a load curve
// otherwise.
func (s *cellSet) loads(g *gallery) {
	isOpenLoop := func(c cell) bool { return c.Case.Load == workload.LoadOpen }
	formKey := func(c cell) string { return fmt.Sprint(c.Case.Overload, c.shape.Queueing) }
	for _, grp := range s.groups(isOpenLoop, formKey, rateFactor) {
		if distinctRateCount(grp.cells) < minLevels {
			continue // the overview picture is enough
		}
		f := newLoad(grp)
		if grp.cells[0].Case.Overload {
			f.Title = plateauTitle(grp.cells)
			g.add("overload", f)
		} else {
			f.Title = "Load curve: latency against offered and delivered rate"
			f.IsLoadCurve = true
			g.add("load", f)
		}
	}
}

func distinctRateCount(list []cell) int {
	rates := map[float64]bool{}
	for _, c := range list {
		rates[c.Case.Rate] = true
	}
	return len(rates)
}

// newLoad returns a picture of the group's cells, without a title.
func newLoad(grp *group) *Load {
	first := grp.cells[0]
	f := &Load{About: About{
		Caption: grp.caption,
		Source:  first.source,
		Shape:   Shape{Queueing: first.shape.Queueing, Load: severalRatesLoad},
		Notes:   promiseNotes(grp.cells),
	}}
	for _, c := range grp.cells {
		f.Cells = append(f.Cells, c.Cell)
	}
	return f
}

// plateauTitle returns a title that states the highest offered and the highest delivered rate.
func plateauTitle(list []cell) string {
	var maxOffered, maxDelivered float64
	for _, c := range list {
		maxOffered = max(maxOffered, c.Offered())
		if c.Rate.N > 0 { // some trial measured the delivered rate
			maxDelivered = max(maxDelivered, c.Rate.Median)
		}
	}
	return fmt.Sprintf("Offered up to %s, delivered at most %s",
		MsgsPerSec.text(maxOffered), MsgsPerSec.text(maxDelivered))
}
