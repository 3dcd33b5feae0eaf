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

// Trials draws every trial as a dot. A trial is one run of a benchmark case, and a cell sums up all trials of a case. Each
// cell has a row, in which the trials lie from top to bottom in the order they ran. Beside the dots stand the median with
// its interval and the share of slow trials. Each kind of figure, such as latency, has a panel with an axis of its own.
type Trials struct {
	About  // without a Shape, because each panel has its own
	Panels []TrialPanel
}

// TrialPanel holds the cells with one kind of figure.
type TrialPanel struct {
	Shape   Shape  // how the load was generated
	Measure string // such as "delivered" or "p50"
	Unit    Unit
	Rows    []TrialRow
}

// MostRows is the most rows in one panel.
const MostRows = 22

// TrialRow is the row of one cell. It shows the cell's main figure.
type TrialRow struct {
	Name    string
	Cell    *cells.Cell
	Ceiling string // comparison with a minimal stand-in for the broker: "63% of relay"; "" if there is none
}

func (r TrialRow) value() Value { return valueOf(r.Cell, r.Cell.Main) }

// trialKind tells how a trial is drawn.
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

var trialLooks = [numTrialKinds]struct {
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

func (f *Trials) frame(width vg.Length) (frame, string) {
	var fr frame
	var plots []trialPlot
	var values []Value
	var kinds [numTrialKinds]bool // which ones the legend must explain
	var clipped []string
	drawn, without := 0, 0 // trials with and without a place on an axis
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
		drawn, without = drawn+p.drawn, without+p.without
		clipped = append(clipped, p.clipped()...)
		fr.height += panelHead + p.layout.size()
		plots = append(plots, p)
	}
	if drawn == 0 {
		if without > 0 {
			return frame{}, fmt.Sprintf("%s, none with a figure above 0", countOf(without, "trial"))
		}
		return frame{}, "no trials"
	}
	fr.n = trialsText(values, "a row")
	for k, look := range trialLooks {
		if kinds[k] {
			fr.legend = append(fr.legend, legendItem{text: look.text, style: draw.LineStyle{Color: look.clr}, glyph: look.glyph})
		}
	}
	fr.legend = append(fr.legend, legendItem{text: "median", style: draw.LineStyle{Color: black, Width: 1.6}})
	order := "Within a row the first trial is on top, the last at the bottom."
	if slices.ContainsFunc(values, Value.hasInterval) {
		fr.legend = append(fr.legend, legendItem{text: "its 95 % interval", style: draw.LineStyle{Color: intervalFill}, fill: true})
		order += " With n < 6, the interval is the range of all trials."
	}
	fr.notes = append([]string{order}, clipped...)
	if without > 0 {
		fr.notes = append(fr.notes, "Left of the axis: trials without a value (×) or with the value 0, and their number.")
	}
	fr.draw = func(c draw.Canvas) { drawTrials(c, plots) }
	return fr, ""
}

// trialPlot is a panel with its layout.
type trialPlot struct {
	*TrialPanel
	layout  rowLayout
	xs      []float64 // values that the axis must cover
	drawn   int       // trials with a place on the axis
	without int       // trials without one; a gutter left of the axis tells how many are 0 or unknown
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
				p.drawn++
			} else {
				p.without++
			}
		}
	}
	p.layout = layoutRows(texts, width)
	return p
}

// clipped returns a note on the trials beyond the axis, if there are any: infinite ones, and those too small for it.
func (p *trialPlot) clipped() []string {
	x := logScale(p.xs, 0, 1)
	var out []string
	for _, r := range p.Rows {
		for i := range r.Cell.Trials {
			if v := r.Cell.MainOf(&r.Cell.Trials[i]); v > 0 && x.at(v) < -1e-9 || math.IsInf(v, 1) {
				out = append(out, fmt.Sprintf("%s of %s", p.Unit.text(v), r.Name))
			}
		}
	}
	if len(out) == 0 {
		return nil
	}
	return []string{"Clipped at the edge (arrows): " + strings.Join(out, "; ") + "."}
}

const panelHead = vg.Length(20) // height of the line above a panel

// drawTrials draws the panels below each other, with data areas of the same width.
func drawTrials(c draw.Canvas, plots []trialPlot) {
	var leftText, rightText vg.Length // widths of the texts beside the rows
	for _, p := range plots {
		leftText, rightText = max(leftText, p.layout.left), max(rightText, p.layout.right)
	}
	top := c.Max.Y
	for _, p := range plots {
		p.layout.left, p.layout.right = leftText, rightText
		p.drawHead(c, c.Min.X, top-panelHead+6)
		area := c
		area.Max.Y = top - panelHead
		area.Min.Y = area.Max.Y - p.layout.size()
		p.draw(area)
		top = area.Min.Y
	}
}

// drawHead writes what the panel shows, and which direction is better.
func (p *TrialPanel) drawHead(c draw.Canvas, x, y vg.Length) {
	boldWords.draw(c, x, y, left, p.Measure)
	x += boldWords.width(p.Measure) + 5
	text := "lower is better"
	if p.Unit.higherIsBetter() {
		text = "higher is better"
	}
	style, caveat := smallWords, p.Shape.Load
	if p.Unit == Nanoseconds {
		var strong bool
		if caveat, strong = p.Shape.caveat(withTimes); strong {
			style = style.in(warning)
		}
	}
	if caveat != "" && style.width(text+" · "+caveat) <= c.Max.X-x { // a narrow picture has no room for it
		text += " · " + caveat
	}
	style.draw(c, x, y, left, text)
}

// text returns the texts beside the row.
func (r TrialRow) text(u Unit) rowText {
	var figure, p99, slow string
	if v := r.Cell.P99.Median; u == Nanoseconds && v > 0 {
		p99 = "p99 " + u.text(v)
	}
	switch v := r.value(); v.absence() {
	case present:
		figure = fmt.Sprintf("%s  n=%d", u.text(v.Median), v.N)
	case isZero:
		figure = fmt.Sprintf("0  n=%d", v.N)
	case allInvalid:
		figure = fmt.Sprintf("all %d invalid", v.Invalid)
	case isNaN:
		figure = fmt.Sprintf("n/a  n=%d", v.N)
	default:
		figure = "not measured"
	}
	if s := r.Cell.SlowModes; s.K > 0 {
		slow = fmt.Sprintf("slow %d/%d [%.0f %%, %.0f %%]", s.K, s.N, 100*s.Low, 100*s.High)
	}
	var marks []string
	if r.Ceiling != "" {
		marks = append(marks, r.Ceiling)
	}
	for _, m := range slices.Concat(r.Cell.Marks, r.Cell.Caveats) {
		marks = append(marks, string(m))
	}
	return rowText{
		left: []styled{{labelWords, r.Name}},
		right: []styled{
			{labelWords, figure}, {smallWords, p99}, {smallWords.in(warning), slow}, {smallWords, strings.Join(marks, ", ")},
		},
	}
}

func (p *trialPlot) draw(c draw.Canvas) {
	from, to := 0.0, 1.0
	if p.layout.above > 0 { // no text beside the rows leaves room for the numbers at the ends of the axis
		from, to = 0.05, 0.95
	}
	if p.without > 0 {
		from = 0.1 // room for the gutter
	}
	x := logScale(p.xs, from, to)
	a := axes()
	a.X.Label.Text = p.Unit.axis("log scale")
	a.X.Tick.Marker = plot.ConstantTicks(x.ticks(p.Unit.tick, 7))
	a.Y.Width, a.Y.Tick.Length = 0, 0
	a.Add(onPlot(p.layout.stripes), grid(a), onPlot(func(c draw.Canvas) {
		if p.without > 0 { // a dashed line separates the gutter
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
	r.drawMedian(c, x, top-2.5, bottom+2.5)
	zeros, unknown := 0, 0 // trials without a place on the axis
	for i := range r.Cell.Trials {
		y := mid
		if n := len(r.Cell.Trials); n > 1 { // evenly from top to bottom
			const pad = 6
			y = top - pad - (top-bottom-2*pad)*vg.Length(i)/vg.Length(n-1)
		}
		t := &r.Cell.Trials[i]
		kind, v := kindOf(t), r.Cell.MainOf(t)
		look := trialLooks[kind]
		switch at := x.at(v); {
		case v == 0 && kind != trialFailed:
			zeros++
		case v <= 0 || math.IsNaN(v):
			unknown++
		case at < x.from-1e-9 || at > 1+1e-9:
			drawSideArrow(c, look.clr, c.X(min(max(at, x.from), 1)), y, at > 1)
		default:
			drawGlyph(c, look.glyph, look.clr, 2.5, c.X(at), y)
		}
	}
	var marks []string // in the gutter, where a mark for each trial would cover the others
	if zeros > 0 {
		marks = append(marks, countedMark("0", zeros))
	}
	if unknown > 0 {
		marks = append(marks, countedMark("×", unknown))
	}
	boldWords.draw(c, c.X(x.from*0.45), mid-boldWords.middle(), centre, strings.Join(marks, " "))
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

// countedMark returns a mark, with the number of trials if it stands for several: "× (3)".
func countedMark(mark string, n int) string {
	if n == 1 {
		return mark
	}
	return fmt.Sprintf("%s (%d)", mark, n)
}

// drawSideArrow draws an arrow that points out of the plot, with its tip at x.
func drawSideArrow(c draw.Canvas, clr color.NRGBA, x, y vg.Length, toRight bool) {
	back := vg.Length(6)
	if toRight {
		back = -6
	}
	c.FillPolygon(clr, []vg.Point{{X: x, Y: y}, {X: x + back, Y: y + 3}, {X: x + back, Y: y - 3}})
}
