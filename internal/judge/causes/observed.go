package causes

import (
	"sort"

	"felix/internal/machine/pause"
	"felix/internal/machine/serverstats"
	"felix/internal/record/store"
)

// Observed is what the bench saw over the time of a run, and its record does not keep. Its times are ns since the first measured
// publish. The zero value has seen nothing.
type Observed struct {
	Samples      []store.Sample
	Clients      []Process            // that pass the messages on; nil unless all of them have reported
	ServerPauses []Span               // in which the server did not run, by its own report; in chronological order
	Reports      []serverstats.Series // what each node has said about itself, in the order of the record
	Events       []Event

	Path   bool // the messages pass a bridge or a service, which may wait while every server is well
	Middle bool // the messages also pass a program that is not among the server's processes

	Ongoing    bool // the run has not ended; see Usual.IsFinal
	LacksRanks bool // the samples of other machines come only at its end
}

// Process is a process of the bench.
type Process struct {
	Name       string
	Delays     []Delay // in chronological order
	UnlistedNs int64   // the longest delay that Delays lacks
	WaitsCount bool    // see runrecord.ProcessDelays
}

// Delay is a time in which a Process was late.
type Delay struct {
	Span
	Cause pause.Cause
}

// Span is a stretch of time.
type Span struct{ From, To int64 }

func (s Span) Length() int64         { return s.To - s.From }
func (s Span) Overlap(o Span) int64  { return max(0, min(s.To, o.To)-max(s.From, o.From)) }
func (s Span) Touches(o Span) bool   { return s.From <= o.To && o.From <= s.To }
func (s Span) Contains(o Span) bool  { return s.From <= o.From && o.To <= s.To }
func (s Span) Widened(by int64) Span { return Span{s.From - by, s.To + by} }
func (s Span) Including(o Span) Span { return Span{min(s.From, o.From), max(s.To, o.To)} }

// SpanOf returns the time that a sample covers.
func SpanOf(s *store.Sample) Span { return Span{s.AtNs - s.Ns, s.AtNs} }

// During returns the samples that overlap s.
func (o *Observed) During(s Span) []store.Sample {
	first := sort.Search(len(o.Samples), func(i int) bool { return o.Samples[i].AtNs > s.From })
	end := first
	for end < len(o.Samples) && SpanOf(&o.Samples[end]).From < s.To {
		end++
	}
	return o.Samples[first:end]
}
