package explain

import (
	"cmp"
	"fmt"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// UnfinishedSentences says what the record of an unfinished run covers, and what it lacks.
func UnfinishedSentences(r *runrecord.Record) []string {
	until := r.TimeZero.Add(time.Duration(r.Rates.WindowNs)).Local().Format(time.DateTime)
	return []string{
		fmt.Sprintf("the run is still going on or was killed; these are its first %s, until %s", phrase.Stretch(r.Rates.WindowNs), until),
		"it is not valid: losses, order and the causes of some episodes are judged only at the end",
	}
}

// SoFar holds the results of an unfinished run.
type SoFar struct {
	Ns        int64                   `json:"ns"`
	Published int64                   `json:"published"`
	Delivered int64                   `json:"delivered"`
	Latency   *runrecord.Distribution `json:"latency,omitempty"` // accurate to 1.6 %; missing if the case has none yet
}

// SoFarOf takes the record of an unfinished run.
func SoFarOf(r *runrecord.Record) *SoFar {
	s := &SoFar{Ns: r.Rates.WindowNs, Published: r.Counts.Published, Delivered: r.Counts.Delivered}
	if d := cmp.Or(r.Latency.EndToEnd, r.Latency.OneWay); d != nil {
		s.Latency = new(*d)
		s.Latency.HDR = nil
	}
	return s
}

// LatencyName returns what the latencies of r are called.
func LatencyName(r *runrecord.Record) string {
	return phrase.Either(r.Latency.Kind == workload.KindLatency, "latency", "queueing delay")
}

func (run *Run) unfinishedParagraphs() []Paragraph {
	s := run.Unfinished
	if s == nil {
		return nil
	}
	lines := []string{fmt.Sprintf("%s published, %d %s", phrase.Count(s.Published, "message"), s.Delivered, run.record.Case.Outcome())}
	if d := s.Latency; d != nil {
		text := LatencyName(run.record)
		for _, p := range []struct {
			name string
			ns   *int64
		}{{"p50", d.P50Ns}, {"p99", d.P99Ns}, {"p99.9", d.P999Ns}, {"max", d.MaxNs}} {
			if p.ns != nil {
				text += fmt.Sprintf(" %s %s,", p.name, phrase.Duration(*p.ns))
			}
		}
		lines = append(lines, fmt.Sprintf("%s n=%d", text, d.N))
	}
	return []Paragraph{{"unfinished", UnfinishedSentences(run.record)}, {"so far", lines}}
}
