package recorder

import (
	"encoding/json"
	"fmt"
	"slices"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// trimSteps are the ways to make a record smaller, starting with the least important details.
var trimSteps = []struct {
	note   string // for Record.Trimmed: what was removed, and which extra file still has it, if any
	remove func(*runrecord.Record)
}{
	{"histograms of network, publish_delay and ack_rtt: " + histogramsFile, dropSecondaryHistograms},
	{"intervals joined in twos: " + intervalsFile, joinIntervals},
	{"connections beyond the 12 busiest: " + connsFile, keepBusiestConns(12)},
	{"histogram of end_to_end: " + histogramsFile, func(r *runrecord.Record) { r.Latency.EndToEnd.Coarsen() }},
	{"connections beyond the 4 busiest: " + connsFile, keepBusiestConns(4)},
	{"intervals joined in fours: " + intervalsFile, joinIntervals}, // joins the twos from above
	{"missing ranges beyond the first of each subscriber", keepFirstMissingRanges},
	{"episodes beyond the worst: " + runrecord.EpisodesFile, func(r *runrecord.Record) { r.Episodes = runrecord.WorstEpisodes(r.Episodes, 1) }},
}

// Trim cuts a judged record down to size. If that removes episodes, it adds a file with all of them.
func (o *Outcome) Trim() error {
	episodes := o.Record.Episodes
	err := trim(o.Record)
	if err == nil && len(o.Record.Episodes) < len(episodes) {
		o.Extras[runrecord.EpisodesFile], err = json.Marshal(episodes)
	}
	return err
}

// trim applies trimSteps to r until its JSON line fits in runrecord.MaxBytes.
func trim(r *runrecord.Record) error {
	if err := trimTCP(r); err != nil {
		return err
	}
	if err := trimEpisodes(r); err != nil {
		return err
	}
	for _, step := range trimSteps {
		if ok, err := fits(r); ok || err != nil {
			return err
		}
		step.remove(r)
		r.Trimmed = append(r.Trimmed, step.note)
	}
	return nil // the line may still be too long, because subscribers are never removed
}

// trimTCP leaves the ends of the busiest and the worst connection of each hop in a record that is too large. connsFile has all about the others.
func trimTCP(r *runrecord.Record) error {
	const keep = 4
	if len(r.Conns) <= keep || r.Conns[0].TCP == nil {
		return nil
	}
	ok, err := fits(r)
	if !ok && r.KeepConns(keep) {
		r.Trimmed = append(r.Trimmed, "TCP connections beyond the busiest of each hop: "+connsFile)
	}
	return err
}

// A record has up to maxEpisodes. Those beyond minEpisodes are among the first things that it loses.
const maxEpisodes, minEpisodes = 32, 8

// trimEpisodes leaves the worst episodes in r. The others give way before its time series does.
func trimEpisodes(r *runrecord.Record) error {
	found := len(r.Episodes)
	r.Episodes = runrecord.WorstEpisodes(r.Episodes, maxEpisodes)
	for len(r.Episodes) > minEpisodes {
		ok, err := fits(r)
		if err != nil {
			return err
		} else if ok {
			break
		}
		r.Episodes = runrecord.WorstEpisodes(r.Episodes, max(minEpisodes, len(r.Episodes)*3/4))
	}
	if len(r.Episodes) < found {
		r.Trimmed = append(r.Trimmed, fmt.Sprintf("episodes beyond the %d worst: %s", len(r.Episodes), runrecord.EpisodesFile))
	}
	return nil
}

// addedLaterBytes is kept free for what a record gets when it is stored: its place in a session, its command and its files.
const addedLaterBytes = 2 << 10

// fits reports whether the stored line of r will be within runrecord.MaxBytes. It does not encode megabytes to find that out.
func fits(r *runrecord.Record) (bool, error) {
	const minSubscriberBytes = 64 // less than the names of its fields
	if len(r.Subscribers)*minSubscriberBytes > runrecord.MaxBytes {
		return false, nil
	}
	line, err := r.Encode()
	return len(line) <= runrecord.MaxBytes-addedLaterBytes, err
}

func dropSecondaryHistograms(r *runrecord.Record) {
	for _, d := range []*runrecord.Distribution{r.Latency.Network, r.Latency.PublishDelay, r.Latency.AckRTT} {
		if d != nil {
			d.HDR = nil
		}
	}
}

// keepBusiestConns returns a step that shortens Record.Conns, which is ordered with the busiest connections first.
func keepBusiestConns(keep int) func(*runrecord.Record) {
	return func(r *runrecord.Record) { r.KeepConns(keep) }
}

func keepFirstMissingRanges(r *runrecord.Record) {
	for i := range r.Subscribers {
		s := &r.Subscribers[i]
		for _, ranges := range []*[]runrecord.Missing{&s.Missing, &s.Duplicated, &s.Reordered} {
			*ranges = (*ranges)[:min(len(*ranges), 1)]
		}
	}
}

// joinIntervals halves the resolution of the time series by merging adjacent intervals. A merged interval has no percentiles,
// because percentiles cannot be computed from the percentiles of the parts.
func joinIntervals(r *runrecord.Record) {
	var out []runrecord.Interval
	for pair := range slices.Chunk(r.Intervals, 2) {
		iv := pair[0]
		for _, next := range pair[1:] {
			iv.AtNs = next.AtNs
			iv.Published += next.Published
			iv.PublishedBytes += next.PublishedBytes
			iv.Delivered += next.Delivered
			iv.DeliveredBytes += next.DeliveredBytes
			iv.P50Ns, iv.P99Ns = nil, nil
			if iv.MaxNs == nil || optional.OrZero(next.MaxNs) > *iv.MaxNs {
				iv.MaxNs = next.MaxNs
			}
		}
		out = append(out, iv)
	}
	r.Intervals = out
	r.IntervalNs *= 2
}
