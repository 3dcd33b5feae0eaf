package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"felix/internal/show/display"
)

// Live is a status at the bottom of a terminal, such as a progress bar or a table, that is redrawn in
// place. Ordinary lines, written with Println, scroll above the status. If the output is not
// a terminal, only the ordinary lines are written.
//
// A Live is safe for concurrent use. It does not report write errors.
type Live struct {
	out      io.Writer
	terminal *os.File // nil if out is not a terminal

	mu    sync.Mutex
	lines []string // of the current status; guarded by mu
}

// NewLive returns a Live that writes to w. The status line is initially empty.
func NewLive(w io.Writer) *Live { return &Live{out: w, terminal: display.Terminal(w)} }

// Shown reports whether the output is a terminal, and so can show the status line.
func (l *Live) Shown() bool { return l.terminal != nil }

// ANSI sequences.
const (
	clearLine = "\r\x1b[K" // moves the cursor to the first column, and erases the line
	lineUp    = "\x1b[A"
)

// Show replaces the status with text, as far as that fits the terminal. An empty text removes the status.
func (l *Live) Show(text string) {
	if l.terminal == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	lines, same := l.fit(strings.Split(text, "\n")), 0
	for same < min(len(lines), len(l.lines))-1 && lines[same] == l.lines[same] { // drawing takes CPU time from a running trial
		same++
	}
	fmt.Fprint(l.terminal, l.eraseFrom(same)+strings.Join(lines[same:], "\n"))
	if l.lines = lines; text == "" {
		l.lines = nil
	}
}

// eraseFrom returns what erases the status from one of its lines on, and leaves the cursor there.
func (l *Live) eraseFrom(line int) string {
	return clearLine + strings.Repeat(lineUp+clearLine, max(0, len(l.lines)-1-line))
}

// fit keeps the last lines and their beginnings, because what has wrapped or scrolled cannot be erased.
func (l *Live) fit(lines []string) []string {
	width, height, err := display.TerminalSize(l.terminal)
	if err != nil || width <= 0 {
		return lines // the size is unknown
	}
	for i, line := range lines {
		if runes := []rune(line); len(runes) >= width {
			lines[i] = string(runes[:width-1])
		}
	}
	return lines[max(0, len(lines)-max(1, height-1)):]
}

// Println writes an ordinary line above the status.
func (l *Live) Println(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lines == nil {
		fmt.Fprintln(l.out, text)
		return
	}
	fmt.Fprint(l.out, l.eraseFrom(0)+text+"\n"+strings.Join(l.lines, "\n"))
}
