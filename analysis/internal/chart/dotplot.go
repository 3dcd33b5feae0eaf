package chart

import (
	"fmt"
	"image/color"
	"slices"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"felix/internal/cells"
)

// Trials is a dot plot that shows every trial, so that spread and outliers are visible. A trial is one
// run of a benchmark case, and the trials of one case form a cell.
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
	Cell    *cells.Cell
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
			return frame{}, fmt.Sprintf("%s, none with a figure above 0", countOf(unplotted, "trial"))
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
		rowNote += " With n < 6, the interval is the range of all trials."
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
