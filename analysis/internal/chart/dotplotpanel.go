package chart

import (
	"fmt"
	"math"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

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

	text := "lower is better"
	if p.Unit.higherIsBetter() {
		text = "higher is better"
	}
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
	if p.Unit == Nanoseconds {
		return p.Shape.caveat(withTimes)
	}
	return p.Shape.Load, false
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
