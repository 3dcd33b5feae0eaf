// Package export writes benchmark results in the formats of other tools: the Go benchmark format for benchstat, HdrHistogram
// percentile files and logs, and the JSON lists of github-action-benchmark.
//
// These formats cannot mark a value as doubtful, so invalid trials are omitted, as are noisy trials that were rerun.
package export

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// Set holds the results to export. A cell holds all trials of one benchmark case on one build, machine and configuration.
type Set struct {
	Cells []cells.Cell
	Names map[string]string // display names, keyed by Cell.Key; the key itself is the fallback
	Runs  map[string]Run    // keyed by Trial.RunID
}

// Run holds the per-trial data that the exporters need and cells.Trial lacks.
type Run struct {
	Delivered   int64  // number of delivered messages
	StartUnixNs int64  // 0 if unknown
	LengthNs    int64  // duration of the trial
	HDR         string // histogram of the end-to-end latency: HdrHistogram V2, compressed, base64; "" if there is none
}

// RunOf extracts a Run from the record of a trial. The histogram is the largest part of a record, so it is copied only if
// keepHistogram is set.
func RunOf(r *runrecord.Record, keepHistogram bool) Run {
	run := Run{Delivered: r.Counts.Delivered, LengthNs: r.DurationNs}
	if !r.StartedAt.IsZero() {
		run.StartUnixNs = r.StartedAt.UnixNano()
	}
	if d := r.Latency.EndToEnd; keepHistogram && d != nil && d.HDR != nil {
		run.HDR = strings.Clone(*d.HDR) // otherwise the run would keep the whole record in memory
	}
	return run
}

// column gives the name and unit of one metric in each output format.
type column struct {
	metric       runrecord.Metric
	kind         workload.LatencyKind // latency and queueing delay get columns of their own; "" for other metrics
	benchUnit    string               // in the Go benchmark format; benchstat reads times in ns and prints seconds
	trackerName  string               // name in github-action-benchmark
	trackerUnit  string               // unit in github-action-benchmark
	trackerScale float64              // divisor that converts the metric to trackerUnit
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

// columnsOf returns the columns to export for a cell: the metrics by which its case is compared, plus the message rate if the
// case measures throughput.
func columnsOf(c *cells.Cell) []column {
	metrics := c.Case.ComparedMetrics()
	if c.Throughput {
		metrics = append(metrics, runrecord.DeliveredMsgsPerSec)
	}
	var found []column
	for _, col := range columns {
		kindMatches := col.kind == "" || col.kind == c.Case.LatencyKind()
		if kindMatches && slices.Contains(metrics, col.metric) {
			found = append(found, col)
		}
	}
	return found
}

// names returns one name per cell, unique among the cells with valid trials. The build id or cell id is appended only to
// resolve a conflict, so a cell normally keeps its name from build to build.
func (s *Set) names() []string {
	names := make([]string, len(s.Cells))
	for i := range s.Cells {
		names[i] = s.caseName(&s.Cells[i])
	}
	s.disambiguate(names, func(c *cells.Cell) string { return " build=" + buildID(&c.Build) })
	s.disambiguate(names, func(c *cells.Cell) string { return " cell=" + c.ID })
	return names
}

// caseName names what a cell measures. Cells of different builds or settings can have the same name.
func (s *Set) caseName(c *cells.Cell) string {
	name := cmp.Or(s.Names[c.Key], c.Key)
	if c.Arm != "" { // the side of an A/B comparison, such as "base" or "head"
		name += " arm=" + c.Arm
	}
	return c.Qualify(name)
}

// disambiguate appends suffixOf(cell) to each name that several cells share, provided that their suffixes are not all equal.
func (s *Set) disambiguate(names []string, suffixOf func(*cells.Cell) string) {
	suffixes := map[string][]string{} // distinct suffixes per name
	for i, name := range names {
		if s.Cells[i].N == 0 {
			continue // cells without valid trials are not exported
		}
		if suffix := suffixOf(&s.Cells[i]); !slices.Contains(suffixes[name], suffix) {
			suffixes[name] = append(suffixes[name], suffix)
		}
	}
	for i, name := range names {
		if len(suffixes[name]) > 1 {
			names[i] += suffixOf(&s.Cells[i])
		}
	}
}

// buildID returns a short prefix of the most specific id known for a build.
func buildID(b *runrecord.Build) string {
	const shortIDLen = 9
	for _, id := range []*string{b.TreeDigest, b.BinarySHA256, b.Commit} {
		if id != nil && *id != "" {
			return (*id)[:min(len(*id), shortIDLen)]
		}
	}
	return "unknown"
}

// oneWord replaces the spaces in a name with separator, and control characters and commas with "_". With the separator "/",
// "payload=256 batch=1" becomes "payload=256/batch=1".
func oneWord(name, separator string) string {
	joined := strings.Join(strings.Fields(name), separator)
	return strings.Map(func(r rune) rune {
		if r <= ' ' || r == 0x7f || r == ',' { // control characters and commas
			return '_'
		}
		return r
	}, joined)
}

// sourceText names the measured source code by its commit and the digest of its files.
func sourceText(c *cells.Cell) string {
	dirty := ""
	if optional.OrZero(c.Build.Dirty) { // the working tree had uncommitted changes
		dirty = "-DIRTY"
	}
	return fmt.Sprintf("commit %s%s tree %s", optional.Text(c.Build.Commit), dirty, optional.Text(c.Build.TreeDigest))
}
