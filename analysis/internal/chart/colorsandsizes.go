package chart

import (
	"image/color"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// This file defines the style that all pictures share: widths, colours and line styles.

// Widths of pictures, in points. At 96 px per inch, Wide is 830 px, the width of a README, and Narrow
// is 375 px, the width of a phone.
const (
	Wide   = vg.Length(622.5)
	Narrow = vg.Length(281.25)
)

// The palette. The theme table in inlinesvg.go adapts pictures to dark pages, and finds colours by their
// value, so update it when you change one.
var (
	// Hues for data, from Okabe and Ito, Color Universal Design (2008), without yellow, which is hard to
	// see on white. Colour never carries information alone: a shape or a dash pattern always repeats it.
	blue       = color.NRGBA{0x00, 0x72, 0xb2, 0xff}
	vermillion = color.NRGBA{0xd5, 0x5e, 0x00, 0xff}
	green      = color.NRGBA{0x00, 0x9e, 0x73, 0xff}
	purple     = color.NRGBA{0xcc, 0x79, 0xa7, 0xff}
	orange     = color.NRGBA{0xe6, 0x9f, 0x00, 0xff}
	sky        = color.NRGBA{0x56, 0xb4, 0xe9, 0xff}

	// Greys, from dark to light.
	black   = color.NRGBA{0x1a, 0x1a, 0x1a, 0xff}
	grey    = color.NRGBA{0x5c, 0x63, 0x6a, 0xff} // less important text; contrast 6:1 on white
	light   = color.NRGBA{0xa3, 0xa9, 0xaf, 0xff} // less important marks
	faint   = color.NRGBA{0xe4, 0xe7, 0xea, 0xff} // grid lines
	fainter = color.NRGBA{0xf2, 0xf4, 0xf6, 0xff} // shaded rows
	white   = color.NRGBA{0xff, 0xff, 0xff, 0xff}

	// Areas.
	intervalFill = color.NRGBA{0xd6, 0xda, 0xde, 0xff} // behind a confidence interval
	areaFill     = color.NRGBA{0xcc, 0xe3, 0xf0, 0xff} // below a line
	flowFill     = color.NRGBA{0xb8, 0xd6, 0xe8, 0xff} // between the bars of a Flow

	// Darker hues for text.
	warning  = color.NRGBA{0xb0, 0x45, 0x00, 0xff} // vermillion; contrast 5.6:1 on white
	lossText = color.NRGBA{0x8a, 0x5a, 0x00, 0xff} // orange
)

// MostLines is the maximum number of lines per picture. Readers cannot tell more lines apart.
const MostLines = 8

// The lines of a picture take their colours, dashes and shapes from these lists in turn.
var (
	lineColors = [MostLines]color.NRGBA{blue, vermillion, green, purple, orange, sky, black, grey}
	lineShapes = []glyphShape{circle, square, triangle, diamond, triangleDown}
	lineDashes = [][]vg.Length{ // alternating lengths of dash and gap
		nil,            // solid
		{6, 2},         // dashed
		{2, 2},         // dotted
		{7, 2, 1.5, 2}, // dash and dot
	}
)

// lineStyle is the appearance of one line and its markers.
type lineStyle struct {
	color  color.NRGBA
	dashes []vg.Length
	shape  glyphShape
}

// styleOf returns the style of the i-th line of a picture. Styles repeat after MostLines lines.
func styleOf(i int) lineStyle {
	n := i % MostLines
	return lineStyle{
		color:  lineColors[n],
		dashes: lineDashes[n%len(lineDashes)],
		shape:  lineShapes[n%len(lineShapes)],
	}
}

// line returns the style in which to stroke the line.
func (s lineStyle) line(width vg.Length) draw.LineStyle {
	return draw.LineStyle{Color: s.color, Width: width, Dashes: s.dashes}
}

// glyph returns the marker for the line's points.
func (s lineStyle) glyph(hollow bool) glyph { return glyph{shape: s.shape, hollow: hollow} }
