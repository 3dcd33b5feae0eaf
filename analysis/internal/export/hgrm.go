package export

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"

	hdr "github.com/HdrHistogram/hdrhistogram-go"

	"felix/internal/cells"
	"felix/internal/workload"
)

// ErrNoHistogram is returned for a cell whose trials recorded no latency histogram.
var ErrNoHistogram = errors.New("no histogram was recorded")

// WriteHGRM writes the latency distribution of all messages in one cell, s.Cells[cellIndex], in
// HdrHistogram's percentile format (.hgrm). Values are in microseconds. The cells must come from a
// cells.Grouper with KeepHistograms set.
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
	fmt.Fprintf(b, "# values in us; %s of %d messages in %d valid trials\n", latencyName(c), merged.N, c.N)
	fmt.Fprintf(b, "# cell %s\n# %s\n", s.uniqueNames()[cellIndex], sourceText(c))
	return b.Flush()
}

// latencyName describes the times measured in a cell. If the publishers keep the queues full, the times
// are mostly queueing delay.
func latencyName(c *cells.Cell) string {
	if c.Case.LatencyKind() == workload.KindQueueingDelay {
		return "queueing delay (NOT per-message latency)"
	}
	return "end-to-end latency"
}

// FileNames returns one file name per cell for the output of WriteHGRM, without extension. Unsafe
// characters are replaced, and long names are truncated.
func (s *Set) FileNames() []string {
	const maxLen = 180 // file systems allow about 255 bytes, and the extension needs some
	fileNames := make([]string, len(s.Cells))
	for i, cellName := range s.uniqueNames() {
		name := safeFileName(cellName)
		if len(name) > maxLen {
			suffix := "-" + s.Cells[i].ID // keeps truncated names unique
			name = name[:maxLen-len(suffix)] + suffix
		}
		fileNames[i] = name
	}
	return fileNames
}

// safeFileName turns a cell's name into one word of ASCII letters, digits and harmless punctuation.
func safeFileName(cellName string) string {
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
	return string(name)
}
