package export

import (
	"bufio"
	"fmt"
	"io"
	"regexp"
	"strconv"

	"felix/internal/cells"
	"felix/internal/optional"
)

// WriteBench writes the Go benchmark format (golang.org/design/14313-benchmark-format). It writes one line per trial,
// because benchstat needs the single values, and returns the number of these lines. An iteration is a delivered message.
//
// Host and toolchain are configuration lines. Benchstat makes a table for each configuration, so it never mixes hosts.
// The commit is only a comment, because benchstat would separate commits too.
func (s *Set) WriteBench(w io.Writer) (lines int, err error) {
	b := bufio.NewWriter(w)
	s.writeBenchUnits(b)
	names := s.names()
	var host, toolchain, source string // the last lines of these kinds, which hold until the next one
	for i := range s.Cells {
		c := &s.Cells[i]
		if text := "host: " + optional.Text(&c.Host); text != host {
			host = text
			fmt.Fprintln(b, text)
		}
		if text := "go: " + optional.Text(&c.Build.Go) + "\nquic-go: " + optional.Text(c.Build.QuicGo); text != toolchain {
			toolchain = text
			fmt.Fprintln(b, text)
		}
		if text := "# " + sourceText(c); text != source {
			source = text
			fmt.Fprintln(b, text)
		}
		benchName := "BenchmarkFelix/" + finalNumber.ReplaceAllString(oneWord(names[i], "/"), "${0}_")
		for j := range c.Trials {
			t := &c.Trials[j]
			if !t.Used() { // it is not valid, or was repeated
				continue
			}
			if figures := benchFigures(c, t); figures != "" {
				fmt.Fprintf(b, "%s %d%s\n", benchName, max(1, s.Runs[t.RunID].Delivered), figures)
				lines++
			}
		}
	}
	return lines, b.Flush()
}

// writeBenchUnits tells for each unit whether higher or lower is better. Otherwise benchstat would guess.
func (s *Set) writeBenchUnits(b *bufio.Writer) {
	used := map[column]bool{}
	for i := range s.Cells {
		for _, col := range columnsOf(&s.Cells[i]) {
			used[col] = true
		}
	}
	for _, col := range columns {
		if used[col] {
			fmt.Fprintf(b, "Unit %s better=%s\n", col.benchUnit, col.metric.Better())
		}
	}
}

// benchFigures returns the figures of a trial with their units, as " 1.5e+08 B/s 2.1 cpu-sec/GB". It returns "" if the trial
// has none.
func benchFigures(c *cells.Cell, t *cells.Trial) string {
	text := ""
	for _, col := range columnsOf(c) {
		if value, ok := t.Value(col.metric); ok {
			text += " " + strconv.FormatFloat(value, 'g', -1, 64) + " " + col.benchUnit
		}
	}
	return text
}

// finalNumber matches "-NUMBER" at the end of a name. Benchstat would take the number for GOMAXPROCS and hide it, so such a name
// gets a "_" at its end.
var finalNumber = regexp.MustCompile(`-[0-9]+$`)
