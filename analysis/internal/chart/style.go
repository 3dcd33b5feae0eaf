package chart

import (
	"image/color"
	"math"
	"strings"

	xfont "golang.org/x/image/font"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// This file defines the style that all pictures share: widths, colours, lines, markers and fonts.

// Widths of pictures, in points. At 96 px per inch, Wide is 830 px, the width of a README, and Narrow is 375 px, the width
// of a phone.
const (
	Wide   = vg.Length(622.5)
	Narrow = vg.Length(281.25)
)

// The palette. The hues are from Okabe and Ito, Color Universal Design (2008), without yellow, which is hard to see on
// white. Colour never carries information alone: a shape or a dash pattern always repeats it.
//
// When changing a value, also update the theme table in inlinesvg.go, which matches colours by value to adapt them to dark pages.
var (
	black      = color.NRGBA{0x1a, 0x1a, 0x1a, 0xff}
	blue       = color.NRGBA{0x00, 0x72, 0xb2, 0xff}
	vermillion = color.NRGBA{0xd5, 0x5e, 0x00, 0xff}
	green      = color.NRGBA{0x00, 0x9e, 0x73, 0xff}
	purple     = color.NRGBA{0xcc, 0x79, 0xa7, 0xff}
	orange     = color.NRGBA{0xe6, 0x9f, 0x00, 0xff}
	sky        = color.NRGBA{0x56, 0xb4, 0xe9, 0xff}
	grey       = color.NRGBA{0x5c, 0x63, 0x6a, 0xff} // less important text; contrast 6:1 on white
	light      = color.NRGBA{0xa3, 0xa9, 0xaf, 0xff} // less important marks
	faint      = color.NRGBA{0xe4, 0xe7, 0xea, 0xff} // grid lines
	fainter    = color.NRGBA{0xf2, 0xf4, 0xf6, 0xff}
	white      = color.NRGBA{0xff, 0xff, 0xff, 0xff}

	intervalFill = color.NRGBA{0xd6, 0xda, 0xde, 0xff} // behind an interval
	areaFill     = color.NRGBA{0xcc, 0xe3, 0xf0, 0xff} // below a line
	flowFill     = color.NRGBA{0xb8, 0xd6, 0xe8, 0xff} // between the bars of a Flow
	warning      = color.NRGBA{0xb0, 0x45, 0x00, 0xff} // darker vermillion for text; contrast 5.6:1 on white
	lossText     = color.NRGBA{0x8a, 0x5a, 0x00, 0xff} // darker orange for text
)

// MostLines is the maximum number of lines per picture. Readers cannot tell more lines apart.
const MostLines = 8

var (
	lineColors = [MostLines]color.NRGBA{blue, vermillion, green, purple, orange, sky, black, grey}
	lineDashes = [][]vg.Length{nil, {6, 2}, {2, 2}, {7, 2, 1.5, 2}}
	lineShapes = []int{circle, square, triangle, diamond, triangleDown}
)

// lineStyle is the appearance of one line and its markers.
type lineStyle struct {
	color  color.NRGBA
	dashes []vg.Length
	shape  int // marker shape, such as circle
}

// styleOf returns the style of the i-th line of a picture.
func styleOf(i int) lineStyle {
	i %= MostLines
	return lineStyle{lineColors[i], lineDashes[i%len(lineDashes)], lineShapes[i%len(lineShapes)]}
}

func (s lineStyle) line(width vg.Length) draw.LineStyle {
	return draw.LineStyle{Color: s.color, Width: width, Dashes: s.dashes}
}

func (s lineStyle) glyph(hollow bool) glyph { return glyph{s.shape, hollow} }

// glyph is the marker for a data point. A hollow marker is filled with white, so that lines don't show through.
type glyph struct {
	shape  int
	hollow bool
}

// Shapes of glyphs.
const (
	circle = iota
	square
	triangle
	diamond
	triangleDown
	cross
)

// corners holds the vertices (x, y) of each polygonal shape, for a radius of 1.
var corners = map[int][][2]vg.Length{
	square:       {{-0.9, -0.9}, {0.9, -0.9}, {0.9, 0.9}, {-0.9, 0.9}},
	triangle:     {{-1.1, -0.8}, {1.1, -0.8}, {0, 1.2}},
	diamond:      {{-1.25, 0}, {0, -1.25}, {1.25, 0}, {0, 1.25}},
	triangleDown: {{-1.1, 0.8}, {1.1, 0.8}, {0, -1.2}},
}

// DrawGlyph implements draw.GlyphDrawer.
func (g glyph) DrawGlyph(c *draw.Canvas, sty draw.GlyphStyle, pt vg.Point) {
	r := sty.Radius
	outline := draw.LineStyle{Color: sty.Color, Width: 1.1}
	var p vg.Path
	switch g.shape {
	case cross:
		p.Move(vg.Point{X: pt.X - r, Y: pt.Y - r})
		p.Line(vg.Point{X: pt.X + r, Y: pt.Y + r})
		p.Move(vg.Point{X: pt.X - r, Y: pt.Y + r})
		p.Line(vg.Point{X: pt.X + r, Y: pt.Y - r})
		c.SetLineStyle(outline)
		c.Stroke(p)
		return
	case circle:
		p.Move(vg.Point{X: pt.X + r, Y: pt.Y})
		p.Arc(pt, r, 0, 2*math.Pi)
	default:
		for i, corner := range corners[g.shape] {
			at := vg.Point{X: pt.X + corner[0]*r, Y: pt.Y + corner[1]*r}
			if i == 0 {
				p.Move(at)
			} else {
				p.Line(at)
			}
		}
	}
	p.Close()
	if g.hollow {
		c.SetColor(white)
		c.Fill(p)
		c.SetLineStyle(outline)
		c.Stroke(p)
		return
	}
	c.SetColor(sty.Color)
	c.Fill(p)
}

// drawGlyph draws a marker of radius r at x and y.
func drawGlyph(c draw.Canvas, g draw.GlyphDrawer, clr color.Color, r vg.Length, x, y vg.Length) {
	c.DrawGlyphNoClip(draw.GlyphStyle{Color: clr, Radius: r, Shape: g}, vg.Point{X: x, Y: y})
}

// textStyle is the font, size and colour of a text.
type textStyle struct {
	face  font.Face
	color color.Color
}

func newTextStyle(size vg.Length, bold bool, clr color.Color) textStyle {
	f := font.Font{Typeface: "Liberation", Variant: "Sans", Size: size}
	if bold {
		f.Weight = xfont.WeightBold
	}
	return textStyle{face: font.DefaultCache.Lookup(f, size), color: clr}
}

var (
	titleStyle   = newTextStyle(12.5, true, black)
	captionStyle = newTextStyle(9.5, false, grey)
	caveatStyle  = newTextStyle(9.5, true, black)
	strongStyle  = newTextStyle(9.5, true, warning) // for a warning that readers must not miss
	legendStyle  = newTextStyle(9, false, black)
	labelStyle   = newTextStyle(9, false, black)
	boldStyle    = newTextStyle(9, true, black)
	smallStyle   = newTextStyle(8.5, false, grey)
	noteStyle    = newTextStyle(8.5, false, grey)
)

// withColor returns a copy of t with the given colour.
func (t textStyle) withColor(clr color.Color) textStyle {
	t.color = clr
	return t
}

func (t textStyle) width(s string) vg.Length { return t.face.Width(s) }

// lineHeight returns the distance between two baselines.
func (t textStyle) lineHeight() vg.Length { return t.face.Font.Size * 1.3 }

// middle returns the distance from the baseline up to the middle of small letters and digits.
func (t textStyle) middle() vg.Length { return t.face.Font.Size * 0.35 }

// Horizontal alignments for textStyle.draw: the fraction of the text's width that lies left of x.
const (
	left   = 0
	centre = 0.5
	right  = 1
)

// draw draws s with its baseline at y.
func (t textStyle) draw(c draw.Canvas, x, y vg.Length, align float64, s string) {
	if s == "" {
		return
	}
	c.SetColor(t.color)
	c.FillString(t.face, vg.Point{X: x - vg.Length(align)*t.width(s), Y: y}, s)
}

// forAxis returns the given gonum axis style with the font, size and colour of t.
func (t textStyle) forAxis(axis text.Style) text.Style {
	axis.Font, axis.Color = t.face.Font, t.color
	axis.Handler = plot.DefaultTextHandler
	return axis
}

// wrap breaks s into lines no wider than maxWidth. It breaks at spaces, and inside a word only if the word is too wide.
func (t textStyle) wrap(s string, maxWidth vg.Length) []string {
	var lines []string
	line := ""
	for len(s) > 0 {
		var word string
		word, s, _ = strings.Cut(s, " ")
		switch {
		case line == "":
			line = word
		case t.width(line+" "+word) <= maxWidth:
			line += " " + word
		default:
			lines = append(lines, line)
			line = word
		}
		for t.width(line) > maxWidth { // split a word that is wider than a line
			prefix := []rune(line)
			for len(prefix) > 1 && t.width(string(prefix)) > maxWidth {
				prefix = prefix[:len(prefix)-1]
			}
			lines = append(lines, string(prefix))
			line = line[len(string(prefix)):]
		}
	}
	if line != "" {
		lines = append(lines, line)
	}
	return lines
}

// fit returns s, truncated with an ellipsis if it is wider than maxWidth.
func (t textStyle) fit(s string, maxWidth vg.Length) string {
	if t.width(s) <= maxWidth {
		return s
	}
	runes := []rune(s)
	for len(runes) > 0 && t.width(string(runes)+"…") > maxWidth {
		runes = runes[:len(runes)-1]
	}
	return string(runes) + "…"
}
