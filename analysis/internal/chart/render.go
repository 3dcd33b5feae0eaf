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

// Figure is a chart that Render can draw as SVG or PNG, such as *Levels or *Timeline.
type Figure interface {
	// frame lays out the chart for the given width. If there is nothing to draw, the string gives the reason.
	frame(width vg.Length) (frame, string)
	about() About
}

// About holds the text that surrounds the plot of every figure.
type About struct {
	Title   string
	Caption string   // subtitle, such as the parameters that all lines share
	Source  string   // session, commit and host
	Shape   Shape    // how the load was generated
	Notes   []string // extra footnotes, printed after the figure's own
}

func (a About) about() About { return a }

// EmptyError is returned for a figure that has nothing to draw.
type EmptyError struct{ Reason string }

func (e *EmptyError) Error() string { return "nothing to draw: " + e.Reason }

// Render draws the figure at the width of a README and returns the encoded picture in each of formats, in order. The
// output is deterministic. If there is nothing to draw, Render returns an *EmptyError.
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

// ParseFormat parses the name of a format, ignoring case.
func ParseFormat(s string) (Format, error) {
	switch f := Format(strings.ToLower(s)); f {
	case SVG, PNG:
		return f, nil
	}
	return "", fmt.Errorf("picture format %q: want svg or png", s)
}

// pngDPI is twice the 96 pixels per inch that browsers assume, so that text is sharp on high-resolution screens.
const pngDPI = 2 * 96

func (l *figureLayout) png() ([]byte, error) {
	canvas := vgimg.NewWith(vgimg.UseWH(l.width, l.totalHeight()), vgimg.UseDPI(pngDPI))
	l.drawOn(draw.New(canvas))
	var b bytes.Buffer
	err := (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(&b, canvas.Image())
	return b.Bytes(), err
}

func (l *figureLayout) svg() ([]byte, error) {
	canvas := vgsvg.New(l.width, l.totalHeight())
	l.drawOn(draw.New(canvas))
	var b bytes.Buffer
	if _, err := canvas.WriteTo(&b); err != nil {
		return nil, err
	}
	return portable(b.Bytes(), l.Title, l.Caption+". "+l.caveat+". "+l.Source), nil
}

// webFonts lists the font used for layout, followed by fallbacks with the same character widths. It replaces the single
// font family that gonum writes, which layoutFont matches.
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
	// Titles include names from flags and files, so they can contain characters that XML forbids.
	return bytes.Map(func(r rune) rune {
		isControl := r < ' ' && r != '\n' && r != '\t'
		isNoncharacter := r == 0xFFFE || r == 0xFFFF
		if isControl || isNoncharacter {
			return utf8.RuneError
		}
		return r
	}, svg)
}

// fixedWidths pins every text element to the width that the layout assumed. Otherwise text would overlap or overflow the
// picture on a system that has only wider fonts.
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
