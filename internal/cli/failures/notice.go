package failures

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"felix/internal/small/secret"
)

const noticePrefix = "latencydemo: note: "

var noticeLine = regexp.MustCompile(`(?m)^` + noticePrefix + `([^\r\n]*)\r?(\n|\z)`)

// WriteNotice writes a line that cannot wait for the record. A program that runs this latencydemo passes it on at once.
func WriteNotice(stderr io.Writer, text string) {
	fmt.Fprintf(stderr, "%s%s\n", noticePrefix, strings.ReplaceAll(secret.Hide(text), "\n", "; "))
}

// ParseNotice reads a line of WriteNotice.
func ParseNotice(line []byte) (text string, ok bool) {
	if match := noticeLine.FindSubmatch(line); match != nil {
		return string(match[1]), true
	}
	return "", false
}
