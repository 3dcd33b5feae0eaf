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

	"felix/internal/judge/bycase"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Trials is a dot plot that shows every trial, so that spread and outliers are visible.
//
// Each cell has a row. Its trials go from top to bottom in the order they ran, over the median and its
// confidence interval. Each kind of metric, such as latency, has a panel with its own axis.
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
	Cell    *bycase.MeasuredCase
	Ceiling string // result relative to a minimal stand-in for the broker, such as "63% of relay"; optional
}

func (r TrialRow) value() Value { return valueOf(r.Cell, r.Cell.Main) }

// frame implements Figure.
func (f *Trials) frame(width vg.Length) (frame, string) {
	var plots []trialPlot
	var height vg.Length
	var plotted, unplotted int // numbers of trials
	for i := range f.Panels {
		panel := &f.Panels[i]
		if len(panel.Rows) > MostRows {
			return frame{}, fmt.Sprintf("%d rows, more than the %d of one panel", len(panel.Rows), MostRows)
		}
		p := newTrialPlot(panel, width)
		plots = append(plots, p)
		height += panelHead + p.layout.totalHeight()
		plotted += p.plotted
		unplotted += p.unplotted
	}
	if plotted == 0 {
		if unplotted > 0 {
			return frame{}, fmt.Sprintf("%s, none with a figure above 0", phrase.Count(unplotted, "trial"))
		}
		return frame{}, "no trials"
	}
	return frame{
		legend:     f.legend(),
		notes:      f.footnotes(plots),
		sampleSize: trialsText(f.values(), "per row"),
		height:     height,
		draw:       func(c draw.Canvas) { drawTrials(c, plots) },
	}, ""
}

// values returns the median of each row of each panel.
func (f *Trials) values() []Value {
	var values []Value
	for _, panel := range f.Panels {
		for _, row := range panel.Rows {
			values = append(values, row.value())
		}
	}
	return values
}

func (f *Trials) showsIntervals() bool { return slices.ContainsFunc(f.values(), Value.hasInterval) }

// legend explains the marks that occur in the picture.
func (f *Trials) legend() []legendItem {
	var items []legendItem
	for kind, occurs := range f.occurringKinds() {
		if occurs {
			s := trialStyles[kind]
			items = append(items, legendItem{text: s.text, style: draw.LineStyle{Color: s.clr}, glyph: s.glyph})
		}
	}
	items = append(items, legendItem{text: "median", style: medianLine})
	if f.showsIntervals() {
		patch := draw.LineStyle{Color: intervalFill}
		items = append(items, legendItem{text: "its 95 % interval", style: patch, fill: true})
	}
	return items
}

func (f *Trials) occurringKinds() [numTrialKinds]bool {
	var occurs [numTrialKinds]bool
	for _, panel := range f.Panels {
		for _, row := range panel.Rows {
			for i := range row.Cell.Trials {
				occurs[kindOf(&row.Cell.Trials[i])] = true
			}
		}
	}
	return occurs
}

func (f *Trials) footnotes(plots []trialPlot) []string {
	rowNote := "Within a row the first trial is on top, the last at the bottom."
	if f.showsIntervals() {
		rowNote += " With n < 5, the interval is the range of all trials."
	}
	notes := []string{rowNote}
	for _, p := range plots {
		notes = append(notes, p.clippedNote()...)
	}
	if slices.ContainsFunc(plots, trialPlot.hasGutter) {
		notes = append(notes,
			"Left of the axis: trials without a value (×) or with the value 0, and their number.")
	}
	return notes
}

// medianLine is the style of the line that marks the median of a row.
var medianLine = draw.LineStyle{Color: black, Width: 1.6}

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

// trialStyles holds the marker of each kind of trial, and its text in the legend.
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

func kindOf(t *bycase.Trial) trialKind {
	switch {
	case t.Outcome == runrecord.Failed || t.Outcome == runrecord.Interrupted:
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

// trialPlot draws one panel of a Trials picture. Its x axis is logarithmic, so trials whose value is zero
// or unknown have no place on it. They are tallied in a gutter to the left of the axis:
//
//	Latency, median  lower is better
//	payload=256   0 (2) :   o o|o     310 us  n=5
//	payload=4096        :      o|o o  450 us  n=3
type trialPlot struct {
	*TrialPanel
	layout    rowLayout
	xs        []float64 // values that the axis must cover
	plotted   int       // number of trials with a positive, finite value
	unplotted int       // number of other trials
}

func newTrialPlot(panel *TrialPanel, width vg.Length) trialPlot {
	p := trialPlot{TrialPanel: panel}
	var labels []rowText
	for _, row := range panel.Rows {
		labels = append(labels, row.labels(panel.Unit))
		if v := row.value(); v.plottable() {
			p.xs = append(p.xs, v.Low, v.High)
		}
		for _, v := range row.trialValues() {
			if v > 0 && !math.IsInf(v, 0) {
				p.xs = append(p.xs, v)
				p.plotted++
			} else {
				p.unplotted++
			}
		}
	}
	p.layout = layoutRows(labels, width)
	return p
}

func (p trialPlot) hasGutter() bool { return p.unplotted > 0 }

// clippedNote returns a footnote that lists the trials beyond the axis, or nil if there are none.
func (p trialPlot) clippedNote() []string {
	x := logScale(p.xs, 0, 1)
	var clipped []string
	for _, row := range p.Rows {
		for _, v := range row.trialValues() {
			tooSmall := v > 0 && x.at(v) < -epsilon
			if tooSmall || math.IsInf(v, 1) {
				clipped = append(clipped, fmt.Sprintf("%s of %s", p.Unit.text(v), row.Name))
			}
		}
	}
	if len(clipped) == 0 {
		return nil
	}
	return []string{"Clipped at the edge (arrows): " + strings.Join(clipped, "; ") + "."}
}

const panelHead = vg.Length(20) // height of the heading above a panel

// drawTrials stacks the panels vertically, with their data areas aligned.
func drawTrials(c draw.Canvas, plots []trialPlot) {
	const baselineRise = 6              // of a heading, above its panel
	var leftWidth, rightWidth vg.Length // of the widest label columns
	for _, p := range plots {
		leftWidth = max(leftWidth, p.layout.left)
		rightWidth = max(rightWidth, p.layout.right)
	}
	top := c.Max.Y
	for _, p := range plots {
		p.layout.left = leftWidth
		p.layout.right = rightWidth
		area := c
		area.Max.Y = top - panelHead
		area.Min.Y = area.Max.Y - p.layout.totalHeight()
		p.drawHeading(c, area.Max.Y+baselineRise)
		p.draw(area)
		top = area.Min.Y
	}
}

// drawHeading draws the metric, which direction is better and, if there is room, the caveat.
func (p trialPlot) drawHeading(c draw.Canvas, baseline vg.Length) {
	const gapAfterMeasure = 5
	x := c.Min.X
	boldStyle.draw(c, x, baseline, left, p.Measure)
	x += boldStyle.width(p.Measure) + gapAfterMeasure

	text := phrase.Either(p.Unit.higherIsBetter(), "higher is better", "lower is better")
	caveat, strong := p.caveat()
	style := smallStyle
	if strong {
		style = style.withColor(warning)
	}
	withCaveat := text + " · " + caveat
	if caveat != "" && style.width(withCaveat) <= c.Max.X-x {
		text = withCaveat
	}
	style.draw(c, x, baseline, left, text)
}

// caveat describes the load and, in a panel of times, how to read them.
func (p trialPlot) caveat() (text string, strong bool) {
	return p.Shape.caveat(p.Unit == Nanoseconds)
}

// draw draws the axis, the rows and their labels.
func (p trialPlot) draw(c draw.Canvas) {
	x := p.xScale()
	a := axes()
	a.X.Label.Text = p.Unit.axis("log scale")
	a.X.Tick.Marker = plot.ConstantTicks(x.ticks(p.Unit.tick, maxRowLabels))
	a.Y.Width = 0
	a.Y.Tick.Length = 0
	drawRows := func(dataArea draw.Canvas) { p.drawRows(dataArea, x) }
	a.Add(onPlot(p.layout.stripes), grid(a), onPlot(drawRows))
	a.Draw(draw.Crop(c, p.layout.left, -p.layout.right, 0, 0))
}

func (p trialPlot) xScale() scale {
	const gutterWidth = 0.1
	from, to := 0.0, 1.0
	if p.layout.above > 0 { // without side labels, the outermost tick labels need a margin
		from, to = 0.05, 0.95
	}
	if p.hasGutter() {
		from = gutterWidth
	}
	return logScale(p.xs, from, to)
}

// Positions in the gutter, as shares of its width.
const (
	gutterSeparatorAt = 0.9
	gutterTallyAt     = gutterSeparatorAt / 2
)

func (p trialPlot) drawRows(c draw.Canvas, x scale) {
	if p.hasGutter() {
		separator := draw.LineStyle{Color: light, Width: 0.8, Dashes: []vg.Length{2, 2}}
		at := c.X(x.from * gutterSeparatorAt)
		c.StrokeLine2(separator, at, c.Min.Y, at, c.Max.Y)
	}
	for i, row := range p.Rows {
		top, mid, bottom := p.layout.span(c, i)
		row.draw(c, x, top, mid, bottom)
		p.layout.write(c, i)
	}
}

// trialValues returns each trial's value of the main metric, or NaN where it is unknown.
func (r TrialRow) trialValues() []float64 {
	var values []float64
	for i := range r.Cell.Trials {
		values = append(values, r.Cell.MainOf(&r.Cell.Trials[i]))
	}
	return values
}

// labels returns the texts on both sides of the row. Those that do not apply are empty.
func (r TrialRow) labels(u Unit) rowText {
	return rowText{
		left: []styled{{labelStyle, r.Name}},
		right: []styled{
			{labelStyle, r.medianLabel(u)},
			{smallStyle, r.p99Label(u)},
			{smallStyle.withColor(warning), r.slowLabel()},
			{smallStyle, r.remarks()},
		},
	}
}

func (r TrialRow) medianLabel(u Unit) string {
	v := r.value()
	switch v.absence() {
	case present:
		return fmt.Sprintf("%s  n=%d", u.text(v.Median), v.N)
	case medianZero:
		return fmt.Sprintf("0  n=%d", v.N)
	case medianUnknown:
		return fmt.Sprintf("n/a  n=%d", v.N)
	case allInvalid:
		return fmt.Sprintf("all %d invalid", v.Invalid)
	}
	return "not measured"
}

func (r TrialRow) p99Label(u Unit) string {
	if p99 := r.Cell.P99.Median; u == Nanoseconds && p99 > 0 {
		return "p99 " + u.text(p99)
	}
	return ""
}

// slowLabel says how many trials were much slower than the others, with the interval of their share.
func (r TrialRow) slowLabel() string {
	if slow := r.Cell.SlowModes; slow.K > 0 {
		return fmt.Sprintf("%d of %d slow", slow.K, slow.N)
	}
	return ""
}

func (r TrialRow) remarks() string {
	remarks := nonEmpty(r.Ceiling)
	for _, mark := range slices.Concat(r.Cell.Marks, r.Cell.Caveats) {
		remarks = append(remarks, string(mark))
	}
	return strings.Join(remarks, ", ")
}

// draw draws the median of the row, and then its trials on top.
func (r TrialRow) draw(c draw.Canvas, x scale, top, mid, bottom vg.Length) {
	const medianInset = 2.5
	r.drawMedian(c, x, top-medianInset, bottom+medianInset)

	var zeros, unknown int // trials for the gutter
	for i, v := range r.trialValues() {
		kind := kindOf(&r.Cell.Trials[i])
		switch {
		case v == 0 && kind != trialFailed:
			zeros++
		case v <= 0 || math.IsNaN(v):
			unknown++
		default:
			drawTrial(c, x, kind, v, r.trialY(i, top, mid, bottom))
		}
	}
	tallyX := c.X(x.from * gutterTallyAt)
	boldStyle.draw(c, tallyX, mid-boldStyle.middle(), centre, gutterTally(zeros, unknown))
}

// drawMedian draws the median of a row as a line, and its interval as a bar behind it.
func (r TrialRow) drawMedian(c draw.Canvas, x scale, top, bottom vg.Length) {
	const overhang = 0.5 // of the bar, beyond each end of the interval
	v := r.value()
	if !v.plottable() {
		return
	}
	if v.hasInterval() {
		fillRect(c, intervalFill, clampedX(c, x, v.Low)-overhang, top, clampedX(c, x, v.High)+overhang, bottom)
	}
	medianX := clampedX(c, x, v.Median)
	c.StrokeLine2(medianLine, medianX, top, medianX, bottom)
}

// trialY returns the y of the i-th trial. The trials are spread evenly from top to bottom.
func (r TrialRow) trialY(i int, top, mid, bottom vg.Length) vg.Length {
	const inset = 6
	gaps := len(r.Cell.Trials) - 1
	if gaps == 0 {
		return mid
	}
	height := top - bottom - 2*inset
	return top - inset - height*vg.Length(i)/vg.Length(gaps)
}

// drawTrial draws the marker of a trial with the value v, or an arrow if v is beyond the axis.
func drawTrial(c draw.Canvas, x scale, kind trialKind, v float64, y vg.Length) {
	const radius = 2.5
	style := trialStyles[kind]
	position := x.at(v)
	if position < x.from-epsilon || position > 1+epsilon {
		drawSideArrow(c, style.clr, clampedX(c, x, v), y, position > 1)
		return
	}
	drawGlyph(c, style.glyph, style.clr, radius, c.X(position), y)
}

// clampedX returns the x coordinate of v, limited to the area between the gutter and the right edge.
func clampedX(c draw.Canvas, x scale, v float64) vg.Length {
	return c.X(min(max(x.at(v), x.from), 1))
}

// gutterTally returns one counted mark for each kind of trial in the gutter. A mark per trial would
// overlap.
func gutterTally(zeros, unknown int) string {
	return strings.Join(nonEmpty(countedMark("0", zeros), countedMark("×", unknown)), " ")
}

// countedMark returns mark, followed by n if it stands for several trials: "0 (3)". It returns "" for none.
func countedMark(mark string, n int) string {
	switch n {
	case 0:
		return ""
	case 1:
		return mark
	}
	return fmt.Sprintf("%s (%d)", mark, n)
}
