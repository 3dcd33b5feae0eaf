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
	"felix/internal/small/phrase"
	"felix/internal/small/thin"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/episode"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/usage"
)

// past is what a scribe keeps of the whole run, beside its messages. Its size has a limit.
type past struct {
	readings []meters.Reading
	heard    asking.Heard
	episodes []runrecord.Episode // the worst
	totals   runrecord.EpisodeTotals

	forgotten                int64 // on the trial's clock: before it, no details are kept
	searched, lastEpisodeEnd int64 // since the first publish
}

func (p *past) addUsage(news *Status) {
	for _, r := range news.Readings {
		p.readings = usage.Thinning.Append(p.readings, r, thin.Outline)
	}
	p.heard.Add(news.Accounts, thin.Outline)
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
func (p *past) record(trial recorder.Ongoing, whole *measure.Merged, started, now int64) (*recorder.Outcome, error) {
	trial.Readings, trial.Processes, trial.Heard, trial.Took = p.readings, nil, p.heard, time.Duration(now-started)
	trial.Facts, trial.Heard.Outages = hostFacts(), trial.Outages.Spans(now)
	out, err := trial.Record(whole, now)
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
