package display

import (
	"io"
	"os"
	"strconv"
	"sync/atomic"
)

// Columns is the width of text that goes to a pipe or a file.
const Columns = 100

// Bounds of Width. In fewer columns, a label leaves no room for its text.
const (
	leastColumns = 60
	mostColumns  = 1000
)

var chosenWidth atomic.Int64 // 0 means Columns

// Width returns the number of columns that a line may take. It is Columns unless FitTo has chosen another.
func Width() int {
	if width := chosenWidth.Load(); width > 0 {
		return int(width)
	}
	return Columns
}

// FitTo sets Width for the rest of the process: to the environment variable COLUMNS if that is a positive number, else to
// the width of stdout if that is a terminal, and else to Columns. A command calls it when it starts.
func FitTo(stdout io.Writer) {
	width, err := strconv.Atoi(os.Getenv("COLUMNS"))
	if terminal := Terminal(stdout); terminal != nil && (err != nil || width <= 0) {
		width, _, err = TerminalSize(terminal)
	}
	if err != nil || width <= 0 {
		width = Columns
	}
	chosenWidth.Store(int64(min(max(width, leastColumns), mostColumns)))
}
