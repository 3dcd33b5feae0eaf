package chart

import (
	"bytes"
	"fmt"
	"html"
	"image/png"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgimg"
	"gonum.org/v1/plot/vg/vgsvg"
)

// Figure is one picture, such as *Levels or *Timeline.
type Figure interface {
	// frame lays out the picture for a width. If there is nothing to draw, it returns an empty frame and the reason.
	frame(width vg.Length) (frame, string)
	about() About
}

// About holds the texts that every figure has around its plot.
type About struct {
	Title   string
	Caption string   // what all parts of the picture have in common
	Source  string   // session, commit and host
	Shape   Shape    // how the load was generated
	Notes   []string // follow the notes that explain the marks
}

func (a About) about() About { return a }

// EmptyError is returned for a figure that has nothing to draw.
type EmptyError struct{ Reason string }

func (e *EmptyError) Error() string { return "nothing to draw: " + e.Reason }

// Render draws the figure in the width of a README. It returns a file for each format, in the same order. The same figure
// always gives the same bytes. If there is nothing to draw, Render returns an *EmptyError.
func Render(f Figure, formats ...Format) ([][]byte, error) {
	l, err := layOut(f, Wide, f.about().Source)
	if err != nil {
		return nil, err
	}
	out := make([][]byte, len(formats))
	for i, format := range formats {
		switch format {
		case SVG:
			out[i], err = l.svg()
		case PNG:
			out[i], err = l.png()
		default:
			err = fmt.Errorf("picture format %q: want svg or png", format)
		}
		if err != nil {
			return nil, fmt.Errorf("draw %q: %w", l.Title, err)
		}
	}
	return out, nil
}

// Format is a picture format.
type Format string

const (
	SVG Format = "svg"
	PNG Format = "png"
)

// ParseFormat parses the name of a format, in any case.
func ParseFormat(s string) (Format, error) {
	switch f := Format(strings.ToLower(s)); f {
	case SVG, PNG:
		return f, nil
	}
	return "", fmt.Errorf("picture format %q: want svg or png", s)
}

// pngDPI gives a PNG two pixels for each of the 96 per inch that browsers assume. So text is sharp on high-resolution screens.
const pngDPI = 2 * 96

func (l *laidOut) png() ([]byte, error) {
	canvas := vgimg.NewWith(vgimg.UseWH(l.width, l.size()), vgimg.UseDPI(pngDPI))
	l.drawOn(draw.New(canvas))
	var b bytes.Buffer
	err := (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(&b, canvas.Image())
	return b.Bytes(), err
}

func (l *laidOut) svg() ([]byte, error) {
	canvas := vgsvg.New(l.width, l.size())
	l.drawOn(draw.New(canvas))
	var b bytes.Buffer
	if _, err := canvas.WriteTo(&b); err != nil {
		return nil, err
	}
	return portable(b.Bytes(), l.Title, l.Caption+". "+l.caveat+". "+l.Source), nil
}

// webFonts names the font of the layout, and others with the same widths. They replace layoutFont.
const webFonts = "font-family:'Liberation Sans',Arial,Helvetica,sans-serif;"

var (
	layoutFont = regexp.MustCompile(`font-family:Liberation Sans;font-variant:normal;font-weight:(\w+);font-style:normal`)
	svgHead    = regexp.MustCompile(`(?s)^(.*?<svg [^>]*)>`)
	svgText    = regexp.MustCompile(`<text ([^>]*font-weight:(\w+)[^>]*font-size:([\d.]+)px[^>]*)>([^<]*)</text>`)
)

// portable makes an SVG usable on systems with other fonts, and adds a title and a description for screen readers.
func portable(svg []byte, title, description string) []byte {
	svg = layoutFont.ReplaceAll(svg, []byte(webFonts+"font-weight:$1"))
	svg = fixedWidths(svg)
	head := fmt.Sprintf("$1 role=\"img\">\n<title>%s</title>\n<desc>%s</desc>", escaped(title), escaped(description))
	svg = svgHead.ReplaceAll(svg, []byte(head))
	// Titles can have control characters, because names come from flags and files. XML forbids most of them.
	return bytes.Map(func(r rune) rune {
		if r < ' ' && r != '\n' && r != '\t' || r == 0xFFFE || r == 0xFFFF {
			return utf8.RuneError
		}
		return r
	}, svg)
}

// fixedWidths gives every text the width that the layout assumed. Otherwise texts would overlap or leave the picture if a
// system has only wider fonts.
func fixedWidths(svg []byte) []byte {
	return svgText.ReplaceAllFunc(svg, func(element []byte) []byte {
		m := svgText.FindSubmatch(element)
		attributes, weight, text := m[1], string(m[2]), m[4]
		size, err := strconv.ParseFloat(string(m[3]), 64)
		if err != nil {
			return element
		}
		font := newTextStyle(vg.Length(size), weight == "bold", black)
		width := font.width(html.UnescapeString(string(text))).Points()
		return fmt.Appendf(nil, `<text %s textLength="%.1f" lengthAdjust="spacingAndGlyphs">%s</text>`, attributes, width, text)
	})
}

// escaped escapes s for XML, and for use in a regexp replacement.
func escaped(s string) string { return strings.ReplaceAll(html.EscapeString(s), "$", "$$") }
