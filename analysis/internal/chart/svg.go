package chart

import (
	"bytes"
	"fmt"
	"html"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	xfont "golang.org/x/image/font"
	"gonum.org/v1/plot/vg"
)

// portableSVG prepares an SVG document written by gonum for publication. The result keeps its layout
// on systems with other fonts, and has a title and a description for screen readers.
//
// The steps edit the document as text, so they depend on the way gonum writes it. The golden files in
// testdata detect a change there.
func portableSVG(svg []byte, title, description string) []byte {
	svg = addFallbackFonts(svg)
	svg = pinTextWidths(svg)
	svg = addTitle(svg, title, description)
	// Titles include names from flags and files, so they can contain any character.
	return bytes.Map(replaceIfForbiddenInXML, svg)
}

// webFonts lists the font used for layout, followed by fallbacks with the same character widths.
const webFonts = "font-family:'Liberation Sans',Arial,Helvetica,sans-serif;"

// layoutFont matches the font that gonum writes, which has a single family, and captures its weight.
var layoutFont = regexp.MustCompile(
	`font-family:Liberation Sans;font-variant:normal;font-weight:(\w+);font-style:normal`)

func addFallbackFonts(svg []byte) []byte {
	return layoutFont.ReplaceAll(svg, []byte(webFonts+"font-weight:$1"))
}

// svgText matches a text element, such as
//
//	<text x="12" y="-14" style="...font-weight:bold;font-size:9px;...">p99</text>
var svgText = regexp.MustCompile(
	`<text (?P<attributes>[^>]*font-weight:(?P<weight>\w+)[^>]*font-size:(?P<size>[\d.]+)px[^>]*)>` +
		`(?P<content>[^<]*)</text>`)

// pinTextWidths pins every text element to the width that the layout assumed. Otherwise text would
// overlap or overflow the picture on a system that has only wider fonts.
func pinTextWidths(svg []byte) []byte {
	return svgText.ReplaceAllFunc(svg, func(element []byte) []byte {
		match := svgText.FindSubmatch(element)
		part := func(name string) string { return string(match[svgText.SubexpIndex(name)]) }

		size, err := strconv.ParseFloat(part("size"), 64)
		if err != nil {
			return element // without a font size, the width is unknown
		}
		weight := xfont.WeightNormal
		if part("weight") == "bold" {
			weight = xfont.WeightBold
		}
		style := newTextStyle(vg.Length(size), weight, black)
		width := style.width(html.UnescapeString(part("content")))
		return fmt.Appendf(nil, `<text %s textLength="%.1f" lengthAdjust="spacingAndGlyphs">%s</text>`,
			part("attributes"), width.Points(), part("content"))
	})
}

// svgHead matches a document up to the end of its <svg> tag, and captures all but the final ">".
var svgHead = regexp.MustCompile(`(?s)^(.*?<svg [^>]*)>`)

// addTitle marks the document as an image, and gives it a title and a description.
func addTitle(svg []byte, title, description string) []byte {
	head := fmt.Sprintf("$1 role=\"img\">\n<title>%s</title>\n<desc>%s</desc>",
		escapeReplacement(title), escapeReplacement(description))
	return svgHead.ReplaceAll(svg, []byte(head))
}

// escapeReplacement escapes s for XML, and for regexp.ReplaceAll, which would expand a "$".
func escapeReplacement(s string) string {
	return strings.ReplaceAll(html.EscapeString(s), "$", "$$")
}

func replaceIfForbiddenInXML(r rune) rune {
	isControl := r < ' ' && r != '\n' && r != '\t'
	isNoncharacter := r == 0xFFFE || r == 0xFFFF
	if isControl || isNoncharacter {
		return utf8.RuneError
	}
	return r
}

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
// light colours, which addStyle then replaces, so these must equal the palette in style.go. Colours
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
