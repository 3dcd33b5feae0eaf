package session

import "bytes"

// lastLine is an io.Writer that keeps only the last non-empty line written to it. It captures the JSON record that a
// benchmark process prints at the end of its stdout. Lines longer than maxRecordLine are discarded.
type lastLine struct {
	current []byte // the incomplete line being written
	last    []byte // the latest complete non-empty line, trimmed
	tooLong bool   // the current line has exceeded maxRecordLine and is being discarded
}

// maxRecordLine is the maximum line length in bytes. Records are far smaller.
const maxRecordLine = 8 << 20

func (l *lastLine) Write(p []byte) (int, error) {
	n := len(p)
	for len(p) > 0 {
		part, rest, hasNewline := bytes.Cut(p, []byte("\n"))
		if len(l.current)+len(part) > maxRecordLine {
			l.tooLong, l.current = true, l.current[:0]
		}
		if !l.tooLong {
			l.current = append(l.current, part...)
		}
		if hasNewline {
			l.finishLine()
		}
		p = rest
	}
	return n, nil
}

// finishLine ends the current line, and saves it unless it is blank.
func (l *lastLine) finishLine() {
	if line := bytes.TrimSpace(l.current); len(line) > 0 {
		l.last = append(l.last[:0], line...)
	}
	l.current, l.tooLong = l.current[:0], false
}

// Line returns the last non-empty line, even if the line is not yet terminated by a newline.
func (l *lastLine) Line() []byte {
	l.finishLine()
	return l.last
}
