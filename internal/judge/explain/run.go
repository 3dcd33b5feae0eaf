package explain

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"felix/internal/judge/causes"
	"felix/internal/judge/explain/episodetext"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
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

	record *runrecord.Record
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
	run := &Run{RunID: r.RunID, Trial: r.Trial, TimeZero: r.TimeZero, Totals: r.EpisodeTotals, Trials: len(records), record: r}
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

// paragraphs begins with the bottleneck, the episodes and the drift. c is the case of the run.
func (run *Run) paragraphs(c *Case) []Paragraph {
	const shown = 10
	paragraphs := []Paragraph{{"bottleneck", run.Bottleneck.Lines()}, run.limitsParagraph(), {episodesLabel, run.headingSentences()}}
	paragraphs = append(run.unfinishedParagraphs(), paragraphs...)
	worst := NotableEpisodes(run.Episodes, shown)
	for i := range worst {
		e := &worst[i]
		lines := []string{episodetext.When(e) + " for " + episodetext.Length(e) + ", " + episodetext.Explanation(e)}
		if text := episodetext.Messages(e); text != "" {
			lines = append(lines, text)
		}
		for _, line := range e.ServerLines {
			lines = append(lines, "the server printed: "+line)
		}
		paragraphs = append(paragraphs, Paragraph{"at", lines})
	}
	if more := run.record.EpisodeCount() - len(worst); more > 0 {
		text := phrase.Count(more, "more episode")
		if kept := len(run.Episodes) - len(worst); kept > 0 {
			text += fmt.Sprintf("; --format json has %d of them", kept)
		}
		paragraphs = append(paragraphs, Paragraph{"also", []string{text}})
	}
	if try := causes.NextStepForEpisodes(run.record); try != "" {
		paragraphs = append(paragraphs, Paragraph{"try", []string{try}})
	}
	drift := phrase.Each(run.Drift, episodetext.Drift)
	paragraphs = append(paragraphs,
		Paragraph{"drift", drift},
		Paragraph{"memory", slices.Collect(strings.Lines(episodetext.Memory(run.record)))},
		Paragraph{"over time", slices.Collect(strings.Lines(episodetext.Latency(run.record)))},
		Paragraph{"run", append([]string{c.Name}, run.choiceSentences()...)},
		Paragraph{switchesLabel, c.switchSentences()})
	return slices.DeleteFunc(paragraphs, func(p Paragraph) bool { return len(p.Lines) == 0 })
}

func (run *Run) headingSentences() []string {
	switch {
	case run.record.Completed() == 0 && len(run.Episodes) == 0:
		return []string{"unknown: no message was measured"}
	case run.TimeZero.IsZero():
		return []string{"unknown: the record is of a version that did not look for episodes or drift"}
	case len(run.Episodes) == 0:
		return []string{"none: no stretch had latencies far above the run's own, or a rate far below"}
	}
	return []string{EpisodesSentence(run.record)}
}

// choiceSentences says which of several runs this one is.
func (run *Run) choiceSentences() []string {
	if run.Trials == 1 {
		return nil
	}
	name := "run " + store.ShortID(run.RunID)
	if run.Trial != nil {
		name = fmt.Sprintf("trial %d, %s", *run.Trial, name)
	}
	switch {
	case len(run.Episodes)+len(run.Drift) == 0:
		return []string{fmt.Sprintf("%s, is the last of n=%d trials, none of which has recorded episodes or drift", name, run.Trials)}
	case len(run.OtherUneven) == 0:
		return []string{fmt.Sprintf("%s, is the only one of n=%d trials with episodes or drift", name, run.Trials)}
	}
	const maxListed = 5
	others := phrase.Each(run.OtherUneven, store.ShortID)
	return []string{
		fmt.Sprintf("%s, is the worst of the %d among n=%d trials that have episodes or drift", name, len(others)+1, run.Trials),
		"analysis explain RUN shows the others: " + strings.Join(phrase.FirstFew(others, maxListed), ", "),
	}
}
