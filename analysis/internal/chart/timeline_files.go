package chart

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"felix/internal/judge/explain"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// connsFile is among the detail files of a run, and has one connLine per line.
const connsFile = "connections.jsonl"

// readDetailFiles adds the data of the files to the timeline. A missing file is not an error, and an
// error in one file does not keep the others from being read.
func (f *Timeline) readDetailFiles(r *runrecord.Record, files fs.FS) error {
	intervalsErr := f.readIntervals(files)
	connErr := f.readBusiestConn(r, files)
	var usageErr, reportedErr, episodesErr error
	f.Usage, usageErr = store.ReadSamples(files)
	f.Reported, reportedErr = store.ReadReported(files)
	f.Episodes, episodesErr = explain.AllEpisodes(r, files)

	var errs []error
	for _, err := range []error{intervalsErr, connErr, usageErr, reportedErr, episodesErr} {
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, fmt.Errorf("run %s: %w", r.RunID, err))
		}
	}
	return errors.Join(errs...)
}

// readIntervals replaces f.Intervals by those of the files, which include the subscriber backlog.
func (f *Timeline) readIntervals(files fs.FS) error {
	name := store.PointsFile
	b, err := fs.ReadFile(files, name)
	if errors.Is(err, fs.ErrNotExist) {
		name = store.IntervalsFile
		b, err = fs.ReadFile(files, name)
	}
	if err != nil {
		return err
	}
	var all []Interval
	if err := json.Unmarshal(b, &all); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if f.estimated = len(all) > store.MaxPoints; f.estimated {
		all = joinIntervals(all)
	}
	if len(all) > 0 {
		f.Intervals, f.joined = all, f.estimated || name == store.PointsFile
	}
	return nil
}

// connLine is a line of connsFile, with only the fields that are drawn.
type connLine struct {
	ID      string       `json:"id"`
	Samples []ConnSample `json:"samples"` // covers the whole run
	Marked  *ConnSample  `json:"marked"`  // at the end of the warm-up; nil if the connection began later
	Final   ConnSample   `json:"final"`
}

// readBusiestConn sets f.Conn and f.Samples from the busiest connection of the run.
func (f *Timeline) readBusiestConn(r *runrecord.Record, files fs.FS) error {
	var conn runrecord.Conn
	for _, c := range r.Conns {
		if c.Busiest {
			conn = c
		}
	}
	if conn.ID == "" {
		return nil
	}
	file, err := store.OpenFile(files, connsFile)
	if err != nil {
		return err
	}
	defer file.Close()
	line, err := findConn(file, conn.ID)
	if err != nil {
		return err
	}
	if line == nil || line.Marked == nil { // without Marked, the end of the warm-up is unknown
		return nil
	}
	f.Conn = fmt.Sprintf("%s (%s to %s)", conn.ID, conn.Role, conn.Remote)
	f.Samples, f.TCP = line.samplesSinceWarmup(), conn.TCP != nil
	return nil
}

// samplesSinceWarmup returns l.Marked and the samples after it, with strictly increasing times.
func (l *connLine) samplesSinceWarmup() []ConnSample {
	samples := []ConnSample{*l.Marked}
	for _, s := range append(l.Samples, l.Final) {
		previous := samples[len(samples)-1]
		if s.At.After(previous.At) {
			samples = append(samples, s)
		}
	}
	return samples
}

// maxLineBytes is the maximum length of a line of connsFile. A line has up to 2,048 samples of 700 bytes.
const maxLineBytes = 8 << 20

// findConn returns the line of file that describes the connection id, or nil if there is none.
func findConn(file io.Reader, id string) (*connLine, error) {
	lines := bufio.NewScanner(file)
	lines.Buffer(make([]byte, 64<<10), maxLineBytes)
	for n := 1; lines.Scan(); n++ {
		line, err := decodeIfConn(lines.Bytes(), id)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", connsFile, n, err)
		}
		if line != nil {
			return line, nil
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w", connsFile, err)
	}
	return nil, nil
}

// decodeIfConn decodes a line of connsFile if it describes the connection id, and returns nil otherwise.
func decodeIfConn(text []byte, id string) (*connLine, error) {
	// The wanted line usually starts with its ID. Checking that first saves decoding it twice.
	if !bytes.HasPrefix(text, fmt.Appendf(nil, `{"id":%q`, id)) {
		var header struct {
			ID string `json:"id"`
		}
		if err := json.Unmarshal(text, &header); err != nil {
			return nil, err
		}
		if header.ID != id {
			return nil, nil
		}
	}
	var line connLine
	if err := json.Unmarshal(text, &line); err != nil {
		return nil, err
	}
	return &line, nil
}
