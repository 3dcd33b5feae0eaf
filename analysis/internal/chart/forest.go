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

// Forest compares two arms, which are two versions of the code or of its settings. Each row shows for one cell and one
// metric the ratio head / base with its interval.
type Forest struct {
	About      // its Source is that of the head; its Caption tells the kind of comparison
	BaseSource string
	Base, Head string // names of the arms
	Rows       []ForestRow
}

// ForestRow is one metric of one cell.
type ForestRow struct {
	Cell, Metric   string
	HigherIsBetter bool
	Ratio          float64 // head / base; NaN if unknown
	Low, High      float64 // interval of the ratio; NaN if there is none
	Few            bool    // whether n is too small for an interval with 95 % coverage
	N              int     // pairs, or the smaller number of trials
	Note           string  // such as "new slow mode" or "missing in head"
	Worse, Better  bool    // whether head is certainly worse or better; both false if nobody can tell
}

func (r ForestRow) known() bool { return r.Ratio > 0 && !math.IsInf(r.Ratio, 0) }

func (r ForestRow) hasInterval() bool { return !math.IsNaN(r.Low) && !math.IsNaN(r.High) }

// mostRatio is the largest ratio that is drawn. Larger ratios, and those below 1/mostRatio, are clipped.
const mostRatio = 10.0

// frame lays out the picture, or returns the reason why there is none.
func (f *Forest) frame(width vg.Length) (frame, string) {
	if len(f.Rows) > MostRows {
		return frame{}, fmt.Sprintf("%d rows, more than the %d of one picture", len(f.Rows), MostRows)
	}
	var texts []rowText
	var worse, better, fullIntervals, fewIntervals bool // what the legend must explain
	fewest, most := math.MaxInt, -1                     // n of the rows with a ratio
	for _, r := range f.Rows {
		texts = append(texts, r.text())
		worse, better = worse || r.Worse, better || r.Better
		if !r.known() {
			continue
		}
		fewest, most = min(fewest, r.N), max(most, r.N)
		if r.hasInterval() {
			fullIntervals, fewIntervals = fullIntervals || !r.Few, fewIntervals || r.Few
		}
	}
	switch {
	case len(f.Rows) == 0:
		return frame{}, "nothing was compared"
	case most < 0:
		return frame{}, fmt.Sprintf("%s, none with a ratio", countOf(len(f.Rows), "row"))
	}
	rows := layoutRows(texts, width)
	fr := frame{
		height: rows.size(), draw: func(c draw.Canvas) { f.draw(c, rows) },
	}
	fr.caveat, fr.strongCaveat = f.Shape.caveat(withoutTimes)
	if worse {
		fr.legend = append(fr.legend, worseLook.legend(f.Head+" is worse"))
	}
	if better {
		fr.legend = append(fr.legend, betterLook.legend(f.Head+" is better"))
	}
	if fullIntervals {
		fr.legend = append(fr.legend, legendItem{text: "95 % interval", style: intervalLine(false)})
	}
	if fewIntervals {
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
	fr.n = fmt.Sprintf("n = %d a row", most)
	if fewest != most {
		fr.n = fmt.Sprintf("n = %d to %d a row", fewest, most)
	}
	return fr, ""
}

// forestLook shows what a row tells about head. The shape repeats what the colours tell.
type forestLook struct {
	mark, text color.NRGBA
	glyph      glyph
}

var (
	worseLook   = forestLook{vermillion, warning, glyph{shape: triangleDown}}
	betterLook  = forestLook{green, color.NRGBA{0x00, 0x74, 0x55, 0xff}, glyph{shape: triangle}} // darker green for text
	unclearLook = forestLook{black, black, glyph{shape: circle}}
)

func (l forestLook) legend(text string) legendItem {
	return legendItem{text: text, style: draw.LineStyle{Color: l.mark}, glyph: l.glyph}
}

func (r ForestRow) look() forestLook {
	switch {
	case r.Worse:
		return worseLook
	case r.Better:
		return betterLook
	}
	return unclearLook
}

// intervalLine returns the line style of an interval. It is dashed if n is too small for the full coverage.
func intervalLine(few bool) draw.LineStyle {
	if few {
		return draw.LineStyle{Color: black, Width: 1.2, Dashes: []vg.Length{2, 2}}
	}
	return draw.LineStyle{Color: black, Width: 1.6}
}

// scale returns the x axis. It covers all ratios up to mostRatio, and always the range around 1, so that small differences
// look small.
func (f *Forest) scale() scale {
	low, high := 0.85, 1/0.85
	for _, r := range f.Rows {
		if !r.known() {
			continue
		}
		for _, v := range []float64{r.Ratio, r.Low, r.High} {
			if v > 0 && !math.IsInf(v, 0) {
				low, high = min(low, v), max(high, v)
			}
		}
	}
	low, high = max(low, 1/mostRatio), min(high, mostRatio)
	air := math.Pow(high/low, 0.04) // free space at both ends
	return scale{low: low / air, high: high * air, to: 1, log: true}
}

// clips reports whether a ratio or an interval reaches beyond the axis.
func (f *Forest) clips() bool {
	x := f.scale()
	for _, r := range f.Rows {
		if !r.known() {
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

// text returns the text beside the row.
func (r ForestRow) text() rowText {
	var ratio string
	switch {
	case r.known():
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
		left:  []styled{{labelWords, r.Cell}, {smallWords, r.Metric + direction}},
		right: []styled{{labelWords, fmt.Sprintf("%s  n=%d", ratio, r.N)}, {smallWords.in(r.look().text), r.Note}},
	}
}

// ratioText prints a ratio with enough digits to show a difference of 0.1 %.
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
	p.X.Tick.Marker = plot.ConstantTicks(x.ticks(ratioTick, 7))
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

// ratioTick prints a ratio beside the axis, without zeros at its end.
func ratioTick(v float64) string {
	if v >= 0.1 && v < 10 {
		return strings.TrimRight(strings.TrimRight(fmt.Sprintf("%.3f", v), "0"), ".")
	}
	return number(v)
}

// draw draws the ratio with its interval. Arrows stand for what lies beyond the axis.
func (r ForestRow) draw(c draw.Canvas, x scale, mid vg.Length) {
	if !r.known() {
		return
	}
	look := r.look()
	clamp := func(v float64) float64 { return min(max(x.at(v), 0), 1) }
	if r.hasInterval() {
		line := intervalLine(r.Few)
		line.Color = look.mark
		c.StrokeLine2(line, c.X(clamp(r.Low)), mid, c.X(clamp(r.High)), mid)
		for _, end := range []float64{r.Low, r.High} {
			if at := x.at(end); at < 0 || at > 1 {
				drawSideArrow(c, look.mark, c.X(clamp(end)), mid, at > 1)
			} else {
				c.StrokeLine2(draw.LineStyle{Color: look.mark, Width: 1.2}, c.X(at), mid-3, c.X(at), mid+3)
			}
		}
	}
	if at := x.at(r.Ratio); at < 0 || at > 1 {
		drawSideArrow(c, look.mark, c.X(clamp(r.Ratio)), mid, at > 1)
	} else {
		drawGlyph(c, look.glyph, look.mark, 3.4, c.X(at), mid)
	}
}
