package explain

import (
	"slices"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// EpisodeSides holds the episodes of both sides of a case whose tail has changed.
type EpisodeSides struct {
	Base EpisodeTally `json:"base"`
	Head EpisodeTally `json:"head"`
}

// EpisodeTally sums up the episodes of the valid trials of one side.
type EpisodeTally struct {
	Trials     int     `json:"trials"`
	TrialsWith int     `json:"trials_with_episodes"`
	Episodes   int     `json:"episodes"`
	PerTrial   float64 `json:"per_trial"`

	// The other fields cover the Described episodes. A record with many keeps only the worst.
	Described int                            `json:"described"`
	MedianNs  int64                          `json:"median_duration_ns,omitempty"`
	LongestNs int64                          `json:"longest_ns,omitempty"`
	Causes    map[runrecord.EpisodeCause]int `json:"causes,omitempty"` // the number of episodes with each

	Recurring int   `json:"recurring,omitempty"` // the number of episodes that have a period
	PeriodNs  int64 `json:"period_ns,omitempty"` // its median

	// Functions has the number of episodes that name each function. It includes the extra trials with CPU profiles.
	Functions map[string]int `json:"functions,omitempty"`
}

// tailChanged reports whether a percentile above the median or the time in stalls differs significantly, or has failed a gate.
func (c *Case) tailChanged() bool {
	const median = 50
	return slices.ContainsFunc(c.Effects, func(e Effect) bool {
		return e.Established && (optional.OrZero(e.Metric.Info()).Percentile > median || e.Metric == runrecord.Stalls)
	})
}

// episodes returns nil if a side has no trials, or one that is too old to have looked for episodes.
func (t *Trials) episodes() *EpisodeSides {
	tooOld := func(r *runrecord.Record) bool { return r.TimeZero.IsZero() }
	if len(t.Base) == 0 || len(t.Head) == 0 || slices.ContainsFunc(slices.Concat(t.Base, t.Head), tooOld) {
		return nil
	}
	return &EpisodeSides{Base: tallyEpisodes(t.Base, t.Profiled), Head: tallyEpisodes(t.Head, t.Profiled)}
}

// tallyEpisodes sums up the trials of one side. profiled may have trials of any arm.
func tallyEpisodes(trials, profiled []*runrecord.Record) EpisodeTally {
	tally := EpisodeTally{Trials: len(trials), Causes: map[runrecord.EpisodeCause]int{}, Functions: map[string]int{}}
	var durations, periods []float64
	for _, r := range trials {
		if len(r.Episodes) > 0 {
			tally.TrialsWith++
		}
		tally.Episodes += r.EpisodeCount()
		tally.Described += len(r.Episodes)
		for _, e := range r.Episodes {
			tally.Causes[e.Cause]++
			tally.LongestNs = max(tally.LongestNs, e.DurationNs)
			durations = append(durations, float64(e.DurationNs))
			if e.PeriodNs > 0 {
				periods = append(periods, float64(e.PeriodNs))
			}
		}
	}
	if len(durations) == 0 {
		return tally
	}
	tally.PerTrial, tally.MedianNs = float64(tally.Episodes)/float64(tally.Trials), int64(stat.Median(durations))
	if tally.Recurring = len(periods); tally.Recurring > 0 {
		tally.PeriodNs = int64(stat.Median(periods))
	}
	for _, r := range slices.Concat(trials, profiled) {
		for _, e := range r.Episodes {
			ofThisSide := optional.OrZero(r.Arm) == optional.OrZero(trials[0].Arm)
			if function := optional.OrZero(e.Evidence.Inside).Function; function != "" && ofThisSide {
				tally.Functions[function]++
			}
		}
	}
	return tally
}
