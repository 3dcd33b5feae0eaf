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

// WriteBench writes the results in the Go benchmark format (golang.org/design/14313-benchmark-format) and returns the number
// of result lines. Each trial gets its own line, because benchstat needs the individual samples. The iteration count is the
// number of delivered messages:
//
//	BenchmarkFelix/payload=4096/batch=64 90000 1.5e+08 B/s 2.1 cpu-sec/GB
//
// Host and toolchain are written as configuration lines. Benchstat makes one table per configuration, so it never mixes hosts.
// The commit is only a comment, because benchstat would otherwise put each commit in a separate table too.
func (s *Set) WriteBench(w io.Writer) (lines int, err error) {
	b := bufio.NewWriter(w)
	s.writeBenchUnits(b)
	names := s.names()
	// A header line applies until it is replaced, so write it only when it changes.
	var lastHost, lastToolchain, lastSource string
	for i := range s.Cells {
		c := &s.Cells[i] // the trials of one benchmark case
		if text := "host: " + optional.Text(&c.Host); text != lastHost {
			lastHost = text
			fmt.Fprintln(b, text)
		}
		if text := "go: " + optional.Text(&c.Build.Go) + "\nquic-go: " + optional.Text(c.Build.QuicGo); text != lastToolchain {
			lastToolchain = text
			fmt.Fprintln(b, text)
		}
		if text := "# " + sourceText(c); text != lastSource {
			lastSource = text
			fmt.Fprintln(b, text)
		}
		benchName := "BenchmarkFelix/" + trailingNumber.ReplaceAllString(oneWord(names[i], "/"), "${0}_")
		for j := range c.Trials {
			t := &c.Trials[j]
			if !t.Used() { // invalid, or superseded by a rerun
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

// writeBenchUnits declares for each unit whether higher or lower values are better. Otherwise benchstat would guess.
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

// benchFigures formats the measurements of a trial as " 1.5e+08 B/s 2.1 cpu-sec/GB". It returns "" if there are none.
func benchFigures(c *cells.Cell, t *cells.Trial) string {
	text := ""
	for _, col := range columnsOf(c) {
		if value, ok := t.Value(col.metric); ok {
			text += " " + strconv.FormatFloat(value, 'g', -1, 64) + " " + col.benchUnit
		}
	}
	return text
}

// trailingNumber matches "-NUMBER" at the end of a name. Benchstat would mistake the number for GOMAXPROCS and hide it, so
// WriteBench appends "_" to such names.
var trailingNumber = regexp.MustCompile(`-[0-9]+$`)
