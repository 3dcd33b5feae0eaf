package chart

import (
	"image/color"
	"strings"

	xfont "golang.org/x/image/font"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// textStyle is the font, size and colour of a text.
type textStyle struct {
	face  font.Face
	color color.Color
}

var (
	titleStyle   = newTextStyle(12.5, xfont.WeightBold, black)
	captionStyle = newTextStyle(9.5, xfont.WeightNormal, grey)
	caveatStyle  = newTextStyle(9.5, xfont.WeightBold, black)
	strongStyle  = newTextStyle(9.5, xfont.WeightBold, warning) // for a warning that readers must not miss
	legendStyle  = newTextStyle(9, xfont.WeightNormal, black)
	labelStyle   = newTextStyle(9, xfont.WeightNormal, black)
	boldStyle    = newTextStyle(9, xfont.WeightBold, black)
	smallStyle   = newTextStyle(8.5, xfont.WeightNormal, grey)
	noteStyle    = newTextStyle(8.5, xfont.WeightNormal, grey)
)

func newTextStyle(size vg.Length, weight xfont.Weight, clr color.Color) textStyle {
	f := font.Font{Typeface: "Liberation", Variant: "Sans", Weight: weight, Size: size}
	return textStyle{face: font.DefaultCache.Lookup(f, size), color: clr}
}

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
	axis.Font = t.face.Font
	axis.Color = t.color
	axis.Handler = plot.DefaultTextHandler
	return axis
}

// wrap breaks s into lines no wider than maxWidth. It breaks at spaces, and inside a word only if the
// word is too wide.
func (t textStyle) wrap(s string, maxWidth vg.Length) []string {
	s = strings.ToValidUTF8(s, "\uFFFD") // otherwise fittingPrefix could return more bytes than it got
	var lines []string
	line := ""
	for rest := s; rest != ""; {
		var word string
		word, rest, _ = strings.Cut(rest, " ")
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
			prefix := t.fittingPrefix(line, maxWidth)
			lines = append(lines, prefix)
			line = line[len(prefix):]
		}
	}
	if line != "" {
		lines = append(lines, line)
	}
	return lines
}

// fittingPrefix returns the longest prefix of s that is no wider than maxWidth, but at least one rune.
func (t textStyle) fittingPrefix(s string, maxWidth vg.Length) string {
	runes := []rune(s)
	for len(runes) > 1 && t.width(string(runes)) > maxWidth {
		runes = runes[:len(runes)-1]
	}
	return string(runes)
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
