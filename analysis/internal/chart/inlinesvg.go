package chart

import (
	"bytes"
	"fmt"
	"html"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/plot/vg"
)

// Sheet renders figures as inline SVG for an HTML page, and collects their styles in one shared style sheet. Colours
// become CSS variables, so that the pictures follow the reader's light or dark mode. Call Draw for each figure, then CSS
// once. The zero value is ready to use.
type Sheet struct {
	styles []string // style i belongs to the CSS class "p<i>"
}

// Draw returns the figure as an SVG element and adds its styles to the sheet. The element has no
// border and does not name the benchmark session, which is left to the page. If there is nothing to
// draw, Draw returns an *EmptyError.
func (s *Sheet) Draw(f Figure, width vg.Length) (string, error) {
	const noSource = ""
	layout, err := layOut(f, width, noSource)
	if err != nil {
		return "", err
	}
	svg, err := layout.svg()
	if err != nil {
		return "", fmt.Errorf("draw %q: %w", layout.Title, err)
	}
	svg = replacePreamble(svg, layout)
	svg = removeBackground(svg) // before the last step, to keep its styles out of the sheet
	svg = shortenCoordinates(svg)
	svg = s.replaceStylesByClasses(svg)
	return string(bytes.TrimSpace(svg)), nil
}

// svgPreamble matches everything before the drawing: the XML header, the <svg> tag, the title and
// the description.
var svgPreamble = regexp.MustCompile(`(?s)^.*?<svg .*?</desc>\n`)

// replacePreamble turns a standalone SVG document into an element for an HTML page. The element's
// view box excludes the picture's margins, because the page has its own. Labels at the ends of an
// axis may extend into them.
func replacePreamble(svg []byte, l *figureLayout) []byte {
	width := l.width - 2*margin
	height := l.totalHeight() - 2*margin
	tag := fmt.Sprintf(`<svg viewBox="%v %v %.1f %.1f" role="img" aria-label="%s">`,
		margin.Points(), margin.Points(), width.Points(), height.Points(), escapeReplacement(l.Title))
	return svgPreamble.ReplaceAll(svg, []byte(tag))
}

// svgBackground matches a <g> tag, which it captures, and the two paths that follow it: the
// background and the border, which every picture draws first.
var svgBackground = regexp.MustCompile(`(?s)(<g [^>]*>)\s*<path [^>]*/>\s*<path [^>]*/>`)

func removeBackground(svg []byte) []byte {
	return svgBackground.ReplaceAll(svg, []byte("$1"))
}

var (
	svgCoordinates = regexp.MustCompile(` (?:d|x|y|width|height)="[^"]*"`)
	svgLongDecimal = regexp.MustCompile(`-?\d+\.\d{2,}`)
)

// shortenCoordinates rounds all coordinates to a tenth of a point, which makes no visible difference.
func shortenCoordinates(svg []byte) []byte {
	return svgCoordinates.ReplaceAllFunc(svg, func(attribute []byte) []byte {
		return svgLongDecimal.ReplaceAllFunc(attribute, roundToTenth)
	})
}

// roundToTenth turns "12.345" into "12.3", and "12.04" into "12".
func roundToTenth(decimal []byte) []byte {
	v, err := strconv.ParseFloat(string(decimal), 64)
	if err != nil {
		return decimal // out of range; rounding only saves space, so it can be skipped
	}
	rounded := strconv.FormatFloat(v, 'f', 1, 64)
	return []byte(strings.TrimSuffix(rounded, ".0"))
}

// svgStyle matches a style attribute, and captures its value.
var svgStyle = regexp.MustCompile(`\s+style="([^"]*)"`)

// replaceStylesByClasses moves every style attribute to the sheet, and leaves a class in its place.
func (s *Sheet) replaceStylesByClasses(svg []byte) []byte {
	return svgStyle.ReplaceAllFunc(svg, func(attribute []byte) []byte {
		style := string(svgStyle.FindSubmatch(attribute)[1])
		return fmt.Appendf(nil, ` class="p%d"`, s.addStyle(style))
	})
}

// addStyle replaces the theme colours in style by CSS variables, adds the result to the sheet if it is new, and returns
// its index.
func (s *Sheet) addStyle(style string) int {
	style = html.UnescapeString(style)
	style = strings.Replace(style, webFonts, "", 1) // the page sets the font
	for _, c := range theme {
		style = strings.ReplaceAll(style, c.light, "var(--"+c.name+")")
	}
	if i := slices.Index(s.styles, style); i >= 0 {
		return i
	}
	s.styles = append(s.styles, style)
	return len(s.styles) - 1
}

// CSS returns the style sheet: the colour variables for both modes, and the classes of all figures drawn so far.
func (s *Sheet) CSS() string {
	var b strings.Builder
	b.WriteString(":root{")
	for _, c := range theme {
		fmt.Fprintf(&b, "--%s:%s;", c.name, c.light)
	}
	b.WriteString("}\n@media screen and (prefers-color-scheme:dark){:root{")
	for _, c := range theme {
		fmt.Fprintf(&b, "--%s:%s;", c.name, c.dark)
	}
	b.WriteString("}}\n")
	for i, style := range s.styles {
		fmt.Fprintf(&b, ".p%d{%s}", i, style)
	}
	return b.String()
}

// theme maps each colour that must change in dark mode to a CSS variable. Figures are drawn in the
// light colours, which addStyle then replaces, so these must equal the palette in colorsandsizes.go. Colours
// that are not listed are legible in both modes.
var theme = []struct{ name, light, dark string }{
	{"paper", "#FFFFFF", "#16191C"},
	{"ink", "#1A1A1A", "#E6E9EC"},
	{"grey", "#5C636A", "#A7AFB7"},
	{"light", "#A3A9AF", "#6C757D"},
	{"faint", "#E4E7EA", "#30363C"},
	{"fainter", "#F2F4F6", "#1E2327"},
	{"band", "#D6DADE", "#3B4249"},
	{"area", "#CCE3F0", "#173A4F"},
	{"flow", "#B8D6E8", "#1F4C66"},
	{"blue", "#0072B2", "#4BA6DD"},
	{"vermillion", "#D55E00", "#F2803F"},
	{"green", "#009E73", "#35C296"},
	{"warning", "#B04500", "#FF9D61"},
	{"loss", "#8A5A00", "#E3B34F"},
	{"better", "#007455", "#4BD0A4"},
}
