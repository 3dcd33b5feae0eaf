package cli

import (
	"io"
	"os"

	"golang.org/x/term"
)

// hasColours reports whether w is a colour terminal and the user has not disabled colour
// (https://no-color.org).
func hasColours(w io.Writer) bool {
	return terminal(w) != nil && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// terminal returns the terminal to which w writes, directly or through an Output.
// It returns nil if w is not a terminal.
func terminal(w io.Writer) *os.File {
	if o, ok := w.(*Output); ok {
		w = o.w
	}
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return nil
}
