package chart

import (
	"fmt"
	"slices"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Trend plots the history of one metric of one benchmark case, with a point per measurement session,
// from oldest to newest. A vertical line marks each lasting change, and horizontal lines show the
// metric's level between the changes. The y axis is logarithmic.
//
//	              | x1.13 worse
//	              |--o---o---o--
//	--o---o---o---|
type Trend struct {
	About          // Source describes the newest session
	Measure string // such as "delivered" or "p99"
	Unit    Unit
	Points  []TrendPoint
	Changes []TrendChange
}

// TrendPoint is the result of one session.
type TrendPoint struct {
	Label string // date and commit below the point, such as "03-01 0941600"
	Value
}

// TrendChange is a shift of the metric to a new level.
type TrendChange struct {
	At            int     // index of the first point at the new level
	Before, After float64 // the old and the new level; each extends to the neighbouring change
	Text          string  // label, such as "x1.13 worse"
	Worse         bool    // whether the new level is worse than the old one
}

// frame implements Figure.
func (f *Trend) frame(width vg.Length) (frame, string) {
	if len(f.Points) == 0 {
		return frame{}, "no sessions"
	}
	values := f.values()
	if !slices.ContainsFunc(values, Value.plottable) {
		return frame{}, whyEmpty(values, "session")
	}
	t := newTrendPlot(f, width)
	fr := frame{
		legend:     f.legend(),
		notes:      slices.Concat(explainMarks(values), clippedNote(f.describeClipped(t.y))),
		sampleSize: trialsText(values, "per session"),
		height:     t.y.height(),
		draw:       t.draw,
	}
	showsTimes := f.Unit == Nanoseconds
	fr.caveat, fr.strongCaveat = f.Shape.caveat(showsTimes)
	return fr, ""
}

func (f *Trend) values() []Value {
	var values []Value
	for _, p := range f.Points {
		values = append(values, p.Value)
	}
	return values
}

// Styles of the lines of a Trend.
var (
	trendStyle       = styleOf(0)
	trendLine        = trendStyle.line(1.2)
	trendLevelLine   = draw.LineStyle{Color: black, Width: 1.1, Dashes: []vg.Length{5, 3}}
	worseChangeLine  = draw.LineStyle{Color: vermillion, Width: 1.4}
	betterChangeLine = draw.LineStyle{Color: green, Width: 1.4, Dashes: []vg.Length{2, 2}}
)

func (f *Trend) legend() []legendItem {
	items := []legendItem{{text: "median of a session", style: trendLine, glyph: trendStyle.glyph(false)}}
	if len(f.Changes) > 0 {
		items = append(items,
			legendItem{text: "level between changes", style: trendLevelLine},
			legendItem{text: "change for the worse", style: worseChangeLine},
			legendItem{text: "for the better", style: betterChangeLine})
	}
	return items
}

// describeClipped returns the label and the median of each point that lies beyond the axis.
func (f *Trend) describeClipped(y valueAxis) []string {
	var descriptions []string
	for _, p := range f.Points {
		if p.plottable() && y.beyond(p.Median) {
			descriptions = append(descriptions, fmt.Sprintf("%s is %s", p.Label, f.Unit.text(p.Median)))
		}
	}
	return descriptions
}
