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

// Sheet draws pictures into an HTML page, and holds the styles that they share. Its colours are CSS variables, so that the
// pictures follow the light or dark mode of the reader. The zero value is ready to use.
type Sheet struct {
	styles []string // style i belongs to the CSS class "p<i>"
}

// theme lists the colours that change on a dark page, with the names of their CSS variables. All other colours are easy to
// see on both. Figures are drawn in the light colours.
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

var (
	svgPreamble    = regexp.MustCompile(`(?s)^.*?<svg .*?</desc>\n`)                       // with title and description
	svgBackground  = regexp.MustCompile(`(?s)(<g [^>]*>)\s*<path [^>]*/>\s*<path [^>]*/>`) // first the background, then the border
	svgCoordinates = regexp.MustCompile(` (?:d|x|y|width|height)="[^"]*"`)
	svgLongDecimal = regexp.MustCompile(`-?\d+\.\d{2,}`)
	svgStyle       = regexp.MustCompile(`\s+style="([^"]*)"`)
)

// Draw returns the figure as an SVG element for the page, and adds its styles to the sheet. The element has no border. It
// does not name the session, because the page does. If there is nothing to draw, Draw returns an *EmptyError.
func (s *Sheet) Draw(f Figure, width vg.Length) (string, error) {
	l, err := layOut(f, width, "")
	if err != nil {
		return "", err
	}
	svg, err := l.svg()
	if err != nil {
		return "", fmt.Errorf("draw %q: %w", l.Title, err)
	}
	// The view box leaves out the margins, because the page has its own. Labels at the ends of an axis may stand in them.
	head := fmt.Sprintf(`<svg viewBox="%v %v %.1f %.1f" role="img" aria-label="%s">`, margin.Points(), margin.Points(),
		(width - 2*margin).Points(), (l.size() - 2*margin).Points(), escaped(l.Title))
	svg = svgPreamble.ReplaceAll(svg, []byte(head))
	svg = svgBackground.ReplaceAll(svg, []byte("$1")) // before the sheet takes the styles of what is left
	svg = svgCoordinates.ReplaceAllFunc(svg, func(attribute []byte) []byte {
		return svgLongDecimal.ReplaceAllFunc(attribute, roundToTenth)
	})
	svg = svgStyle.ReplaceAllFunc(svg, func(attribute []byte) []byte {
		style := string(svgStyle.FindSubmatch(attribute)[1])
		return fmt.Appendf(nil, ` class="p%d"`, s.addStyle(style))
	})
	return string(bytes.TrimSpace(svg)), nil
}

// roundToTenth rounds a coordinate to a tenth of a point. Nobody can see the difference.
func roundToTenth(text []byte) []byte {
	v, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		return text
	}
	return []byte(strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0"))
}

// addStyle returns the number of the style in the sheet, and adds it if it is new. It replaces colours by their variables.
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

// CSS returns the styles of all pictures drawn so far, and the variables with their colours.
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
