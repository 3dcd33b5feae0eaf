package explain

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// Run tells what happened in one run.
type Run struct {
	RunID      string                `json:"run_id"`
	Trial      *int                  `json:"trial"`
	Bottleneck *runrecord.Bottleneck `json:"bottleneck,omitempty"`
	// TimeZero is missing if the run has not looked for episodes and drift. Both lists are then null.
	TimeZero time.Time                `json:"time_zero,omitzero"`
	Totals   *runrecord.EpisodeTotals `json:"episode_totals,omitempty"`
	Episodes []runrecord.Episode      `json:"episodes"`
	Drift    []runrecord.Drift        `json:"drift"`
	Growth   *runrecord.Growth        `json:"growth,omitempty"`

	// Trials is the number of runs among which this one was chosen. OtherUneven has the ids of the others that have episodes
	// or drift, beginning with the worst episode.
	Trials      int      `json:"trials"`
	OtherUneven []string `json:"other_uneven_runs,omitempty"`

	Unfinished *SoFar `json:"unfinished,omitempty"` // missing if the run has ended

	Record *runrecord.Record `json:"-"`
}

// OfRuns describes a run that has nothing to be compared with: of the records of s, which must not be empty, the one with
// the worst episode, or else one that drifts, or else the last. It stands on both sides of the only case.
func OfRuns(s *store.Session, records []*runrecord.Record, logf func(format string, args ...any)) *Explanation {
	uneven := slices.DeleteFunc(slices.Clone(records), func(r *runrecord.Record) bool { return len(r.Episodes)+len(r.Drift) == 0 })
	slices.SortStableFunc(uneven, func(a, b *runrecord.Record) int { return cmp.Compare(WorstWeight(b), WorstWeight(a)) })
	r := records[len(records)-1]
	if len(uneven) > 0 {
		r, uneven = uneven[0], uneven[1:]
	}
	run := &Run{RunID: r.RunID, Trial: r.Trial, TimeZero: r.TimeZero, Totals: r.EpisodeTotals, Trials: len(records), Record: r}
	if run.Bottleneck, run.Growth = r.Bottleneck, r.Growth; s.Unfinished {
		run.Unfinished = SoFarOf(r)
	}
	if !r.TimeZero.IsZero() {
		all, err := AllEpisodes(r, os.DirFS(s.RunDir(r.RunID)))
		if err != nil {
			logf("run %s: %v", r.RunID, err)
		}
		run.Episodes, run.Drift = append([]runrecord.Episode{}, all...), append([]runrecord.Drift{}, r.Drift...)
	}
	for _, other := range uneven {
		run.OtherUneven = append(run.OtherUneven, other.RunID)
	}

	t := Trials{Base: []*runrecord.Record{r}, Head: []*runrecord.Record{r}}
	name := fmt.Sprintf("%s, n=%d deliveries", r.Case.Key, r.Counts.Delivered)
	if !r.Valid {
		name += ", NOT valid"
	}
	c := Case{Name: name, BaseTrials: 1, HeadTrials: 1, Switches: t.switches(false)}
	return &Explanation{Schema: Schema, Run: run, Base: r.RunID, Head: r.RunID, Cases: []Case{c}}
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
