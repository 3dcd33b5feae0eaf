package failures

import (
	"fmt"
	"io"
	"os"
	"regexp"
)

const progressPrefix = "progress="

var progressLine = regexp.MustCompile(`(?m)^` + progressPrefix + `([^\r\n]*)\r?(\n|\z)`)

// WriteProgress marks a line about a long trial for a program that runs this latencydemo, which passes it on at once. It writes the
// line only if OverrunEnv is set, and reports whether it has.
func WriteProgress(stderr io.Writer, text string) bool {
	if os.Getenv(OverrunEnv) == "" {
		return false
	}
	fmt.Fprintf(stderr, "%s%s\n", progressPrefix, text)
	return true
}

// ParseProgress reads a line of WriteProgress.
func ParseProgress(line []byte) (text string, ok bool) {
	if match := progressLine.FindSubmatch(line); match != nil {
		return string(match[1]), true
	}
	return "", false
}

// WithoutProgress takes the lines of WriteProgress out of the output of a latencydemo.
func WithoutProgress(output []byte) []byte { return progressLine.ReplaceAll(output, nil) }
