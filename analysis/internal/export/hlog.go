package export

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	hdr "github.com/HdrHistogram/hdrhistogram-go"
)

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
		log.OutputComment("[Logged with felix: end-to-end times in ns, one line per trial, tagged with its cell]"),
		log.OutputLogFormatVersion(),
		log.OutputStartTime(startUnixNs/nsPerMs),
		log.OutputLegend())
}
