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

// Outcome is a finished run: a record that fits on one line, and files for what is too large for it.
type Outcome struct {
	Record *runrecord.Record
	// Extras are the files to store beside the record, by name.
	Extras map[string][]byte
}

// Names of the extras. Profiles have other names.
const (
	connsFile      = "connections.jsonl" // the whole time line of every connection
	intervalsFile  = "intervals.json"    // the whole series of intervals
	histogramsFile = runrecord.HistogramsFile
	tracesFile     = "traces.jsonl" // every traced delivery
)

// connLine is a line of connsFile. It describes one end of a connection.
type connLine struct {
	ID string `json:"id"` // as in the record's conns
	transport.Timeline
}

// outcome takes the extras from the complete record, and then trims the record. merged is nil if nothing was measured.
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

// trim removes details from the record, the least important first, until its line has at most MaxBytes. r.Trimmed lists what
// was removed, and which file still has it, if any.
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
		{"intervals joined in fours: " + intervalsFile, func() { joinIntervals(r) }},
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
	return nil // the line may still be too long: every subscriber stays in the record
}

func dropHistogram(d *runrecord.Distribution) {
	if d != nil {
		d.HDR = nil
	}
}

// joinIntervals joins each two intervals of the series into one. A joined interval has no percentiles, because they
// cannot be computed from those of its parts.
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
