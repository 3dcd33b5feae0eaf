package export

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	hdr "github.com/HdrHistogram/hdrhistogram-go"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
)

// ErrNoHistogram is returned for a cell whose trials recorded no latency histogram.
var ErrNoHistogram = errors.New("no histogram was recorded")

// WriteHGRM writes the latency distribution of all messages in one cell, s.Cells[cellIndex], in
// HdrHistogram's percentile format (.hgrm). Values are in microseconds. The cells must come from a
// bycase.Grouper with KeepHistograms set.
//
// WriteHGRM returns ErrNoHistogram if the cell has no histogram, and another error if a histogram is
// damaged or writing fails.
func (s *Set) WriteHGRM(w io.Writer, cellIndex int) error {
	c := &s.Cells[cellIndex]
	merged, err := c.EndToEnd()
	if err != nil {
		return err
	}
	if merged.N == 0 || merged.HDR == nil {
		return ErrNoHistogram
	}
	h, err := hdr.Decode([]byte(*merged.HDR))
	if err != nil {
		return fmt.Errorf("merged histogram: %w", err)
	}
	const (
		linesPerHalving = 5    // the distance to 100 % is halved every 5 lines, as in HdrHistogram's own tools
		nsPerUs         = 1000 // values have three decimals, so no digit is lost
	)
	b := bufio.NewWriter(w)
	if _, err := h.PercentilesPrint(b, linesPerHalving, nsPerUs); err != nil {
		return err
	}
	fmt.Fprintf(b, "# values in us; %s of %s in %d valid trials\n", latencyName(c), c.Case.Counted(merged.N), c.N)
	fmt.Fprintf(b, "# case %s\n# %s\n", s.uniqueNames()[cellIndex], s.sourceText(c))
	return b.Flush()
}

// latencyName describes the times measured in a cell. If the publishers keep the queues full, the times
// are mostly queueing delay.
func latencyName(c *bycase.MeasuredCase) string {
	if c.Case.LatencyKind() == workload.KindQueueingDelay {
		return "queueing delay (NOT per-message latency)"
	}
	return "end-to-end latency"
}

// FileNames returns one file name per cell for the output of WriteHGRM, without extension. Unsafe
// characters are replaced, and long names are truncated.
func (s *Set) FileNames() []string {
	fileNames := make([]string, len(s.Cells))
	for i, cellName := range s.uniqueNames() {
		fileNames[i] = FileName(cellName, s.Cells[i].ID)
	}
	return fileNames
}

// FileName turns a cell's name into one word of ASCII letters, digits and harmless punctuation. A name that has to be
// cut ends with the cell's id, which keeps it unique.
func FileName(cellName, id string) string {
	const maxLen = 180 // file systems allow about 255 bytes, and a suffix needs some
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789=-.+_"
	name := []byte(oneWord(cellName, "_"))
	for i, ch := range name {
		switch {
		case ch == '/':
			name[i] = '_'
		case strings.IndexByte(safe, ch) < 0:
			name[i] = '-'
		}
	}
	if len(name) > maxLen {
		return string(name[:maxLen-len(id)-1]) + "-" + id
	}
	return string(name)
}

// nsPerMs converts time stamps for the library, which takes whole milliseconds since 1970.
const nsPerMs = 1e6

// WriteHLog writes an HdrHistogram log (version 1.3) with one line per trial, sorted by start time and
// tagged with the name of the trial's cell. Values are in nanoseconds, except that the format requires
// each line's maximum in milliseconds.
//
// It returns the number of histograms written, and a message for each trial that was skipped because
// its histogram is damaged.
func (s *Set) WriteHLog(w io.Writer) (lines int, damaged []string, err error) {
	b := bufio.NewWriter(w)
	log := hdr.NewHistogramLogWriter(b)
	for _, entry := range s.logEntries() {
		histogram, err := entry.decode()
		if err != nil {
			damaged = append(damaged, fmt.Sprintf("run %s: %v", entry.runID, err))
			continue
		}
		if lines == 0 { // the header needs the start time of the first readable histogram
			if err := writeLogHeader(log, entry.StartUnixNs); err != nil {
				return 0, damaged, err
			}
		}
		if err := log.OutputIntervalHistogram(histogram); err != nil {
			return lines, damaged, err
		}
		lines++
	}
	if lines == 0 { // a log without trials still needs its header
		if err := writeLogHeader(log, 0); err != nil {
			return 0, damaged, err
		}
	}
	return lines, damaged, b.Flush()
}

// logEntry is a trial that gets a line in the log.
type logEntry struct {
	Run
	runID string
	tag   string
}

// logEntries returns the usable trials that have a histogram, sorted by start time.
func (s *Set) logEntries() []logEntry {
	var entries []logEntry
	for i, name := range s.uniqueNames() {
		tag := oneWord(name, "/")
		for _, t := range s.Cells[i].Trials {
			run := s.Runs[t.RunID]
			if t.Used() && run.HDR != "" {
				entries = append(entries, logEntry{Run: run, runID: t.RunID, tag: tag})
			}
		}
	}
	slices.SortStableFunc(entries, func(a, b logEntry) int {
		return cmp.Compare(a.StartUnixNs, b.StartUnixNs)
	})
	return entries
}

// decode returns the entry's histogram, with the tag and time stamps that the log writer reads from it.
func (e logEntry) decode() (*hdr.Histogram, error) {
	h, err := hdr.Decode([]byte(e.HDR))
	if err != nil {
		return nil, err
	}
	h.SetTag(e.tag)
	h.SetStartTimeMs(e.StartUnixNs / nsPerMs)
	h.SetEndTimeMs((e.StartUnixNs + e.LengthNs) / nsPerMs)
	return h, nil
}

func writeLogHeader(log *hdr.HistogramLogWriter, startUnixNs int64) error {
	return errors.Join(
		log.OutputComment("[Logged with felix: end-to-end times in ns, one line per trial, tagged with its case]"),
		log.OutputLogFormatVersion(),
		log.OutputStartTime(startUnixNs/nsPerMs),
		log.OutputLegend())
}
