package chart

import (
	"image/color"
	"math"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// glyph is the marker for a data point.
type glyph struct {
	shape  glyphShape
	hollow bool // outlined and filled with white, so that lines don't show through
}

type glyphShape int

const (
	circle glyphShape = iota
	square
	triangle
	diamond
	triangleDown
	cross
)

// corners holds the vertices of each polygonal shape, for a radius of 1.
var corners = map[glyphShape][]vg.Point{
	square:       {{X: -0.9, Y: -0.9}, {X: 0.9, Y: -0.9}, {X: 0.9, Y: 0.9}, {X: -0.9, Y: 0.9}},
	triangle:     {{X: -1.1, Y: -0.8}, {X: 1.1, Y: -0.8}, {X: 0, Y: 1.2}},
	diamond:      {{X: -1.25, Y: 0}, {X: 0, Y: -1.25}, {X: 1.25, Y: 0}, {X: 0, Y: 1.25}},
	triangleDown: {{X: -1.1, Y: 0.8}, {X: 1.1, Y: 0.8}, {X: 0, Y: -1.2}},
}

// drawGlyph draws a marker of radius r at x and y.
func drawGlyph(c draw.Canvas, g draw.GlyphDrawer, clr color.Color, r vg.Length, x, y vg.Length) {
	c.DrawGlyphNoClip(draw.GlyphStyle{Color: clr, Radius: r, Shape: g}, vg.Point{X: x, Y: y})
}

// DrawGlyph implements draw.GlyphDrawer.
func (g glyph) DrawGlyph(c *draw.Canvas, style draw.GlyphStyle, at vg.Point) {
	path := g.shape.path(at, style.Radius)
	outline := draw.LineStyle{Color: style.Color, Width: 1.1}
	switch {
	case g.shape == cross: // has no area to fill
		c.SetLineStyle(outline)
		c.Stroke(path)
	case g.hollow:
		c.SetColor(white)
		c.Fill(path)
		c.SetLineStyle(outline)
		c.Stroke(path)
	default:
		c.SetColor(style.Color)
		c.Fill(path)
	}
}

// path returns the lines of the shape with radius r, centred on mid.
func (s glyphShape) path(mid vg.Point, r vg.Length) vg.Path {
	var p vg.Path
	switch s {
	case cross:
		p.Move(vg.Point{X: mid.X - r, Y: mid.Y - r})
		p.Line(vg.Point{X: mid.X + r, Y: mid.Y + r})
		p.Move(vg.Point{X: mid.X - r, Y: mid.Y + r})
		p.Line(vg.Point{X: mid.X + r, Y: mid.Y - r})
	case circle:
		p.Move(vg.Point{X: mid.X + r, Y: mid.Y})
		p.Arc(mid, r, 0, 2*math.Pi)
		p.Close()
	default:
		for i, corner := range corners[s] {
			at := vg.Point{X: mid.X + corner.X*r, Y: mid.Y + corner.Y*r}
			if i == 0 {
				p.Move(at)
			} else {
				p.Line(at)
			}
		}
		p.Close()
	}
	return p
}
