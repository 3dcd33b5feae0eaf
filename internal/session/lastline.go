package session

import "bytes"

// lastLine is an io.Writer that keeps only the last non-empty line written to it. It captures the
// JSON record that a benchmark process prints at the end of its stdout. Lines longer than
// maxRecordLine are discarded.
type lastLine struct {
	current []byte // the incomplete line being written
	last    []byte // the latest complete non-empty line, trimmed
	tooLong bool   // the current line has exceeded maxRecordLine and is being discarded
}

// maxRecordLine is the maximum line length in bytes. Records are far smaller.
const maxRecordLine = 8 << 20

// Write accepts any part of the output: a line may be split across calls. It never fails.
func (l *lastLine) Write(p []byte) (int, error) {
	for unread := p; len(unread) > 0; {
		part, rest, hasNewline := bytes.Cut(unread, []byte("\n"))
		l.extendLine(part)
		if hasNewline {
			l.finishLine()
		}
		unread = rest
	}
	return len(p), nil
}

// extendLine adds part to the current line, or discards the line if it grows too long.
func (l *lastLine) extendLine(part []byte) {
	if len(l.current)+len(part) > maxRecordLine {
		l.tooLong = true
		l.current = l.current[:0]
	}
	if !l.tooLong {
		l.current = append(l.current, part...)
	}
}

// finishLine ends the current line, and saves it unless it is blank.
func (l *lastLine) finishLine() {
	if line := bytes.TrimSpace(l.current); len(line) > 0 {
		l.last = append(l.last[:0], line...)
	}
	l.current = l.current[:0]
	l.tooLong = false
}

// Line returns the last non-empty line, even if the line is not yet terminated by a newline. It
// ends the current line, so call it after the last Write.
func (l *lastLine) Line() []byte {
	l.finishLine()
	return l.last
}
