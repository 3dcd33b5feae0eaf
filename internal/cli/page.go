package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"
)

// PageWidth is the column at which a Page wraps its lines.
const PageWidth = 100

// labelWidth is the length of the longest label, "INVALID RUN".
const labelWidth = 11

// Page lays out a command's report for the terminal, with labels in the left column and text in the right:
//
//	valid       115 us   median latency of 10000 messages
type Page struct {
	// Wide disables wrapping at PageWidth.
	Wide   bool
	colour bool
	lines  []string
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

// toneCodes maps each Tone to an ANSI escape sequence. The colours come from the terminal's own palette, so they suit its
// background.
var toneCodes = map[Tone]string{Plain: "\x1b[2m", Good: "\x1b[1;32m", Doubtful: "\x1b[33m", Bad: "\x1b[1;31m"}

const (
	boldCode  = "\x1b[1m"
	resetCode = "\x1b[0m"
)

// Line adds a line. An empty label continues the line above.
func (p *Page) Line(label, format string, args ...any) {
	p.add(Plain, label, "", fmt.Sprintf(format, args...))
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
	if figure != "" {
		text = figure + "   " + text
	}
	lines := p.wrap(text)
	column := fmt.Sprintf("%-*s", labelWidth, label)
	if p.colour {
		if label != "" {
			column = toneCodes[t] + column + resetCode
		}
		if rest, ok := strings.CutPrefix(lines[0], figure); figure != "" && ok { // a figure that was wrapped is not made bold
			lines[0] = boldCode + figure + resetCode + rest
		}
	}
	for _, line := range lines {
		p.lines = append(p.lines, strings.TrimRight(column+" "+line, " "))
		column = strings.Repeat(" ", labelWidth) // only the first line has the label
	}
}

// wrap breaks text at spaces, so that each line fits beside the label. A word that is too long stays whole.
func (p *Page) wrap(text string) []string {
	const width = PageWidth - labelWidth - 1
	var lines []string
	text = strings.ToValidUTF8(text, "?") // a conversion to runes would lengthen invalid bytes
	for !p.Wide && utf8.RuneCountInString(text) > width {
		prefix := string([]rune(text)[:width+1]) // one extra character, which may be a space right after a full line
		space := strings.LastIndexByte(prefix, ' ')
		if space <= 0 { // the first word is too long
			space = strings.IndexByte(text, ' ')
		}
		if space < 0 { // the overlong word is also the last word
			break
		}
		lines = append(lines, strings.TrimRight(text[:space], " "))
		text = strings.TrimLeft(text[space:], " ")
	}
	return append(lines, text)
}

// Limit truncates the page to n lines. If lines are cut, the last line gives their number, followed by hint, which should tell
// the user how to see the rest.
func (p *Page) Limit(n int, hint string) {
	if len(p.lines) <= n {
		return
	}
	kept := n - 1 // the last line is the note
	missing := len(p.lines) - kept
	p.lines = p.lines[:kept]
	p.Line("", "… and %d more lines: %s", missing, hint)
}

// String returns the page with its line breaks.
func (p *Page) String() string {
	if len(p.lines) == 0 {
		return ""
	}
	return strings.Join(p.lines, "\n") + "\n"
}

// hasColours reports whether w is a colour terminal and the user has not disabled colour (https://no-color.org).
func hasColours(w io.Writer) bool {
	return terminal(w) != nil && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// terminal returns the terminal to which w writes, directly or through an Output. It returns nil if w is not a terminal.
func terminal(w io.Writer) *os.File {
	if o, ok := w.(*Output); ok {
		w = o.w
	}
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return nil
}
