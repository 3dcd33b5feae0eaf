package chart

import (
	"fmt"
	"image/color"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/cells"
)

// Trials is a dot plot that shows every trial (one run of a benchmark case), so that spread and outliers are visible. Each
// cell (all trials of one case) has a row. Within a row, the trials go from top to bottom in the order they ran, over the
// median and its confidence interval. Each kind of metric, such as latency, has a panel with its own axis.
type Trials struct {
	About  // Shape is unused: each panel has its own
	Panels []TrialPanel
}

// TrialPanel holds the cells that share one kind of metric.
type TrialPanel struct {
	Shape   Shape  // how the load was generated
	Measure string // such as "delivered" or "p50"
	Unit    Unit
	Rows    []TrialRow
}

// MostRows is the maximum number of rows per panel.
const MostRows = 22

// TrialRow is the row of one cell. It shows the cell's main metric.
type TrialRow struct {
	Name    string
	Cell    *cells.Cell
	Ceiling string // result relative to a minimal stand-in for the broker, such as "63% of relay"; optional
}

func (r TrialRow) value() Value { return valueOf(r.Cell, r.Cell.Main) }

// trialKind selects the marker with which a trial is drawn.
type trialKind int

const (
	trialValid trialKind = iota
	trialNoisy
	trialSlow // much slower than the fastest trials of the cell
	trialSuperseded
	trialInvalid
	trialFailed
	numTrialKinds
)

var trialStyles = [numTrialKinds]struct {
	glyph glyph
	clr   color.NRGBA
	text  string
}{
	trialValid:      {glyph{shape: circle}, blue, "valid"},
	trialNoisy:      {glyph{shape: circle, hollow: true}, blue, "valid, machine noisy"},
	trialSlow:       {glyph{shape: triangleDown}, vermillion, "valid, but much slower"},
	trialSuperseded: {glyph{shape: square, hollow: true}, light, "noisy and repeated, not counted"},
	trialInvalid:    {glyph{shape: cross}, black, "invalid, not counted"},
	trialFailed:     {glyph{shape: cross}, light, "failed or interrupted"},
}

func kindOf(t *cells.Trial) trialKind {
	switch {
	case t.Outcome == cells.Failed || t.Outcome == cells.Interrupted:
		return trialFailed
	case !t.Valid:
		return trialInvalid
	case t.Superseded:
		return trialSuperseded
	case t.Slow:
		return trialSlow
	case t.Noisy():
		return trialNoisy
	}
	return trialValid
}

// frame implements Figure.
func (f *Trials) frame(width vg.Length) (frame, string) {
	var fr frame
	var plots []trialPlot
	var values []Value
	var kinds [numTrialKinds]bool // kinds that occur, for the legend
	var clipped []string
	plotted, unplotted := 0, 0 // numbers of trials
	for i := range f.Panels {
		if n := len(f.Panels[i].Rows); n > MostRows {
			return frame{}, fmt.Sprintf("%d rows, more than the %d of one panel", n, MostRows)
		}
		p := newTrialPlot(&f.Panels[i], width)
		for _, r := range p.Rows {
			values = append(values, r.value())
			for k := range r.Cell.Trials {
				kinds[kindOf(&r.Cell.Trials[k])] = true
			}
		}
		plotted, unplotted = plotted+p.plotted, unplotted+p.unplotted
		clipped = append(clipped, p.clipped()...)
		fr.height += panelHead + p.layout.totalHeight()
		plots = append(plots, p)
	}
	if plotted == 0 {
		if unplotted > 0 {
			return frame{}, fmt.Sprintf("%s, none with a figure above 0", countOf(unplotted, "trial"))
		}
		return frame{}, "no trials"
	}
	fr.sampleSize = trialsText(values, "a row")
	for k, style := range trialStyles {
		if kinds[k] {
			item := legendItem{text: style.text, style: draw.LineStyle{Color: style.clr}, glyph: style.glyph}
			fr.legend = append(fr.legend, item)
		}
	}
	fr.legend = append(fr.legend, legendItem{text: "median", style: draw.LineStyle{Color: black, Width: 1.6}})
	orderNote := "Within a row the first trial is on top, the last at the bottom."
	if slices.ContainsFunc(values, Value.hasInterval) {
		item := legendItem{text: "its 95 % interval", style: draw.LineStyle{Color: intervalFill}, fill: true}
		fr.legend = append(fr.legend, item)
		orderNote += " With n < 6, the interval is the range of all trials."
	}
	fr.notes = append([]string{orderNote}, clipped...)
	if unplotted > 0 {
		fr.notes = append(fr.notes, "Left of the axis: trials without a value (×) or with the value 0, and their number.")
	}
	fr.draw = func(c draw.Canvas) { drawTrials(c, plots) }
	return fr, ""
}

// trialPlot is a panel with its layout.
type trialPlot struct {
	*TrialPanel
	layout    rowLayout
	xs        []float64 // values that the axis must cover
	plotted   int       // number of trials with a positive, finite value
	unplotted int       // number of other trials; zero and unknown values are tallied in a gutter left of the axis
}

func newTrialPlot(panel *TrialPanel, width vg.Length) trialPlot {
	p := trialPlot{TrialPanel: panel}
	var texts []rowText
	for _, r := range panel.Rows {
		texts = append(texts, r.text(panel.Unit))
		if v := r.value(); v.absence() == present {
			p.xs = append(p.xs, v.Low, v.High)
		}
		for i := range r.Cell.Trials {
			if x := r.Cell.MainOf(&r.Cell.Trials[i]); x > 0 && !math.IsInf(x, 0) {
				p.xs = append(p.xs, x)
				p.plotted++
			} else {
				p.unplotted++
			}
		}
	}
	p.layout = layoutRows(texts, width)
	return p
}

// clipped returns a footnote that lists the trials beyond the axis (infinite or too small), or nil if there are none.
func (p *trialPlot) clipped() []string {
	x := logScale(p.xs, 0, 1)
	var out []string
	for _, r := range p.Rows {
		for i := range r.Cell.Trials {
			v := r.Cell.MainOf(&r.Cell.Trials[i])
			tooSmall := v > 0 && x.at(v) < -epsilon
			if tooSmall || math.IsInf(v, 1) {
				out = append(out, fmt.Sprintf("%s of %s", p.Unit.text(v), r.Name))
			}
		}
	}
	if len(out) == 0 {
		return nil
	}
	return []string{"Clipped at the edge (arrows): " + strings.Join(out, "; ") + "."}
}

const panelHead = vg.Length(20) // height of the heading above a panel

// drawTrials stacks the panels vertically, with their data areas aligned.
func drawTrials(c draw.Canvas, plots []trialPlot) {
	var leftWidth, rightWidth vg.Length // widths of the label columns
	for _, p := range plots {
		leftWidth, rightWidth = max(leftWidth, p.layout.left), max(rightWidth, p.layout.right)
	}
	top := c.Max.Y
	for _, p := range plots {
		p.layout.left, p.layout.right = leftWidth, rightWidth
		p.drawHead(c, c.Min.X, top-panelHead+6)
		area := c
		area.Max.Y = top - panelHead
		area.Min.Y = area.Max.Y - p.layout.totalHeight()
		p.draw(area)
		top = area.Min.Y
	}
}

// drawHead draws the panel's heading: the metric, which direction is better, and the load.
func (p *TrialPanel) drawHead(c draw.Canvas, x, y vg.Length) {
	boldStyle.draw(c, x, y, left, p.Measure)
	x += boldStyle.width(p.Measure) + 5
	text := "lower is better"
	if p.Unit.higherIsBetter() {
		text = "higher is better"
	}
	style, caveat := smallStyle, p.Shape.Load
	if p.Unit == Nanoseconds {
		var strong bool
		if caveat, strong = p.Shape.caveat(withTimes); strong {
			style = style.withColor(warning)
		}
	}
	if caveat != "" && style.width(text+" · "+caveat) <= c.Max.X-x { // omitted if the picture is too narrow
		text += " · " + caveat
	}
	style.draw(c, x, y, left, text)
}

// text returns the row's labels: the name on the left, and the median, p99, share of slow trials and remarks on the right.
func (r TrialRow) text(u Unit) rowText {
	var median, p99, slow string
	if v := r.Cell.P99.Median; u == Nanoseconds && v > 0 {
		p99 = "p99 " + u.text(v)
	}
	switch v := r.value(); v.absence() {
	case present:
		median = fmt.Sprintf("%s  n=%d", u.text(v.Median), v.N)
	case isZero:
		median = fmt.Sprintf("0  n=%d", v.N)
	case allInvalid:
		median = fmt.Sprintf("all %d invalid", v.Invalid)
	case isNaN:
		median = fmt.Sprintf("n/a  n=%d", v.N)
	default:
		median = "not measured"
	}
	if s := r.Cell.SlowModes; s.K > 0 {
		slow = fmt.Sprintf("slow %d/%d [%.0f %%, %.0f %%]", s.K, s.N, 100*s.Low, 100*s.High)
	}
	var remarks []string
	if r.Ceiling != "" {
		remarks = append(remarks, r.Ceiling)
	}
	for _, m := range slices.Concat(r.Cell.Marks, r.Cell.Caveats) {
		remarks = append(remarks, string(m))
	}
	return rowText{
		left: []styled{{labelStyle, r.Name}},
		right: []styled{
			{labelStyle, median},
			{smallStyle, p99},
			{smallStyle.withColor(warning), slow},
			{smallStyle, strings.Join(remarks, ", ")},
		},
	}
}

func (p *trialPlot) draw(c draw.Canvas) {
	from, to := 0.0, 1.0
	if p.layout.above > 0 { // without side labels, the outermost tick labels need a margin
		from, to = 0.05, 0.95
	}
	if p.unplotted > 0 {
		from = 0.1 // room for the gutter
	}
	x := logScale(p.xs, from, to)
	a := axes()
	a.X.Label.Text = p.Unit.axis("log scale")
	a.X.Tick.Marker = plot.ConstantTicks(x.ticks(p.Unit.tick, maxRowLabels))
	a.Y.Width, a.Y.Tick.Length = 0, 0
	a.Add(onPlot(p.layout.stripes), grid(a), onPlot(func(c draw.Canvas) {
		if p.unplotted > 0 { // a dashed line separates the gutter
			at := c.X(from * 0.9)
			c.StrokeLine2(draw.LineStyle{Color: light, Width: 0.8, Dashes: []vg.Length{2, 2}}, at, c.Min.Y, at, c.Max.Y)
		}
		for i, r := range p.Rows {
			top, mid, bottom := p.layout.span(c, i)
			r.draw(c, x, top, mid, bottom)
			p.layout.write(c, i)
		}
	}))
	a.Draw(draw.Crop(c, p.layout.left, -p.layout.right, 0, 0))
}

// draw draws the median of the row, and then its trials on top.
func (r TrialRow) draw(c draw.Canvas, x scale, top, mid, bottom vg.Length) {
	const medianInset, dotInset, dotRadius = 2.5, 6, 2.5
	r.drawMedian(c, x, top-medianInset, bottom+medianInset)
	zeros, unknown := 0, 0 // trials that cannot be plotted
	for i := range r.Cell.Trials {
		y := mid
		if n := len(r.Cell.Trials); n > 1 { // evenly from top to bottom
			y = top - dotInset - (top-bottom-2*dotInset)*vg.Length(i)/vg.Length(n-1)
		}
		t := &r.Cell.Trials[i]
		kind, v := kindOf(t), r.Cell.MainOf(t)
		style := trialStyles[kind]
		switch at := x.at(v); {
		case v == 0 && kind != trialFailed:
			zeros++
		case v <= 0 || math.IsNaN(v):
			unknown++
		case at < x.from-epsilon || at > 1+epsilon:
			drawSideArrow(c, style.clr, c.X(min(max(at, x.from), 1)), y, at > 1)
		default:
			drawGlyph(c, style.glyph, style.clr, dotRadius, c.X(at), y)
		}
	}
	var marks []string // one tally per kind in the gutter; a mark per trial would overlap
	if zeros > 0 {
		marks = append(marks, countedMark("0", zeros))
	}
	if unknown > 0 {
		marks = append(marks, countedMark("×", unknown))
	}
	gutterCentre := c.X(x.from * 0.45)
	boldStyle.draw(c, gutterCentre, mid-boldStyle.middle(), centre, strings.Join(marks, " "))
}

// drawMedian draws the median of a row as a line, and its interval as a bar behind it.
func (r TrialRow) drawMedian(c draw.Canvas, x scale, top, bottom vg.Length) {
	v := r.value()
	if v.absence() != present {
		return
	}
	at := func(v float64) vg.Length { return c.X(min(max(x.at(v), x.from), 1)) }
	if v.hasInterval() {
		fillRect(c, intervalFill, at(v.Low)-0.5, top, at(v.High)+0.5, bottom)
	}
	c.StrokeLine2(draw.LineStyle{Color: black, Width: 1.6}, at(v.Median), top, at(v.Median), bottom)
}

// countedMark returns mark, followed by n if it stands for several trials: "0 (3)".
func countedMark(mark string, n int) string {
	if n == 1 {
		return mark
	}
	return fmt.Sprintf("%s (%d)", mark, n)
}

// drawSideArrow draws a horizontal arrowhead with its tip at (x, y).
func drawSideArrow(c draw.Canvas, clr color.NRGBA, x, y vg.Length, toRight bool) {
	baseOffset := vg.Length(6)
	if toRight {
		baseOffset = -6
	}
	c.FillPolygon(clr, []vg.Point{{X: x, Y: y}, {X: x + baseOffset, Y: y + 3}, {X: x + baseOffset, Y: y - 3}})
}
