// Package export writes benchmark results in the formats of other tools. Each format is a method of Set:
//
//   - WriteBench: the Go benchmark format, for benchstat
//   - WriteHGRM and WriteHLog: HdrHistogram percentile files and logs
//   - Tracker: the JSON lists of github-action-benchmark
//   - Bencher: the Bencher Metric Format
//
// These formats cannot mark a value as doubtful, so invalid trials are omitted, as are noisy trials that
// were rerun.
package export

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/analysis/internal/compare"
	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Set holds the results to export.
type Set struct {
	Cells  []bycase.MeasuredCase
	Names  map[string]string // display names, keyed by Cell.Key; the key itself is the fallback
	Runs   map[string]Run    // keyed by Trial.RunID
	Labels map[string]string // of the sessions, by their ids; all trials of a cell have the same

	// Beside gives trackers the ratios to a base. With OnlyRatios they get no medians, which would follow the machine.
	Beside     []compare.Beside
	OnlyRatios bool
}

// Run holds the per-trial data that the exporters need and bycase.Trial lacks.
type Run struct {
	Delivered   int64  // number of delivered messages
	StartUnixNs int64  // 0 if unknown
	LengthNs    int64  // duration of the trial
	HDR         string // end-to-end latency as HdrHistogram V2, compressed, base64; "" if there is none
}

// RunOf extracts a Run from the record of a trial. The histogram is the largest part of a record, so it
// is copied only if keepHistogram is set.
func RunOf(r *runrecord.Record, keepHistogram bool) Run {
	run := Run{Delivered: r.Completed(), LengthNs: r.DurationNs}
	if !r.StartedAt.IsZero() {
		run.StartUnixNs = r.StartedAt.UnixNano()
	}
	latency := r.Latency.EndToEnd
	if keepHistogram && latency != nil && latency.HDR != nil {
		run.HDR = strings.Clone(*latency.HDR) // otherwise the run would keep the whole record in memory
	}
	return run
}

// column gives the name and unit of one metric in each output format.
type column struct {
	metric runrecord.Metric
	kind   workload.LatencyKind // latency and queueing delay get separate columns; "" for other metrics
	runrecord.MetricExport
	isRatio  bool // to a base
	reported bool // by the server itself
}

// columns lists everything that can be exported, in output order: queueing delays come last.
func columns() []column {
	var all, queueing []column
	for _, info := range runrecord.MetricInfos {
		col := column{metric: info.Metric, MetricExport: info.Export}
		if info.Kind == runrecord.LatencyMetric {
			delay := col
			delay.kind, delay.BenchUnit = workload.KindQueueingDelay, col.QueueingBenchUnit
			queueing = append(queueing, delay)
			col.kind = workload.KindLatency
		}
		all = append(all, col)
		if info.NeedsServerCPU { // under other names, so that no tool compares it with the kernel's figure
			col.reported, col.BenchUnit, col.Name = true, "reported-"+col.BenchUnit, "reported "+col.Name
			all = append(all, col)
		}
	}
	return append(all, queueing...)
}

// columnsOf returns the columns to export for a cell: the metrics by which its case is compared, plus
// the message rate if the case measures throughput. A loop with one message in flight has its rate too if others have several,
// as their baseline.
func (s *Set) columnsOf(c *bycase.MeasuredCase) []column {
	metrics := c.Case.ComparedMetrics()
	pipelines := func(other bycase.MeasuredCase) bool { return other.Case.Pipelines() }
	if c.MainIsRate || c.Case.TimesClosedLoop() && slices.ContainsFunc(s.Cells, pipelines) {
		metrics = append(metrics, c.Rate.Metric)
	}
	var found []column
	for _, col := range columns() {
		kindMatches := col.kind == "" || col.kind == c.Case.LatencyKind()
		originMatches := col.reported == (c.Measuring.Origin(col.metric)&runrecord.FromServer != 0)
		if kindMatches && originMatches && slices.Contains(metrics, col.metric) {
			found = append(found, col)
		}
	}
	return found
}

// uniqueNames returns one name per cell, unique among the cells with valid trials. The session's label, the commit of the
// server, the build id or the cell id is appended only to resolve a conflict, so a cell normally keeps its name from build to build.
func (s *Set) uniqueNames() []string {
	names := make([]string, len(s.Cells))
	for i := range s.Cells {
		names[i] = s.caseName(&s.Cells[i])
	}
	s.disambiguate(names, func(c *bycase.MeasuredCase) string { return " label=" + cmp.Or(s.labelOf(c), "none") })
	s.disambiguate(names, func(c *bycase.MeasuredCase) string { return " server=" + optional.Text(&c.ServerName) })
	s.disambiguate(names, func(c *bycase.MeasuredCase) string { return " build=" + buildID(&c.Build) })
	s.disambiguate(names, func(c *bycase.MeasuredCase) string { return " cell=" + c.ID })
	return names
}

func (s *Set) labelOf(c *bycase.MeasuredCase) string {
	if len(c.Trials) == 0 {
		return ""
	}
	return oneWord(s.Labels[c.Trials[0].Session], "_")
}

// sourceText is codeText after the label of the session.
func (s *Set) sourceText(c *bycase.MeasuredCase) string {
	if label := s.labelOf(c); label != "" {
		return "label " + label + " of " + codeText(c)
	}
	return codeText(c)
}

// caseName names what a cell measures. Cells of different builds or settings can have the same name.
func (s *Set) caseName(c *bycase.MeasuredCase) string {
	name := cmp.Or(s.Names[c.Key], c.Key)
	if c.Arm != "" { // the side of an A/B comparison, such as "base" or "head"
		name += " arm=" + c.Arm
	}
	return c.Qualify(name)
}

// disambiguate appends suffixOf(cell) to each name that several cells share, provided that their
// suffixes are not all equal.
func (s *Set) disambiguate(names []string, suffixOf func(*bycase.MeasuredCase) string) {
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

// oneWord replaces the spaces in a name with separator, and control characters and commas with "_".
// With the separator "/", "payload=256 batch=1" becomes "payload=256/batch=1".
func oneWord(name, separator string) string {
	const asciiDelete = 0x7f
	joined := strings.Join(strings.Fields(name), separator)
	return strings.Map(func(r rune) rune {
		isControl := r <= ' ' || r == asciiDelete
		if isControl || r == ',' {
			return '_'
		}
		return r
	}, joined)
}

// codeText names the source code by its commit and the digest of its files. For a system other than Felix that is only the
// code of the bench, so the system comes first.
func codeText(c *bycase.MeasuredCase) string {
	commit := optional.Text(c.Build.Commit)
	if optional.OrZero(c.Build.Dirty) { // the working tree had uncommitted changes
		commit += "-DIRTY"
	}
	source := fmt.Sprintf("commit %s tree %s", commit, optional.Text(c.Build.TreeDigest))
	if c.Case.System == workload.SystemFelix {
		return source
	}
	version := strings.Join(strings.Fields(optional.Text(c.Versions.Server)), " ") // the server's own words, on one line
	if c.ServerName != "" {
		version += ", server " + oneWord(c.ServerName, "_")
	}
	return fmt.Sprintf("system %s, version %s, measured by %s", c.Case.System, version, source)
}
