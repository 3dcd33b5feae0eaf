package chart

import (
	"cmp"
	"fmt"
	"image/color"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/judge/contrast"
	"felix/internal/small/phrase"
)

// Forest is a forest plot that compares two systems, builds or settings, called base and head. Each row shows
// the ratio head / base of one metric in one benchmark case, with its confidence interval. The axis is mirrored for a metric in
// which higher is better, so that better is always on the left. Each run of rows with one metric has a heading:
//
//	         p99  ← favours head | favours base →
//	 payload=256                 |  ---o---        1.150 [1.110, 1.190]  n=20
//	payload=4096               --o--               1.000 [0.980, 1.020]  n=20
//	                             1
type Forest struct {
	About             // Source describes head; Caption names the kind of comparison
	BaseSource string // session, commit and host of base
	Base, Head string // display names of the two versions
	Interval   string // what the legend calls the intervals, unless they are 95 % intervals
	Rows       []ForestRow

	HasTimes bool // some row compares the times of messages
	HasRates bool // some row compares the rate of a case that measures no latency
}

// ForestRow is the comparison of one metric in one cell (benchmark case).
type ForestRow struct {
	Cell, Metric string
	Shared       string // what the cells under this heading have in common
	Medians      string // such as "200 -> 224 us"

	contrast.Change
	N            int    // number of base/head trial pairs; if unpaired, the smaller trial count
	TooFewTrials bool   // N is too small for a 95 % interval
	Note         string // such as "new slow mode" or "missing in head"

	heading bool // see withHeadings
}

// mostForestRows limits one picture. It exceeds MostRows, because headings divide the rows.
const mostForestRows = 2 * MostRows

// withHeadings returns the rows, with a heading wherever the metric changes.
func (f *Forest) withHeadings() (rows []ForestRow) {
	for i, r := range f.Rows {
		if i == 0 || r.Metric != f.Rows[i-1].Metric {
			rows = append(rows, ForestRow{heading: true, Metric: r.Metric, Shared: r.Shared, Change: contrast.Change{HigherIsBetter: r.HigherIsBetter}})
		}
		rows = append(rows, r)
	}
	return rows
}

func (r ForestRow) hasRatio() bool { return r.Ratio > 0 && !math.IsInf(r.Ratio, 0) }

func (r ForestRow) hasInterval() bool { return !math.IsNaN(r.Low) && !math.IsNaN(r.High) }

// onAxis returns the row with the values at which it is drawn.
func (r ForestRow) onAxis() ForestRow {
	if r.HigherIsBetter {
		r.Ratio, r.Low, r.High, r.HigherIsBetter = 1/r.Ratio, 1/r.High, 1/r.Low, false
	}
	return r
}

// marks returns the row's values on the x axis: the ratio and both ends of its interval.
func (r ForestRow) marks() []float64 {
	r = r.onAxis()
	return []float64{r.Ratio, r.Low, r.High}
}

// frame implements Figure.
func (f *Forest) frame(width vg.Length) (frame, string) {
	switch {
	case len(f.Rows) > mostForestRows:
		return frame{}, fmt.Sprintf("%d rows, more than the %d of one picture", len(f.Rows), mostForestRows)
	case len(f.Rows) == 0:
		return frame{}, "nothing was compared"
	case len(f.rowsWithRatio()) == 0:
		return frame{}, fmt.Sprintf("%s, none with a ratio", phrase.Count(len(f.Rows), "row"))
	}
	var labels []rowText
	for _, r := range f.withHeadings() {
		labels = append(labels, r.text())
	}
	rows := layoutRows(labels, width)
	fr := frame{
		legend:     f.legend(),
		notes:      f.footnotes(),
		sampleSize: f.sampleSize(),
		height:     rows.totalHeight(),
		draw:       func(c draw.Canvas) { f.draw(c, rows) },
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(f.HasTimes && !f.mixesLatenciesWithRates())
	return fr, ""
}

// mixesLatenciesWithRates reports whether a line about latencies above the plot would also stand above rates.
func (f *Forest) mixesLatenciesWithRates() bool { return f.HasTimes && f.HasRates && !f.Shape.Queueing }

// rowsWithRatio returns the rows that get a marker. The other rows show only their labels.
func (f *Forest) rowsWithRatio() []ForestRow {
	var rows []ForestRow
	for _, r := range f.Rows {
		if r.hasRatio() {
			rows = append(rows, r)
		}
	}
	return rows
}

// legend explains the verdicts and the kinds of interval that occur in the rows.
func (f *Forest) legend() []legendItem {
	isWorse := func(r ForestRow) bool { return r.Finding() == contrast.Worse }
	isBetter := func(r ForestRow) bool { return r.Finding() == contrast.Better }
	isSolid := func(r ForestRow) bool { return r.hasInterval() && !r.TooFewTrials }
	isDashed := func(r ForestRow) bool { return r.hasInterval() && r.TooFewTrials }

	var items []legendItem
	if slices.ContainsFunc(f.Rows, isWorse) {
		items = append(items, worseStyle.legend(f.Head+" is worse"))
	}
	if slices.ContainsFunc(f.Rows, isBetter) {
		items = append(items, betterStyle.legend(f.Head+" is better"))
	}
	if slices.ContainsFunc(f.rowsWithRatio(), isSolid) {
		items = append(items, legendItem{text: cmp.Or(f.Interval, "95 % interval"), style: solidInterval})
	}
	if slices.ContainsFunc(f.rowsWithRatio(), isDashed) {
		items = append(items, legendItem{text: "*: too few trials for 95 %", style: dashedInterval})
	}
	return items
}

func (f *Forest) footnotes() []string {
	first := "The line at 1 is no difference."
	if f.BaseSource != f.Source {
		first += fmt.Sprintf(" %s: %s.", capitalised(f.Base), f.BaseSource)
	}
	notes := []string{first}
	if slices.ContainsFunc(f.rowsWithRatio(), func(r ForestRow) bool { return r.HigherIsBetter }) {
		notes = append(notes, fmt.Sprintf("The numbers are %s / %s. A rate is drawn at the inverse, so that better is always on the left.", f.Head, f.Base))
	}
	if f.mixesLatenciesWithRates() {
		notes = append(notes, "The times are latencies of single messages. The rates come from other cases.")
	}
	if f.clips() {
		notes = append(notes, "Arrows: clipped at the edge of the axis; the numbers stand on the right.")
	}
	return notes
}

func (f *Forest) sampleSize() string {
	minN, maxN := math.MaxInt, 0
	for _, r := range f.rowsWithRatio() {
		minN = min(minN, r.N)
		maxN = max(maxN, r.N)
	}
	if minN == maxN {
		return fmt.Sprintf("n = %d per row", maxN)
	}
	return fmt.Sprintf("n = %d to %d per row", minN, maxN)
}

// scale returns the scale of the x axis, which covers every finding, and the other ratios and intervals within limits.
func (f *Forest) scale() scale {
	const (
		alwaysShown  = 0.85 // this ratio and its inverse, so that small differences look small
		maxRatio     = 10.0 // a row without a finding is clipped above this and below its inverse
		paddingShare = 0.04 // of the logarithmic range, added at each end
	)
	low, high := alwaysShown, 1/alwaysShown
	for _, r := range f.rowsWithRatio() {
		for _, v := range r.marks() {
			if !(v > 0) || math.IsInf(v, 0) {
				continue
			}
			if !r.Finding().Differs() {
				v = min(max(v, 1/maxRatio), maxRatio)
			}
			low, high = min(low, v), max(high, v)
		}
	}
	padding := math.Pow(high/low, paddingShare)
	return scale{low: low / padding, high: high * padding, to: 1, log: true}
}

// clips reports whether a ratio or an interval reaches beyond the axis.
func (f *Forest) clips() bool {
	x := f.scale()
	for _, r := range f.rowsWithRatio() {
		for _, v := range r.marks() {
			if offAxis(x.at(v)) {
				return true
			}
		}
	}
	return false
}

// draw draws the axis and the rows, with their labels.
func (f *Forest) draw(c draw.Canvas, rows rowLayout) {
	x := f.scale()
	drawRows := func(dataArea draw.Canvas) {
		noDifference := dataArea.X(x.at(1))
		for i, r := range f.withHeadings() {
			top, mid, bottom := rows.span(dataArea, i)
			dataArea.StrokeLine2(noDifferenceLine, noDifference, top, noDifference, bottom)
			r.onAxis().draw(dataArea, x, mid)
			if r.heading && r.Metric != NoResult {
				f.writeSides(dataArea, noDifference, mid)
			}
			rows.write(dataArea, i)
		}
	}
	p := axes()
	p.X.Label.Text = f.axisLabel()
	p.X.Tick.Marker = plot.ConstantTicks(x.ticks(ratioTick, maxRowLabels))
	p.Y.Width = 0 // the labels of the rows replace the y axis
	p.Y.Tick.Length = 0
	p.Add(onPlot(rows.stripes), grid(p), onPlot(drawRows))
	p.Draw(draw.Crop(c, rows.left, -rows.right, 0, 0))
}

func (f *Forest) axisLabel() string {
	rows := f.rowsWithRatio()
	switch {
	case !slices.ContainsFunc(rows, func(r ForestRow) bool { return r.HigherIsBetter }):
		return fmt.Sprintf("%s / %s (ratio, log scale)", f.Head, f.Base)
	case !slices.ContainsFunc(rows, func(r ForestRow) bool { return !r.HigherIsBetter }):
		return fmt.Sprintf("%s / %s (ratio, log scale)", f.Base, f.Head)
	}
	return fmt.Sprintf("%s / %s, inverted for rates (log scale)", f.Head, f.Base)
}

// NoResult is the Metric of the rows for cases that could not be compared at all.
const NoResult = "no result"

// writeSides says on each side of the line at x whom a ratio there favours, if there is room for it.
func (f *Forest) writeSides(c draw.Canvas, x, y vg.Length) {
	below, above := "← favours "+f.Head, "favours "+f.Base+" →"
	y -= boldStyle.lineHeight() / 4
	if x-sideGap-boldStyle.width(below) >= c.Min.X {
		boldStyle.draw(c, x-sideGap, y, right, below)
	}
	if x+sideGap+boldStyle.width(above) <= c.Max.X {
		boldStyle.draw(c, x+sideGap, y, left, above)
	}
}

// draw draws the ratio and its interval at height y. A value beyond the axis is drawn as an arrow at
// the edge.
func (r ForestRow) draw(c draw.Canvas, x scale, y vg.Length) {
	const markerRadius = 3.4
	if !r.hasRatio() {
		return
	}
	if r.hasInterval() {
		r.drawInterval(c, x, y)
	}
	style := r.style()
	if at := x.at(r.Ratio); offAxis(at) {
		drawSideArrow(c, style.mark, c.X(clampToAxis(at)), y, at > 1)
	} else {
		drawGlyph(c, style.glyph, style.mark, markerRadius, c.X(at), y)
	}
}

// drawInterval draws the confidence interval as a line with a cross bar at each end.
func (r ForestRow) drawInterval(c draw.Canvas, x scale, y vg.Length) {
	const crossBarHalfHeight = 3
	clr := r.style().mark
	line := solidInterval
	if r.TooFewTrials {
		line = dashedInterval
	}
	line.Color = clr
	low, high := x.at(r.Low), x.at(r.High)
	c.StrokeLine2(line, c.X(clampToAxis(low)), y, c.X(clampToAxis(high)), y)

	crossBar := draw.LineStyle{Color: clr, Width: 1.2}
	for _, end := range []float64{low, high} {
		if offAxis(end) {
			drawSideArrow(c, clr, c.X(clampToAxis(end)), y, end > 1)
		} else {
			c.StrokeLine2(crossBar, c.X(end), y-crossBarHalfHeight, c.X(end), y+crossBarHalfHeight)
		}
	}
}

// text returns the row's labels: cell and medians on the left, ratio and note on the right.
func (r ForestRow) text() rowText {
	if r.heading {
		direction := " (lower is better)"
		if r.HigherIsBetter {
			direction = " (higher is better)"
		} else if r.Metric == NoResult {
			direction = ""
		}
		return rowText{left: []styled{{boldStyle, r.Metric + direction}, {smallStyle, r.Shared}}}
	}
	result := fmt.Sprintf("%s  n=%d", r.ratioLabel(), r.N)
	verdictStyle := smallStyle.withColor(r.style().text)
	return rowText{
		left:  []styled{{labelStyle, r.Cell}, {smallStyle, r.Medians}},
		right: []styled{{labelStyle, result}, {verdictStyle, r.Note}},
	}
}

// ratioLabel formats the ratio with its interval, such as "1.150 [1.110, 1.190]". A star marks an
// interval from too few trials.
func (r ForestRow) ratioLabel() string {
	switch {
	case r.Ratio == 0:
		return "0"
	case !r.hasRatio():
		return "n/a"
	case !r.hasInterval():
		return phrase.Ratio(r.Ratio)
	case r.TellsNothing():
		return phrase.Ratio(r.Ratio) + " [" + contrast.CannotTell + "]"
	}
	label := fmt.Sprintf("%s [%s, %s]", phrase.Ratio(r.Ratio), phrase.Ratio(r.Low), phrase.Ratio(r.High))
	if r.TooFewTrials {
		label += "*"
	}
	return label
}

// ratioTick formats a ratio as a tick label, without trailing zeros.
func ratioTick(v float64) string {
	if v >= 0.1 && v < 10 {
		trimmed := strings.TrimRight(phrase.Ratio(v), "0")
		return strings.TrimSuffix(trimmed, ".")
	}
	return number(v)
}

var (
	noDifferenceLine = draw.LineStyle{Color: black, Width: 1.2}
	solidInterval    = draw.LineStyle{Color: black, Width: 1.6}
	dashedInterval   = draw.LineStyle{Color: black, Width: 1.2, Dashes: []vg.Length{2, 2}}
)

// forestStyle is the appearance of a row's verdict: worse, better or inconclusive. The marker's shape repeats the
// information of the colour, for colour-blind readers.
type forestStyle struct {
	mark, text color.NRGBA
	glyph      glyph
}

var (
	betterText = color.NRGBA{0x00, 0x74, 0x55, 0xff} // darker green for text

	worseStyle        = forestStyle{mark: vermillion, text: warning, glyph: glyph{shape: triangleDown}}
	betterStyle       = forestStyle{mark: green, text: betterText, glyph: glyph{shape: triangle}}
	inconclusiveStyle = forestStyle{mark: black, text: black, glyph: glyph{shape: circle}}
)

func (s forestStyle) legend(text string) legendItem {
	return legendItem{text: text, style: draw.LineStyle{Color: s.mark}, glyph: s.glyph}
}

func (r ForestRow) style() forestStyle {
	switch r.Finding() {
	case contrast.Worse:
		return worseStyle
	case contrast.Better:
		return betterStyle
	default:
		return inconclusiveStyle
	}
}
