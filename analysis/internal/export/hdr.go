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

	"felix/internal/cells"
	"felix/internal/workload"
)

// ErrNoHistogram is returned for a cell (the trials of one benchmark case) that has no recorded latency histogram.
var ErrNoHistogram = errors.New("no histogram was recorded")

// WriteHGRM writes the latency distribution of all messages in s.Cells[i], in HdrHistogram's percentile format (.hgrm). Values
// are in microseconds. The cells must come from a cells.Grouper with KeepHistograms set.
//
// WriteHGRM returns ErrNoHistogram if the cell has no histogram, and another error if a histogram is damaged or writing fails.
func (s *Set) WriteHGRM(w io.Writer, i int) error {
	c := &s.Cells[i]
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
	fmt.Fprintf(b, "# values in us; %s of %d messages in %d valid trials\n", latencyName(c), merged.N, c.N)
	fmt.Fprintf(b, "# cell %s\n# %s\n", s.names()[i], sourceText(c))
	return b.Flush()
}

// latencyName describes the times measured in a cell. If the publishers keep the queues full, the times are mostly queueing
// delay.
func latencyName(c *cells.Cell) string {
	if c.Case.LatencyKind() == workload.KindQueueingDelay {
		return "queueing delay (NOT per-message latency)"
	}
	return "end-to-end latency"
}

// FileNames returns one file name per cell for the output of WriteHGRM, without extension. Unsafe characters are replaced, and
// long names are truncated.
func (s *Set) FileNames() []string {
	const maxLen = 180 // file systems allow about 255 bytes, and the extension needs some
	names := s.names()
	for i := range names {
		name := []byte(oneWord(names[i], "_"))
		for j, ch := range name {
			letterOrDigit := ch >= 'a' && ch <= 'z' || ch >= 'A' && ch <= 'Z' || ch >= '0' && ch <= '9'
			switch {
			case ch == '/':
				name[j] = '_'
			case !letterOrDigit && !strings.ContainsRune("=-.+_", rune(ch)):
				name[j] = '-'
			}
		}
		if len(name) > maxLen {
			suffix := "-" + s.Cells[i].ID // keeps truncated names unique
			name = append(name[:maxLen-len(suffix)], suffix...)
		}
		names[i] = string(name)
	}
	return names
}

// WriteHLog writes an HdrHistogram log (version 1.3) with one line per trial, sorted by start time and tagged with the name of
// the trial's cell. Values are in nanoseconds, except that the format requires each line's maximum in milliseconds.
//
// It returns the number of histograms written, and a message for each trial that was skipped because its histogram is damaged.
func (s *Set) WriteHLog(w io.Writer) (lines int, damaged []string, err error) {
	type entry struct {
		Run
		tag, runID string
	}
	var entries []entry
	names := s.names()
	for i := range s.Cells {
		for _, t := range s.Cells[i].Trials {
			if run := s.Runs[t.RunID]; t.Used() && run.HDR != "" {
				entries = append(entries, entry{Run: run, tag: oneWord(names[i], "/"), runID: t.RunID})
			}
		}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.StartUnixNs, b.StartUnixNs) })
	b := bufio.NewWriter(w)
	log := hdr.NewHistogramLogWriter(b)
	for _, e := range entries {
		h, err := hdr.Decode([]byte(e.HDR))
		if err != nil {
			damaged = append(damaged, fmt.Sprintf("run %s: %v", e.runID, err))
			continue
		}
		if lines == 0 { // the header needs the start time of the first readable histogram
			if err := writeLogHeader(log, e.StartUnixNs); err != nil {
				return 0, damaged, err
			}
		}
		// The library takes the time stamps from the histogram, in whole ms since 1970.
		h.SetTag(e.tag)
		h.SetStartTimeMs(e.StartUnixNs / nsPerMs)
		h.SetEndTimeMs((e.StartUnixNs + e.LengthNs) / nsPerMs)
		if err := log.OutputIntervalHistogram(h); err != nil {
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

const nsPerMs = 1e6

func writeLogHeader(log *hdr.HistogramLogWriter, startUnixNs int64) error {
	return errors.Join(
		log.OutputComment("[Logged with felix: end-to-end times in ns, one line a trial, tagged with its cell]"),
		log.OutputLogFormatVersion(),
		log.OutputStartTime(startUnixNs/nsPerMs),
		log.OutputLegend())
}
