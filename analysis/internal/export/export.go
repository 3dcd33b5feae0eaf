// Package export writes results in the formats of other tools: the Go benchmark format for benchstat, HdrHistogram
// formats, and the lists of a benchmark tracker. It writes only valid trials, and leaves out noisy ones that were
// repeated, because these formats cannot say why a figure is doubtful.
package export

import (
	"fmt"
	"slices"
	"strings"

	"cmp"

	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// Set holds the results to export. A cell holds all trials of one benchmark case on one build, machine and configuration.
type Set struct {
	Cells []cells.Cell
	Names map[string]string // readable names of the cells, by Cell.Key; a cell without one is named by its key
	Runs  map[string]Run    // by the trial's RunID
}

// Run holds what the formats need of a trial beyond its cells.Trial.
type Run struct {
	Delivered   int64 // messages
	StartUnixNs int64 // 0 if unknown
	LengthNs    int64
	HDR         string // histogram of the end-to-end latency: HdrHistogram V2, compressed, base64; "" if there is none
}

// RunOf extracts a Run from the record of a trial. It keeps the histogram only on request, because that is the largest
// part of the record.
func RunOf(r *runrecord.Record, histogram bool) Run {
	run := Run{Delivered: r.Counts.Delivered, LengthNs: r.DurationNs}
	if !r.StartedAt.IsZero() {
		run.StartUnixNs = r.StartedAt.UnixNano()
	}
	if d := r.Latency.EndToEnd; histogram && d != nil && d.HDR != nil {
		run.HDR = strings.Clone(*d.HDR) // otherwise the run would keep the whole record in memory
	}
	return run
}

// column says how the formats write a metric.
type column struct {
	metric       runrecord.Metric
	kind         workload.LatencyKind // latency and queueing delay get columns of their own; "" for other metrics
	benchUnit    string               // in the Go benchmark format; benchstat reads times in ns and prints seconds
	trackerName  string
	trackerUnit  string
	trackerScale float64 // how many of the metric's units make one trackerUnit
}

var columns = []column{
	{runrecord.DeliveredBytesPerSec, "", "B/s", "delivered bytes", "MB/s", 1e6},
	{runrecord.DeliveredMsgsPerSec, "", "msgs/s", "delivered messages", "msg/s", 1},
	{runrecord.CapacityMsgsPerSec, "", "capacity-msgs/s", "capacity", "msg/s", 1},
	{runrecord.CPUSecondsPerGB, "", "cpu-sec/GB", "CPU", "CPU s/GB", 1},
	{runrecord.P50, workload.KindLatency, "p50-latency-ns", "p50", "us", 1e3},
	{runrecord.P99, workload.KindLatency, "p99-latency-ns", "p99", "us", 1e3},
	{runrecord.P50, workload.KindQueueingDelay, "p50-queueing-ns", "p50", "us", 1e3},
	{runrecord.P99, workload.KindQueueingDelay, "p99-queueing-ns", "p99", "us", 1e3},
}

// columnsOf returns the columns of a cell: the metrics of its case, and the message rate of every throughput case.
func columnsOf(c *cells.Cell) []column {
	metrics := c.Case.ComparedMetrics()
	if c.Throughput {
		metrics = append(metrics, runrecord.DeliveredMsgsPerSec)
	}
	var found []column
	for _, col := range columns {
		rightKind := col.kind == "" || col.kind == c.Case.LatencyKind()
		if rightKind && slices.Contains(metrics, col.metric) {
			found = append(found, col)
		}
	}
	return found
}

// names returns the names of the cells, unique among those with valid trials. A build or a cell's id is part of a name only
// if needed to tell cells apart. So a cell normally has the same name in sessions of different builds.
func (s *Set) names() []string {
	names := make([]string, len(s.Cells))
	for i := range s.Cells {
		names[i] = s.caseName(&s.Cells[i])
	}
	s.tellApart(names, func(c *cells.Cell) string { return " build=" + buildID(&c.Build) })
	s.tellApart(names, func(c *cells.Cell) string { return " cell=" + c.ID })
	return names
}

// caseName names what a cell measures. Cells of different builds or settings can have the same name.
func (s *Set) caseName(c *cells.Cell) string {
	name := cmp.Or(s.Names[c.Key], c.Key)
	if c.Arm != "" { // the side of a comparison
		name += " arm=" + c.Arm
	}
	return c.Qualify(name)
}

// tellApart appends textOf(cell) to each name that several cells share, if that text differs between them.
func (s *Set) tellApart(names []string, textOf func(*cells.Cell) string) {
	texts := map[string][]string{} // by name: the different texts of its cells
	for i, name := range names {
		if s.Cells[i].N == 0 {
			continue // cells without valid trials are not exported
		}
		if text := textOf(&s.Cells[i]); !slices.Contains(texts[name], text) {
			texts[name] = append(texts[name], text)
		}
	}
	for i, name := range names {
		if len(texts[name]) > 1 {
			names[i] += textOf(&s.Cells[i])
		}
	}
}

// buildID returns the beginning of the most exact id that is known of a build.
func buildID(b *runrecord.Build) string {
	for _, id := range []*string{b.TreeDigest, b.BinarySHA256, b.Commit} {
		if id != nil && *id != "" {
			return (*id)[:min(len(*id), 9)]
		}
	}
	return "unknown"
}

// oneWord converts a name to one word: "payload=256 batch=1" becomes payload=256/batch=1 if the separator is "/".
func oneWord(name, separator string) string {
	return strings.Map(func(r rune) rune {
		if r <= ' ' || r == 0x7f || r == ',' { // control characters and commas
			return '_'
		}
		return r
	}, strings.Join(strings.Fields(name), separator))
}

// sourceText names the measured source code by its commit and the digest of its files.
func sourceText(c *cells.Cell) string {
	dirty := ""
	if optional.OrZero(c.Build.Dirty) { // the source had changes that are in no commit
		dirty = "-DIRTY"
	}
	return fmt.Sprintf("commit %s%s tree %s", optional.Text(c.Build.Commit), dirty, optional.Text(c.Build.TreeDigest))
}
