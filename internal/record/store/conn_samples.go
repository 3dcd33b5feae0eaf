package store

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"time"
)

// ConnsFile is among the files of a run, and has a line with the history of each end of a connection.
const ConnsFile = "connections.jsonl"

// ConnSample is the state of a connection at one moment, as stored in connections.jsonl.
type ConnSample struct {
	At            time.Time `json:"at"`
	MTUBytes      *int64    `json:"mtu_bytes"`
	CwndBytes     int64     `json:"cwnd_bytes"` // congestion window
	RTTMinNs      int64     `json:"rtt_min_ns"`
	RTTSmoothedNs int64     `json:"rtt_smoothed_ns"`
	PacketsLost   int64     `json:"packets_lost"` // cumulative

	// Opening marks the first state of a connection that began after the warm-up, as after a fault.
	Opening bool `json:"-"`
}

// ReadConnSamples returns the states of the end with the given id from a ConnsFile, beginning with that at the end of the
// warm-up, or else with its opening. It returns nil if the file lacks the end.
func ReadConnSamples(file io.Reader, id string) ([]ConnSample, error) {
	line, err := findConn(file, id)
	if line == nil {
		return nil, err
	}
	if line.Marked == nil {
		opening := append(line.Samples, line.Final)[0]
		opening.At, opening.PacketsLost, opening.Opening = opening.At.Add(-time.Nanosecond), 0, true
		line.Marked = &opening
	}
	return line.samplesSinceWarmup(), nil
}

// connLine is a line of ConnsFile, with only the fields that are shown.
type connLine struct {
	ID      string       `json:"id"`
	Samples []ConnSample `json:"samples"` // covers the whole run
	Marked  *ConnSample  `json:"marked"`  // at the end of the warm-up; nil if the connection began later
	Final   ConnSample   `json:"final"`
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

// maxConnLineBytes is the maximum length of a line of ConnsFile. A line has up to 2,048 samples of 700 bytes.
const maxConnLineBytes = 8 << 20

// findConn returns the line of file that describes the connection id, or nil if there is none.
func findConn(file io.Reader, id string) (*connLine, error) {
	lines := bufio.NewScanner(file)
	lines.Buffer(make([]byte, 64<<10), maxConnLineBytes)
	for n := 1; lines.Scan(); n++ {
		line, err := decodeIfConn(lines.Bytes(), id)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", ConnsFile, n, err)
		}
		if line != nil {
			return line, nil
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w", ConnsFile, err)
	}
	return nil, nil
}

// decodeIfConn decodes a line of ConnsFile if it describes the connection id, and returns nil otherwise.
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
