package display

import (
	"fmt"
	"io"
	"math"
	"os"
	"strings"

	"golang.org/x/term"
)

// Widths of the left column of a Page, without and with the gap after it.
const (
	labelWidth = len("INVALID RUN") // the longest label
	entryStart = labelWidth + len(" ")
)

// Page lays out a command's report for the terminal, with labels in the left column and text in
// the right:
//
//	valid       115 us   median latency of 10000 messages
type Page struct {
	// Wide disables wrapping at Width.
	Wide bool

	colour  bool
	lines   []string
	entries []entrySpan
	weight  Weight // of the entries that are being added
	extra   int    // lines that only a Width below Columns has caused
}

// NewPage returns an empty page for w. The page uses colour if w is a terminal that supports colour.
func NewPage(w io.Writer) *Page { return &Page{colour: hasColours(w)} }

// Tone classifies a line as good or bad news, and selects the colour of its label.
type Tone int

const (
	Plain Tone = iota
	Good
	Doubtful
	Bad
)

// toneCodes maps each Tone to an ANSI escape sequence. The colours come from the terminal's own
// palette, so they suit its background.
var toneCodes = map[Tone]string{
	Plain:    "\x1b[2m",    // faint
	Good:     "\x1b[1;32m", // bold green
	Doubtful: "\x1b[33m",   // yellow
	Bad:      "\x1b[1;31m", // bold red
}

const (
	boldCode  = "\x1b[1m"
	resetCode = "\x1b[0m"
)

// Line adds a line. An empty label continues the line above.
func (p *Page) Line(label, format string, args ...any) {
	p.add(Plain, label, "", fmt.Sprintf(format, args...))
}

// Command is Line for a text that ends with a command, which is broken so that a shell joins it again.
func (p *Page) Command(label, text string) {
	if p.Wide {
		p.Line(label, "%s", text)
		return
	}
	text = strings.ToValidUTF8(text, "?")
	lines := WrapCommand(text, entryStart)
	p.entries = append(p.entries, entrySpan{first: len(p.lines), lines: len(lines), weight: p.weight})
	p.addRow(p.labelColumn(Plain, label), lines[0])
	p.lines = append(p.lines, lines[1:]...)
}

// Toned adds a line with a coloured label.
func (p *Page) Toned(t Tone, label, format string, args ...any) {
	p.add(t, label, "", fmt.Sprintf(format, args...))
}

// Verdict adds a line whose text begins with its most important figure, in bold.
func (p *Page) Verdict(t Tone, label, figure, format string, args ...any) {
	p.add(t, label, figure, fmt.Sprintf(format, args...))
}

// add wraps, colours and appends one entry. The figure is optional.
func (p *Page) add(t Tone, label, figure, text string) {
	entry := text
	if figure != "" {
		entry = figure + "   " + text
	}
	entry = strings.ToValidUTF8(entry, "?")
	lines := []string{entry}
	if !p.Wide {
		lines = WrapWords(entry, Width()-entryStart)
		p.extra += max(0, len(lines)-len(WrapWords(entry, Columns-entryStart)))
	}

	p.entries = append(p.entries, entrySpan{first: len(p.lines), lines: len(lines), weight: p.weight})
	p.addRow(p.labelColumn(t, label), p.boldPrefix(lines[0], figure))
	for _, line := range lines[1:] {
		p.addRow(strings.Repeat(" ", labelWidth), line)
	}
}

func (p *Page) addRow(left, right string) {
	p.lines = append(p.lines, strings.TrimRight(left+" "+right, " "))
}

// labelColumn pads a label to labelWidth, and colours it if the page uses colour.
func (p *Page) labelColumn(t Tone, label string) string {
	padded := fmt.Sprintf("%-*s", labelWidth, label)
	if !p.colour || label == "" {
		return padded
	}
	return toneCodes[t] + padded + resetCode
}

// boldPrefix makes the figure at the start of line bold, if the page uses colour.
func (p *Page) boldPrefix(line, figure string) string {
	if !p.colour || figure == "" {
		return line
	}
	rest, found := strings.CutPrefix(line, figure)
	if !found { // the figure itself was wrapped
		return line
	}
	return boldCode + figure + resetCode + rest
}

// String returns the page with its line breaks.
func (p *Page) String() string {
	if len(p.lines) == 0 {
		return ""
	}
	return strings.Join(p.lines, "\n") + "\n"
}

// Blocks draws values as a sparkline: a one-line bar chart with one Unicode block character per value. The bars are scaled so
// that the largest value has the full height. Zero, negative and unknown (NaN) values are drawn as spaces.
func Blocks(values []float64) string {
	const heights = "▁▂▃▄▅▆▇█"
	blocks := []rune(heights)
	maxValue := 0.0
	for _, v := range values {
		if v > maxValue && !math.IsInf(v, 0) {
			maxValue = v
		}
	}
	var b strings.Builder
	for _, v := range values {
		if v <= 0 || math.IsNaN(v) {
			b.WriteByte(' ')
			continue
		}
		share := min(v/maxValue, 1)                            // v may be infinite
		height := int(math.Ceil(share * float64(len(blocks)))) // at least 1, so that small values stay visible
		b.WriteRune(blocks[height-1])
	}
	return b.String()
}

// Bar draws a progress bar of length characters. The share is the completed fraction, and is clamped to [0, 1].
func Bar(share float64, length int) string {
	filled := int(min(max(share, 0), 1) * float64(length))
	return strings.Repeat("━", filled) + strings.Repeat("─", length-filled)
}

// hasColours reports whether w is a colour terminal and the user has not disabled colour
// (https://no-color.org).
func hasColours(w io.Writer) bool {
	return Terminal(w) != nil && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// Terminal returns the terminal to which w writes, directly or through a writer with Unwrap.
// It returns nil if w is not a terminal.
func Terminal(w io.Writer) *os.File {
	if o, ok := w.(interface{ Unwrap() io.Writer }); ok {
		w = o.Unwrap()
	}
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return nil
}

// TerminalSize returns the numbers of columns and rows of a terminal.
func TerminalSize(terminal *os.File) (width, height int, err error) {
	return term.GetSize(int(terminal.Fd()))
}
