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

// connLine is a line of connsFile. It describes one end of a connection.
type connLine struct {
	ID string `json:"id"` // matches an ID in Record.Conns
	transport.Timeline
}

// outcome builds the extra files from the complete record r, and then trims r to size. merged is nil if nothing was measured.
func (t *trial) outcome(r *runrecord.Record, merged *measure.Merged) (*Outcome, error) {
	o := &Outcome{Record: r, Extras: map[string][]byte{}}
	var conns bytes.Buffer
	e := json.NewEncoder(&conns)
	for _, end := range t.ends() {
		if err := e.Encode(connLine{ID: end.process + "/" + end.Final.ID, Timeline: end.Timeline}); err != nil {
			return nil, fmt.Errorf("connection time lines: %w", err)
		}
	}
	o.Extras[connsFile] = conns.Bytes()
	if merged != nil {
		var err error
		if o.Extras[intervalsFile], err = json.Marshal(merged.Intervals); err != nil {
			return nil, fmt.Errorf("intervals: %w", err)
		}
	}
	if len(t.journeys) > 0 {
		var err error
		if o.Extras[tracesFile], err = t.tracesLines(); err != nil {
			return nil, err
		}
	}
	histograms, err := json.Marshal(r.Latency)
	if err != nil {
		return nil, fmt.Errorf("histograms: %w", err)
	}
	o.Extras[histogramsFile] = histograms
	profiles, err := t.profileFiles()
	if err != nil {
		return nil, err
	}
	maps.Copy(o.Extras, profiles)
	return o, trim(r)
}

// trim removes details from r, least important first, until its JSON line fits in runrecord.MaxBytes. Each removal is listed in
// r.Trimmed, along with the extra file that still has the data, if there is such a file.
func trim(r *runrecord.Record) error {
	steps := []struct {
		removed string
		remove  func()
	}{
		{"histograms of network, publish_delay and ack_rtt: " + histogramsFile, func() {
			dropHistogram(r.Latency.Network)
			dropHistogram(r.Latency.PublishDelay)
			dropHistogram(r.Latency.AckRTT)
		}},
		{"intervals joined in twos: " + intervalsFile, func() { joinIntervals(r) }},
		{"connections beyond the 12 busiest: " + connsFile, func() { r.Conns = r.Conns[:min(len(r.Conns), 12)] }},
		{"histogram of end_to_end: " + histogramsFile, func() { dropHistogram(r.Latency.EndToEnd) }},
		{"intervals joined in fours: " + intervalsFile, func() { joinIntervals(r) }}, // joins the twos from above
		{"missing ranges beyond the first of each subscriber", func() {
			for i := range r.Subscribers {
				s := &r.Subscribers[i]
				s.Missing = s.Missing[:min(len(s.Missing), 1)]
			}
		}},
	}
	for _, step := range steps {
		line, err := r.Encode()
		if err != nil {
			return err
		}
		if len(line) <= runrecord.MaxBytes {
			return nil
		}
		step.remove()
		r.Trimmed = append(r.Trimmed, step.removed)
	}
	return nil // the line may still be too long, because subscribers are never removed
}

func dropHistogram(d *runrecord.Distribution) {
	if d != nil {
		d.HDR = nil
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
	r.Intervals, r.IntervalNs = out, 2*r.IntervalNs
}
