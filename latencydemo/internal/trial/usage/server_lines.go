package usage

import (
	"bytes"
	"hash/crc32"
	"regexp"
	"strings"
	"sync"
	"time"
	"unicode"

	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/role"
)

const (
	maxKeptLines = 8192
	lineKinds    = 1024    // kinds are hashed, so that thinning always frees room
	maxLineBytes = 8 << 10 // that are read of a line; it is cut shorter only after its secrets are hidden
	maxLineWidth = 400     // that is kept
	maxKindBytes = 200     // that decide the kind
)

// LineLog keeps the lines that a server prints, with their times of arrival. When it is full, it keeps only the first line of
// each kind in each period, and doubles the period as often as necessary. So a rare line survives among millions of others, and
// the frequent ones cover the whole run.
//
// The zero value is an empty log. It is safe for concurrent use.
type LineLog struct {
	mu         sync.Mutex
	unfinished []byte
	lines      []loggedLine
	latest     [lineKinds]int // for each kind, the position of its last line in lines, plus 1
	period     time.Duration  // 0 until the log has been full
}

type loggedLine struct {
	role.PrintedLine // without At
	at               time.Time
}

// Write never fails.
func (l *LineLog) Write(p []byte) (int, error) {
	l.writeAt(p, time.Now())
	return len(p), nil
}

func (l *LineLog) writeAt(p []byte, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for part := range bytes.Lines(p) {
		l.unfinished = append(l.unfinished, part[:min(len(part), maxLineBytes-len(l.unfinished))]...)
		if part[len(part)-1] != '\n' {
			break
		}
		if text := bytes.TrimSpace(l.unfinished); len(text) > 0 {
			if line := (loggedLine{role.PrintedLine{Kind: kindOf(text)}, now}); !l.joinsPrevious(line) {
				line.Text = phrase.Cut(printable(secret.HideOutput(string(text))), maxLineWidth)
				l.keep(line)
			}
		}
		l.unfinished = l.unfinished[:0]
		for len(l.lines) >= maxKeptLines {
			l.thin()
		}
	}
}

// joinsPrevious counts line with the last one of its kind, and returns true, if both are of one period.
func (l *LineLog) joinsPrevious(line loggedLine) bool {
	if l.period == 0 || l.latest[line.Kind] == 0 {
		return false
	}
	first, previous := l.lines[0].at, &l.lines[l.latest[line.Kind]-1]
	if previous.at.Sub(first)/l.period != line.at.Sub(first)/l.period {
		return false
	}
	previous.More += 1 + line.More
	return true
}

func (l *LineLog) keep(line loggedLine) {
	l.lines = append(l.lines, line)
	l.latest[line.Kind] = len(l.lines)
}

// thin doubles the period.
func (l *LineLog) thin() {
	all := l.lines
	l.period, l.lines = max(time.Millisecond, 2*l.period), all[:0]
	clear(l.latest[:])
	for _, line := range all {
		if !l.joinsPrevious(line) {
			l.keep(line)
		}
	}
	clear(all[len(l.lines):])
}

// Lines returns the finished lines in their order, with times on c.
func (l *LineLog) Lines(c *clock.Clock) []role.PrintedLine {
	l.mu.Lock()
	defer l.mu.Unlock()
	var lines []role.PrintedLine
	for _, line := range l.lines {
		line.At = c.At(line.at)
		lines = append(lines, line.PrintedLine)
	}
	return lines
}

// kindOf hashes the words of a line that have no digit.
func kindOf(line []byte) uint16 {
	var hash uint32
	separates := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	for word := range bytes.FieldsFuncSeq(line[:min(len(line), maxKindBytes)], separates) {
		if !bytes.ContainsFunc(word, unicode.IsDigit) {
			hash = crc32.Update(hash, crc32.IEEETable, word)
		}
	}
	return uint16(hash % lineKinds)
}

var colourCode = regexp.MustCompile("\x1b\\[[0-9;]*[A-Za-z]")

// printable returns text as valid UTF-8 that cannot steer a terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return '?'
		}
		return r
	}, strings.ToValidUTF8(colourCode.ReplaceAllString(text, ""), "?"))
}
