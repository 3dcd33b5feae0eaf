package export

import (
	"bufio"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// WriteBench writes the results in the Go benchmark format, which benchstat reads, and returns the
// number of result lines. See golang.org/design/14313-benchmark-format.
//
// Each trial gets its own line, because benchstat needs the individual samples. The iteration count is
// the number of delivered messages:
//
//	BenchmarkFelix/payload=4096/batch=64 90000 1.5e+08 B/s 2.1 cpu-sec/GB
func (s *Set) WriteBench(w io.Writer) (lines int, err error) {
	b := bufio.NewWriter(w)
	s.writeBenchUnits(b)
	var header benchHeader
	hosts := runrecord.HostSet{}
	for i, name := range s.uniqueNames() {
		c := &s.Cells[i]
		previous := header
		header = s.benchHeaderOf(c, hosts.Key(c.Host))
		header.writeChanges(b, previous)
		lines += s.writeBenchTrials(b, c, benchName(c.Case.System, name))
	}
	return lines, b.Flush()
}

// benchHeader holds the lines that describe the results below them.
//
// Host and toolchain are configuration lines. Benchstat makes one table per configuration, so it never
// mixes hosts. The source and its libraries are only a comment, or each commit would get a table of its own too.
type benchHeader struct {
	host, toolchain, source string
}

func (s *Set) benchHeaderOf(c *bycase.MeasuredCase, host runrecord.HostID) benchHeader {
	h := benchHeader{
		host:      "host: " + optional.Text(new(host.String())),
		toolchain: "go: " + optional.Text(&c.Build.Go),
		source:    "# " + s.sourceText(c),
	}
	if c.Case.System == workload.SystemFelix {
		h.source += ", quic-go " + optional.Text(c.Build.QuicGo)
	}
	return h
}

// BenchstatTrials is the number of values from which benchstat gives a median its 95 % interval.
const BenchstatTrials = 6

// TooFewForBenchstat returns the number of exported cases for which benchstat will show no interval.
func (s *Set) TooFewForBenchstat() (cases int) {
	for i := range s.Cells {
		if n := s.Cells[i].N; n > 0 && n < BenchstatTrials {
			cases++
		}
	}
	return cases
}

// writeChanges writes only what differs from the previous header: a line applies until it is replaced.
func (h benchHeader) writeChanges(b *bufio.Writer, previous benchHeader) {
	if h.host != previous.host {
		fmt.Fprintln(b, h.host)
	}
	if h.toolchain != previous.toolchain {
		fmt.Fprintln(b, h.toolchain)
	}
	if h.source != previous.source {
		fmt.Fprintln(b, h.source)
	}
}

// writeBenchTrials writes a result line for each usable trial of c, and returns the number of lines.
func (s *Set) writeBenchTrials(b *bufio.Writer, c *bycase.MeasuredCase, name string) (lines int) {
	columns := s.columnsOf(c)
	for i := range c.Trials {
		t := &c.Trials[i]
		if !t.Used() { // invalid, or superseded by a rerun
			continue
		}
		figures := benchFigures(columns, t)
		if len(figures) == 0 {
			continue
		}
		iterations := max(1, s.Runs[t.RunID].Delivered)
		fmt.Fprintf(b, "%s %d %s\n", name, iterations, strings.Join(figures, " "))
		lines++
	}
	return lines
}

// writeBenchUnits declares for each unit whether higher or lower values are better. Otherwise
// benchstat would guess.
func (s *Set) writeBenchUnits(b *bufio.Writer) {
	used := map[column]bool{}
	for i := range s.Cells {
		for _, col := range s.columnsOf(&s.Cells[i]) {
			used[col] = true
		}
	}
	for _, col := range columns() {
		if used[col] {
			fmt.Fprintf(b, "Unit %s better=%s\n", col.BenchUnit, col.metric.Better())
		}
	}
}

// benchFigures formats each measurement of a trial with its unit, as "1.5e+08 B/s".
func benchFigures(columns []column, t *bycase.Trial) []string {
	var figures []string
	for _, col := range columns {
		if value, ok := t.Value(col.metric); ok && !t.Obscured(col.metric) {
			figures = append(figures, strconv.FormatFloat(value, 'g', -1, 64)+" "+col.BenchUnit)
		}
	}
	return figures
}

// benchName turns the cell name "payload=4096 batch=64" of Redis into "BenchmarkRedis/payload=4096/batch=64".
func benchName(system workload.System, cellName string) string {
	word := system.String() // begins with a letter, which the format wants in upper case
	name := "Benchmark" + strings.ToUpper(word[:1]) + word[1:] + "/" + oneWord(cellName, "/")
	if gomaxprocsSuffix.MatchString(name) {
		name += "_" // or benchstat would take the number for GOMAXPROCS and hide it
	}
	return name
}

var gomaxprocsSuffix = regexp.MustCompile(`-[0-9]+$`)
