package chart

import (
	"fmt"
	"image/color"
	"math"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Forest is a forest plot that compares two versions of the code or of its settings, called base and head. Each row shows
// the ratio head / base of one metric in one benchmark case, with its confidence interval.
type Forest struct {
	About             // Source describes head; Caption names the kind of comparison
	BaseSource string // session, commit and host of base
	Base, Head string // display names of the two versions
	Rows       []ForestRow
}

// ForestRow is the comparison of one metric in one cell (benchmark case).
type ForestRow struct {
	Cell, Metric   string
	HigherIsBetter bool
	Ratio          float64 // head / base; NaN if unknown
	Low, High      float64 // confidence interval of Ratio; NaN if there is none
	Few            bool    // N is too small for a 95 % interval
	N              int     // number of base/head trial pairs; if unpaired, the smaller trial count
	Note           string  // such as "new slow mode" or "missing in head"
	Worse, Better  bool    // statistically significant change of head; both false if inconclusive
}

func (r ForestRow) hasRatio() bool { return r.Ratio > 0 && !math.IsInf(r.Ratio, 0) }

func (r ForestRow) hasInterval() bool { return !math.IsNaN(r.Low) && !math.IsNaN(r.High) }

// maxRatio limits the x axis. Ratios above maxRatio or below 1/maxRatio are clipped.
const maxRatio = 10.0

// alwaysShownRatio and its inverse are always on the x axis, so that small differences look small.
const alwaysShownRatio = 0.85

// frame implements Figure.
func (f *Forest) frame(width vg.Length) (frame, string) {
	if len(f.Rows) > MostRows {
		return frame{}, fmt.Sprintf("%d rows, more than the %d of one picture", len(f.Rows), MostRows)
	}
	var texts []rowText
	var anyWorse, anyBetter, anySolid, anyDashed bool // which marks and interval lines the legend must explain
	minN, maxN := math.MaxInt, -1                     // over the rows that have a ratio
	for _, r := range f.Rows {
		texts = append(texts, r.text())
		anyWorse, anyBetter = anyWorse || r.Worse, anyBetter || r.Better
		if !r.hasRatio() {
			continue
		}
		minN, maxN = min(minN, r.N), max(maxN, r.N)
		if r.hasInterval() {
			anySolid, anyDashed = anySolid || !r.Few, anyDashed || r.Few
		}
	}
	switch {
	case len(f.Rows) == 0:
		return frame{}, "nothing was compared"
	case maxN < 0:
		return frame{}, fmt.Sprintf("%s, none with a ratio", countOf(len(f.Rows), "row"))
	}
	rows := layoutRows(texts, width)
	fr := frame{
		height: rows.totalHeight(), draw: func(c draw.Canvas) { f.draw(c, rows) },
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withoutTimes)
	if anyWorse {
		fr.legend = append(fr.legend, worseStyle.legend(f.Head+" is worse"))
	}
	if anyBetter {
		fr.legend = append(fr.legend, betterStyle.legend(f.Head+" is better"))
	}
	if anySolid {
		fr.legend = append(fr.legend, legendItem{text: "95 % interval", style: intervalLine(false)})
	}
	if anyDashed {
		fr.legend = append(fr.legend, legendItem{text: "*: too few trials for 95 %", style: intervalLine(true)})
	}
	note := "The line at 1 is no difference."
	if f.BaseSource != f.Source {
		note += fmt.Sprintf(" %s: %s.", capitalised(f.Base), f.BaseSource)
	}
	fr.notes = append(fr.notes, note)
	if f.clips() {
		fr.notes = append(fr.notes, "Arrows: clipped at the edge of the axis; the numbers stand on the right.")
	}
	fr.sampleSize = fmt.Sprintf("n = %d a row", maxN)
	if minN != maxN {
		fr.sampleSize = fmt.Sprintf("n = %d to %d a row", minN, maxN)
	}
	return fr, ""
}

// forestStyle is the appearance of a row's verdict: worse, better or inconclusive. The marker's shape repeats the
// information of the colour, for colour-blind readers.
type forestStyle struct {
	mark, text color.NRGBA
	glyph      glyph
}

var (
	worseStyle        = forestStyle{vermillion, warning, glyph{shape: triangleDown}}
	betterStyle       = forestStyle{green, color.NRGBA{0x00, 0x74, 0x55, 0xff}, glyph{shape: triangle}} // darker green for text
	inconclusiveStyle = forestStyle{black, black, glyph{shape: circle}}
)

func (l forestStyle) legend(text string) legendItem {
	return legendItem{text: text, style: draw.LineStyle{Color: l.mark}, glyph: l.glyph}
}

func (r ForestRow) style() forestStyle {
	switch {
	case r.Worse:
		return worseStyle
	case r.Better:
		return betterStyle
	}
	return inconclusiveStyle
}

// intervalLine returns the line style of a confidence interval: dashed if there are too few trials for 95 % coverage.
func intervalLine(tooFewTrials bool) draw.LineStyle {
	if tooFewTrials {
		return draw.LineStyle{Color: black, Width: 1.2, Dashes: []vg.Length{2, 2}}
	}
	return draw.LineStyle{Color: black, Width: 1.6}
}

// scale returns the scale of the x axis, which covers all ratios and intervals within the limits of maxRatio.
func (f *Forest) scale() scale {
	low, high := alwaysShownRatio, 1/alwaysShownRatio
	for _, r := range f.Rows {
		if !r.hasRatio() {
			continue
		}
		for _, v := range []float64{r.Ratio, r.Low, r.High} {
			if v > 0 && !math.IsInf(v, 0) {
				low, high = min(low, v), max(high, v)
			}
		}
	}
	low, high = max(low, 1/maxRatio), min(high, maxRatio)
	padding := math.Pow(high/low, 0.04) // 4 % of the log range at each end
	return scale{low: low / padding, high: high * padding, to: 1, log: true}
}

// clips reports whether a ratio or an interval reaches beyond the axis.
func (f *Forest) clips() bool {
	x := f.scale()
	for _, r := range f.Rows {
		if !r.hasRatio() {
			continue
		}
		for _, v := range []float64{r.Ratio, r.Low, r.High} {
			if at := x.at(v); !math.IsNaN(v) && (at < 0 || at > 1) {
				return true
			}
		}
	}
	return false
}

// text returns the row's labels: cell and metric on the left, ratio and note on the right.
func (r ForestRow) text() rowText {
	var ratio string
	switch {
	case r.hasRatio():
		ratio = ratioText(r.Ratio)
		if r.hasInterval() {
			ratio += fmt.Sprintf(" [%s, %s]", ratioText(r.Low), ratioText(r.High))
			if r.Few {
				ratio += "*"
			}
		}
	case r.Ratio == 0:
		ratio = "0"
	default:
		ratio = "n/a"
	}
	direction := " (lower is better)"
	if r.HigherIsBetter {
		direction = " (higher is better)"
	}
	return rowText{
		left:  []styled{{labelStyle, r.Cell}, {smallStyle, r.Metric + direction}},
		right: []styled{{labelStyle, fmt.Sprintf("%s  n=%d", ratio, r.N)}, {smallStyle.withColor(r.style().text), r.Note}},
	}
}

// ratioText formats a ratio with enough digits to show a difference of 0.1 %.
func ratioText(v float64) string {
	if v >= 0.1 && v < 10 {
		return fmt.Sprintf("%.3f", v)
	}
	return number(v)
}

func (f *Forest) draw(c draw.Canvas, rows rowLayout) {
	x := f.scale()
	p := axes()
	p.X.Label.Text = fmt.Sprintf("%s / %s (ratio, log scale)", f.Head, f.Base)
	p.X.Tick.Marker = plot.ConstantTicks(x.ticks(ratioTick, maxRowLabels))
	p.Y.Width, p.Y.Tick.Length = 0, 0
	p.Add(onPlot(rows.stripes), grid(p), onPlot(func(c draw.Canvas) {
		for i, r := range f.Rows {
			top, mid, bottom := rows.span(c, i)
			c.StrokeLine2(draw.LineStyle{Color: black, Width: 1.2}, c.X(x.at(1)), top, c.X(x.at(1)), bottom)
			r.draw(c, x, mid)
			rows.write(c, i)
		}
	}))
	p.Draw(draw.Crop(c, rows.left, -rows.right, 0, 0))
}

// ratioTick formats a ratio as a tick label, without trailing zeros.
func ratioTick(v float64) string {
	if v >= 0.1 && v < 10 {
		return strings.TrimRight(strings.TrimRight(fmt.Sprintf("%.3f", v), "0"), ".")
	}
	return number(v)
}

// draw draws the ratio and its interval at height mid. A value beyond the axis is drawn as an arrow at the edge.
func (r ForestRow) draw(c draw.Canvas, x scale, mid vg.Length) {
	if !r.hasRatio() {
		return
	}
	style := r.style()
	clamp := func(v float64) float64 { return min(max(x.at(v), 0), 1) }
	if r.hasInterval() {
		line := intervalLine(r.Few)
		line.Color = style.mark
		c.StrokeLine2(line, c.X(clamp(r.Low)), mid, c.X(clamp(r.High)), mid)
		for _, end := range []float64{r.Low, r.High} {
			if at := x.at(end); at < 0 || at > 1 {
				drawSideArrow(c, style.mark, c.X(clamp(end)), mid, at > 1)
			} else {
				c.StrokeLine2(draw.LineStyle{Color: style.mark, Width: 1.2}, c.X(at), mid-3, c.X(at), mid+3)
			}
		}
	}
	if at := x.at(r.Ratio); at < 0 || at > 1 {
		drawSideArrow(c, style.mark, c.X(clamp(r.Ratio)), mid, at > 1)
	} else {
		drawGlyph(c, style.glyph, style.mark, 3.4, c.X(at), mid)
	}
}
