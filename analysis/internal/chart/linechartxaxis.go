package chart

import (
	"math"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// levelAxis is the x axis of a Levels chart. It is logarithmic, and labelled at the levels that were
// measured. A logarithmic scale has no 0, so level 0 gets a place of its own at the left:
//
//	0  :  16     256     4096
type levelAxis struct {
	levels   []float64 // ascending
	hasZero  bool      // levels[0] is 0
	positive scale     // scale of the other levels
}

// Positions on the axis, which runs from 0 to 1.
const (
	zeroAt              = 0.05 // level 0
	firstLevelAt        = 0.06 // lowest level, if there is no level 0
	firstLevelAfterZero = 0.15 // lowest positive level, if there is a level 0
	lastLevelAt         = 0.94
	axisCentre          = 0.5
)

// newLevelAxis returns the axis for the given levels, which must be distinct, ascending and not empty.
func newLevelAxis(levels []float64) levelAxis {
	s := scale{low: 1, high: 10, from: firstLevelAt, to: lastLevelAt, log: true}
	hasZero := levels[0] <= 0
	positiveLevels := levels
	if hasZero {
		positiveLevels = levels[1:]
		s.from = firstLevelAfterZero
	}
	switch n := len(positiveLevels); n {
	case 0: // keep the placeholder range
	case 1: // centre the only level
		s.low = positiveLevels[0] / 10
		s.high = positiveLevels[0] * 10
	default:
		s.low = positiveLevels[0]
		s.high = positiveLevels[n-1]
	}
	return levelAxis{levels: levels, hasZero: hasZero, positive: s}
}

func (a levelAxis) onlyZero() bool { return a.hasZero && len(a.levels) == 1 }

// at returns the position of a level.
func (a levelAxis) at(level float64) float64 {
	switch {
	case a.onlyZero():
		return axisCentre
	case level <= 0:
		return zeroAt
	}
	return a.positive.at(level)
}

// description explains the scale, for the label of the axis.
func (a levelAxis) description() string {
	switch {
	case a.onlyZero():
		return "only 0 was measured, which has no place on a log scale"
	case a.hasZero:
		return "log scale with a place for 0; labels: the levels measured"
	}
	return "log scale; labels: the levels measured"
}

// ticks returns a tick per level, followed by the minor ticks. A level has no label if that would
// overlap the previous label on an axis of the given length.
func (a levelAxis) ticks(unit Unit, style text.Style, length vg.Length) []plot.Tick {
	const labelPadding = 0.006 // on each side of a label, as a fraction of the axis
	var ticks []plot.Tick
	previousLabelEnd := math.Inf(-1)
	for _, level := range a.levels {
		label := unit.tick(level)
		if level <= 0 {
			label = "0"
		}
		tick := plot.Tick{Value: a.at(level), Label: label}
		halfWidth := float64(style.Width(label)/2/length) + labelPadding
		if tick.Value-halfWidth < previousLabelEnd {
			tick.Label = ""
		} else {
			previousLabelEnd = tick.Value + halfWidth
		}
		ticks = append(ticks, tick)
	}
	return append(ticks, a.minorTicks()...)
}

// minorTicks returns unlabelled ticks at 1 to 9 times each power of ten.
func (a levelAxis) minorTicks() []plot.Tick {
	const (
		overhang      = 1.6  // factor by which the ticks may extend beyond the outermost levels
		zeroClearance = 0.04 // free space right of level 0, as a fraction of the axis
	)
	if a.onlyZero() {
		return nil
	}
	extended := scale{low: a.positive.low / overhang, high: a.positive.high * overhang, log: true}
	var ticks []plot.Tick
	for _, v := range extended.within(everyDigit) {
		position := a.positive.at(v)
		clearOfZero := !a.hasZero || position > zeroAt+zeroClearance
		if position > 0 && position < 1 && clearOfZero {
			ticks = append(ticks, plot.Tick{Value: position})
		}
	}
	return ticks
}

// drawZeroSeparator draws a dashed line between level 0 and the logarithmic scale, if there are both.
func (a levelAxis) drawZeroSeparator(c draw.Canvas) {
	if !a.hasZero || a.onlyZero() {
		return
	}
	x := c.X((zeroAt + a.positive.from) / 2)
	dashed := draw.LineStyle{Color: light, Width: 0.8, Dashes: []vg.Length{2, 2}}
	c.StrokeLine2(dashed, x, c.Min.Y, x, c.Max.Y)
}
