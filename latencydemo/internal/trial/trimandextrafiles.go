package trial

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"

	"felix/internal/runrecord"
	"felix/internal/transport"
	"felix/latencydemo/internal/measure"
)

// Outcome is the result of a finished trial: a summary record that fits on one line of JSON, and extra files for the details
// that are too large for the record.
type Outcome struct {
	Record *runrecord.Record
	// Extras are the files to store beside the record, by name.
	Extras map[string][]byte
}

// File names in Outcome.Extras. Profiles are named after their process and kind instead.
const (
	connsFile      = "connections.jsonl" // the full timeline of every connection
	intervalsFile  = "intervals.json"    // the full time series of rates and latencies
	histogramsFile = runrecord.HistogramsFile
	tracesFile     = "traces.jsonl" // every traced delivery
)

// outcome builds the extra files from the complete record r, and then trims r to size. merged is
// nil if nothing was measured.
func (j *judgement) outcome(r *runrecord.Record, merged *measure.Merged) (*Outcome, error) {
	extras, err := j.extraFiles(r, merged)
	if err != nil {
		return nil, err
	}
	return &Outcome{Record: r, Extras: extras}, trim(r)
}

// extraFiles returns the contents of the files to store beside r, by name.
func (j *judgement) extraFiles(r *runrecord.Record, merged *measure.Merged) (map[string][]byte, error) {
	files := map[string][]byte{}
	var err error
	if files[connsFile], err = j.connLines(); err != nil {
		return nil, fmt.Errorf("connection time lines: %w", err)
	}
	if merged != nil {
		if files[intervalsFile], err = json.Marshal(merged.Intervals); err != nil {
			return nil, fmt.Errorf("intervals: %w", err)
		}
	}
	if len(j.journeys) > 0 {
		if files[tracesFile], err = j.tracesLines(); err != nil {
			return nil, err
		}
	}
	if files[histogramsFile], err = json.Marshal(r.Latency); err != nil {
		return nil, fmt.Errorf("histograms: %w", err)
	}
	maps.Copy(files, j.profiles)
	return files, nil
}

// connLine is a line of connsFile. It describes one end of a connection.
type connLine struct {
	ID string `json:"id"` // matches an ID in Record.Conns
	transport.Timeline
}

// connLines returns the contents of connsFile.
func (j *judgement) connLines() ([]byte, error) {
	var lines bytes.Buffer
	encoder := json.NewEncoder(&lines)
	for _, end := range j.ends() {
		line := connLine{ID: end.process + "/" + end.Final.ID, Timeline: end.Timeline}
		if err := encoder.Encode(line); err != nil {
			return nil, err
		}
	}
	return lines.Bytes(), nil
}

// trimSteps are the ways to make a record smaller, starting with the least important details.
var trimSteps = []struct {
	note   string // for Record.Trimmed: what was removed, and which extra file still has it, if any
	remove func(*runrecord.Record)
}{
	{"histograms of network, publish_delay and ack_rtt: " + histogramsFile, dropSecondaryHistograms},
	{"intervals joined in twos: " + intervalsFile, joinIntervals},
	{"connections beyond the 12 busiest: " + connsFile, keepBusiestConns},
	{"histogram of end_to_end: " + histogramsFile, dropEndToEndHistogram},
	{"intervals joined in fours: " + intervalsFile, joinIntervals}, // joins the twos from above
	{"missing ranges beyond the first of each subscriber", keepFirstMissingRanges},
}

// trim applies trimSteps to r until its JSON line fits in runrecord.MaxBytes.
func trim(r *runrecord.Record) error {
	for _, step := range trimSteps {
		line, err := r.Encode()
		if err != nil {
			return err
		}
		if len(line) <= runrecord.MaxBytes {
			return nil
		}
		step.remove(r)
		r.Trimmed = append(r.Trimmed, step.note)
	}
	return nil // the line may still be too long, because subscribers are never removed
}

func dropSecondaryHistograms(r *runrecord.Record) {
	dropHistogram(r.Latency.Network)
	dropHistogram(r.Latency.PublishDelay)
	dropHistogram(r.Latency.AckRTT)
}

func dropEndToEndHistogram(r *runrecord.Record) {
	dropHistogram(r.Latency.EndToEnd)
}

func dropHistogram(d *runrecord.Distribution) {
	if d != nil {
		d.HDR = nil
	}
}

// keepBusiestConns shortens r.Conns, which is ordered with the busiest connections first.
func keepBusiestConns(r *runrecord.Record) {
	const keep = 12 // the note in trimSteps quotes this number
	if len(r.Conns) > keep {
		r.Conns = r.Conns[:keep]
	}
}

func keepFirstMissingRanges(r *runrecord.Record) {
	for i := range r.Subscribers {
		s := &r.Subscribers[i]
		if len(s.Missing) > 1 {
			s.Missing = s.Missing[:1]
		}
	}
}

// joinIntervals halves the resolution of the time series by merging adjacent intervals. A merged interval has no percentiles,
// because percentiles cannot be computed from the percentiles of the parts.
func joinIntervals(r *runrecord.Record) {
	var out []runrecord.Interval
	for i := 0; i < len(r.Intervals); i += 2 {
		iv := r.Intervals[i]
		if i+1 < len(r.Intervals) {
			next := r.Intervals[i+1]
			iv.AtNs = next.AtNs
			iv.Published += next.Published
			iv.PublishedBytes += next.PublishedBytes
			iv.Delivered += next.Delivered
			iv.DeliveredBytes += next.DeliveredBytes
			iv.P50Ns, iv.P99Ns = nil, nil
		}
		out = append(out, iv)
	}
	r.Intervals = out
	r.IntervalNs *= 2
}
