package scribe

import (
	"maps"
	"slices"
	"sync"
	"time"

	"felix/internal/machine/host"
	"felix/internal/machine/meters"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/episode"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/recorder"
)

// past is what a scribe keeps of the whole run, beside its messages. Its size has a limit.
type past struct {
	readings outline[meters.Reading]
	reported outline[store.ReportedSample]
	episodes []runrecord.Episode // the worst
	totals   runrecord.EpisodeTotals

	forgotten                int64 // on the trial's clock: before it, no details are kept
	searched, lastEpisodeEnd int64 // since the first publish
}

// outline holds consecutive periods. When they become too many, it joins them to twice the length.
type outline[T any] struct {
	periods  []T
	lengthNs int64 // which a period must have before the next begins
	end      int64 // of the last
}

// add ignores a period that it has had before.
func (o *outline[T]) add(next T, times func(T) (end, ns int64), join func(first, next T) T) {
	const mostPeriods = 512
	end, _ := times(next)
	if len(o.periods) > 0 && end <= o.end {
		return
	}
	o.end = end
	if n := len(o.periods); n > 0 {
		if _, ns := times(o.periods[n-1]); ns < o.lengthNs {
			o.periods[n-1] = join(o.periods[n-1], next)
			return
		}
	}
	if o.periods = append(o.periods, next); len(o.periods) > mostPeriods {
		all := o.periods
		firstEnd, firstNs := times(all[0])
		*o = outline[T]{lengthNs: max(2*o.lengthNs, 3*(end-firstEnd+firstNs)/(2*mostPeriods))}
		for _, period := range all {
			o.add(period, times, join)
		}
	}
}

// addUsage takes the readings that have ended by to, and all that the server has reported.
func (p *past) addUsage(readings []meters.Reading, reported []store.ReportedSample, to int64) {
	for _, r := range readings {
		if r.End <= to {
			p.readings.add(r, func(r meters.Reading) (int64, int64) { return r.End, r.Ns }, joinReadings)
		}
	}
	for _, r := range reported {
		p.reported.add(r, func(r store.ReportedSample) (int64, int64) { return r.AtNs, r.Ns }, joinReported)
	}
}

func joinReadings(first, next meters.Reading) meters.Reading {
	first.Thinned = true
	return first.Join(next)
}

// joinReported has no CPU time unless both have one. The length leaves out a gap between them, so that the load stays true.
func joinReported(first, next store.ReportedSample) store.ReportedSample {
	if next.Ns += first.Ns; first.CPUNs == nil || next.CPUNs == nil {
		next.CPUNs = nil
	} else {
		next.CPUNs = new(*first.CPUNs + *next.CPUNs)
	}
	return next
}

func (p *past) addEpisodes(episodes []runrecord.Episode, totals *runrecord.EpisodeTotals) {
	p.episodes = runrecord.WorstEpisodes(slices.Concat(p.episodes, episodes), episode.MaxEpisodes)
	p.totals.Count += totals.Count
	p.totals.Messages += totals.Messages
	if p.totals.ByCause == nil {
		p.totals.ByCause = map[runrecord.EpisodeCause]int{}
	}
	for _, e := range episodes {
		p.totals.ByCause[e.Cause]++
	}
	p.totals.ByCause[runrecord.EpisodeUnknown] += totals.Count - len(episodes)
	maps.DeleteFunc(p.totals.ByCause, func(_ runrecord.EpisodeCause, n int) bool { return n == 0 })
}

var hostFacts = sync.OnceValue(host.Facts)

// record returns the run so far, which is never valid. Of trial it takes all but what was observed over time.
func (p *past) record(trial recorder.Ongoing, whole *measure.Merged, took time.Duration) (*recorder.Outcome, error) {
	trial.Readings, trial.Processes, trial.Heard, trial.Took = p.readings.periods, nil, asking.Heard{}, took
	trial.Facts = hostFacts()
	out, err := trial.Record(whole, asking.Story{Samples: p.reported.periods})
	r := out.Record
	if r.Episodes = p.episodes; len(p.episodes) > 0 {
		r.EpisodeTotals = new(p.totals)
		r.EpisodeTotals.ByCause = maps.Clone(p.totals.ByCause) // another goroutine stores the record
	}
	r.Interrupted = true
	r.SetFindings(finding.Findings{finding.CodeInterrupted.Reason(
		"unfinished: still running or killed; these are its first %s", phrase.Stretch(r.Rates.WindowNs))})
	return out, err
}
