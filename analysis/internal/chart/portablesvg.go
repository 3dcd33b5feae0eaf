package chart

import (
	"bytes"
	"fmt"
	"html"
	"regexp"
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
