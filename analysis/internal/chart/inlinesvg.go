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

// theme maps each colour that must change in dark mode to a CSS variable. Figures are drawn in the light colours, which
// addStyle then replaces. Colours that are not listed are legible in both modes.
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
	svgPreamble    = regexp.MustCompile(`(?s)^.*?<svg .*?</desc>\n`)                       // through the description
	svgBackground  = regexp.MustCompile(`(?s)(<g [^>]*>)\s*<path [^>]*/>\s*<path [^>]*/>`) // background and border paths
	svgCoordinates = regexp.MustCompile(` (?:d|x|y|width|height)="[^"]*"`)
	svgLongDecimal = regexp.MustCompile(`-?\d+\.\d{2,}`)
	svgStyle       = regexp.MustCompile(`\s+style="([^"]*)"`)
)

// Draw returns the figure as an SVG element and adds its styles to the sheet. The element has no border and does not name
// the benchmark session, which is left to the page. If there is nothing to draw, Draw returns an *EmptyError.
func (s *Sheet) Draw(f Figure, width vg.Length) (string, error) {
	l, err := layOut(f, width, "")
	if err != nil {
		return "", err
	}
	svg, err := l.svg()
	if err != nil {
		return "", fmt.Errorf("draw %q: %w", l.Title, err)
	}
	// The view box excludes the picture's margins, because the page has its own. Labels at the ends of an axis may extend
	// into them.
	head := fmt.Sprintf(`<svg viewBox="%v %v %.1f %.1f" role="img" aria-label="%s">`, margin.Points(), margin.Points(),
		(width - 2*margin).Points(), (l.totalHeight() - 2*margin).Points(), escaped(l.Title))
	svg = svgPreamble.ReplaceAll(svg, []byte(head))
	svg = svgBackground.ReplaceAll(svg, []byte("$1")) // remove them first, so that their styles are not collected
	svg = svgCoordinates.ReplaceAllFunc(svg, func(attribute []byte) []byte {
		return svgLongDecimal.ReplaceAllFunc(attribute, roundToTenth)
	})
	svg = svgStyle.ReplaceAllFunc(svg, func(attribute []byte) []byte {
		style := string(svgStyle.FindSubmatch(attribute)[1])
		return fmt.Appendf(nil, ` class="p%d"`, s.addStyle(style))
	})
	return string(bytes.TrimSpace(svg)), nil
}

// roundToTenth shortens a coordinate by rounding it to a tenth of a point, which makes no visible difference.
func roundToTenth(text []byte) []byte {
	v, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		return text
	}
	return []byte(strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0"))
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
