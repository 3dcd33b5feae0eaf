package report

import (
	"slices"
	"strings"

	"felix/internal/judge/causes"
	"felix/internal/judge/explain"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained"
	"felix/internal/show/explained/episodetext"
	"felix/internal/small/phrase"
)

// The list of a run's episodes shows the worst at once, and others on a click.
const shownEpisodes, listedEpisodes = 5, 100

// addEpisodes lists the drift of r and its episodes, which are more than r may have.
func (run *Run) addEpisodes(r *runrecord.Record, episodes []runrecord.Episode) {
	if len(episodes) > 0 {
		run.Summary = append(run.Summary, asSentence(withSymbols(explained.EpisodesSentence(r))))
	}
	if text := causes.FileWrites(r); text != "" {
		run.Summary = append(run.Summary, asSentence(text))
	}
	for _, d := range r.Drift {
		run.Summary = append(run.Summary, asSentence("drift: "+withSymbols(episodetext.Drift(d))))
	}
	if text := episodetext.Memory(r); text != "" {
		run.Summary = append(run.Summary, asSentence("the server's memory: "+text))
	}
	if text := episodetext.Latency(r); text != "" {
		run.Summary = append(run.Summary, asSentence("over time: "+withSymbols(text)))
	}
	listed := runrecord.WorstEpisodes(episodes, listedEpisodes)
	worst := explain.NotableEpisodes(listed, shownEpisodes)
	for i := range listed {
		e := &listed[i]
		part := Part{
			Label: episodetext.When(e), Lines: []string{episodetext.Length(e) + ", " + withSymbols(episodetext.Explanation(e))}, Log: strings.Join(e.ServerLines, "\n"),
		}
		if text := episodetext.Messages(&r.Case, e); text != "" {
			part.Lines = append(part.Lines, withSymbols(text))
		}
		if slices.ContainsFunc(worst, func(w runrecord.Episode) bool { return w.AtNs == e.AtNs }) {
			run.Worst = append(run.Worst, part)
		} else {
			run.Others = append(run.Others, part)
		}
	}
	if milder := r.EpisodeCount() - len(listed); milder > 0 {
		run.Remarks = slices.Insert(run.Remarks, 0, "The list leaves out "+phrase.Count(milder, "milder episode")+".")
	}
}
