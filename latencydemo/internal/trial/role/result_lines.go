package role

import (
	"iter"
	"runtime/debug"
	"time"

	"felix/internal/felix/transport"
)

// The time series of a long run take tens of megabytes. In one line of JSON, both processes would hold them three times. So each
// long series has a line of its own, before that of its Result.

// SeriesLine is a time series that has been taken out of the next Result: a packed one, or the samples of a connection.
type SeriesLine struct {
	Index   int                   `json:"index"` // in Result.series, or in Result.Conns
	Packed  []byte                `json:"packed,omitempty"`
	Samples []transport.ConnStats `json:"samples,omitempty"`
}

// series returns the places of all time series in r.
func (r *Result) series() (all []*[]byte) {
	for i := range r.Senders {
		if all = append(all, &r.Senders[i].Series); r.Senders[i].Completed != nil {
			all = append(all, &r.Senders[i].Completed.Series)
		}
	}
	for i := range r.Receivers {
		all = append(all, &r.Receivers[i].Series)
	}
	for i := 0; r.Replies != nil && i < len(r.Replies.Receivers); i++ {
		all = append(all, &r.Replies.Receivers[i].Series)
	}
	return all
}

// AsLines yields the lines that carry r. It takes the long series out of r.
func (r *Result) AsLines() iter.Seq[Line] {
	const longestWithin, mostSamplesWithin = 4 << 10, 64
	return func(yield func(Line) bool) {
		for i, place := range r.series() {
			if packed := *place; len(packed) > longestWithin {
				if *place = nil; !yield(Line{Series: &SeriesLine{Index: i, Packed: packed}}) {
					return
				}
			}
		}
		for i := range r.Conns {
			if samples := r.Conns[i].Samples; len(samples) > mostSamplesWithin {
				if r.Conns[i].Samples = nil; !yield(Line{Series: &SeriesLine{Index: i, Samples: samples}}) {
					return
				}
			}
		}
		yield(Line{Result: r})
	}
}

// Restore puts the series that came before r back in.
func (r *Result) Restore(lines []SeriesLine) {
	places := r.series()
	for _, l := range lines {
		switch {
		case l.Index < 0:
		case l.Samples != nil && l.Index < len(r.Conns):
			r.Conns[l.Index].Samples = l.Samples
		case l.Packed != nil && l.Index < len(places):
			*places[l.Index] = l.Packed
		}
	}
}

// SaveMemory is for a process that has measured for the given time, and now hands on or takes in the results. After a long run,
// their garbage would double its memory. Nothing is being measured any more, so it may collect more often, until restore.
func SaveMemory(measured time.Duration) (restore func()) {
	const longRun, percentOfGarbage = 10 * time.Minute, 10
	if measured <= longRun {
		return func() {}
	}
	before := debug.SetGCPercent(percentOfGarbage)
	debug.FreeOSMemory() // of the run's own garbage
	return func() { debug.SetGCPercent(before) }
}
