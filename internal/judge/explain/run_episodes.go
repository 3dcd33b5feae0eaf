package explain

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"felix/internal/judge/explain/episodetext"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// AllEpisodes returns the episodes of r, with those that only the files of its run have. If these are missing or cannot be
// read, it returns the episodes of the record, in the second case with an error.
func AllEpisodes(r *runrecord.Record, files fs.FS) ([]runrecord.Episode, error) {
	if r.EpisodeCount() <= len(r.Episodes) {
		return r.Episodes, nil
	}
	text, err := fs.ReadFile(files, runrecord.EpisodesFile)
	if errors.Is(err, fs.ErrNotExist) {
		return r.Episodes, nil
	}
	var all []runrecord.Episode
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		return r.Episodes, fmt.Errorf("%s: %w", runrecord.EpisodesFile, err)
	}
	if len(all) < len(r.Episodes) {
		return r.Episodes, nil
	}
	return all, nil
}

// WorstWeight returns the Weight of the worst episode of r. It is 0 only if r has none.
func WorstWeight(r *runrecord.Record) (ns int64) {
	for i := range r.Episodes {
		ns = max(ns, r.Episodes[i].Weight(), 1)
	}
	return ns
}

// EpisodeGroup is one episode, or all that recur with one cause and period. The worst comes first.
type EpisodeGroup []*runrecord.Episode

// GroupEpisodes returns the groups of the episodes, beginning with that of the worst one.
func GroupEpisodes(episodes []runrecord.Episode) (groups []EpisodeGroup) {
	var worstFirst []*runrecord.Episode
	for i := range episodes {
		worstFirst = append(worstFirst, &episodes[i])
	}
	slices.SortStableFunc(worstFirst, func(a, b *runrecord.Episode) int { return cmp.Compare(b.Weight(), a.Weight()) })
	type series struct {
		cause    runrecord.EpisodeCause
		periodNs int64
	}
	groupOf := map[series]int{}
	for _, e := range worstFirst {
		i, known := groupOf[series{e.Cause, e.PeriodNs}]
		if !known || e.PeriodNs == 0 {
			i, groups = len(groups), append(groups, nil)
			groupOf[series{e.Cause, e.PeriodNs}] = i
		}
		groups[i] = append(groups[i], e)
	}
	return groups
}

// NotableEpisodes returns up to n of the worst episodes, in chronological order. Two stand for all that recur with them, so
// that those do not crowd out an episode of another kind.
func NotableEpisodes(episodes []runrecord.Episode, n int) []runrecord.Episode {
	const perGroup = 2
	var candidates []runrecord.Episode
	for _, g := range GroupEpisodes(episodes) {
		for _, e := range g[:min(len(g), perGroup)] {
			candidates = append(candidates, *e)
		}
	}
	return runrecord.WorstEpisodes(candidates, n)
}

// length returns the duration of the only episode, or "up to" that of the longest.
func (g EpisodeGroup) length() string {
	if len(g) == 1 {
		return episodetext.Length(g[0])
	}
	return "up to " + episodetext.Length(slices.MaxFunc(g, func(a, b *runrecord.Episode) int { return cmp.Compare(a.DurationNs, b.DurationNs) }))
}

// Label returns a few words for a chart, such as "server stopped, 405 ms".
func (g EpisodeGroup) Label() string {
	label := string(g[0].Cause) + ", " + g.length()
	if len(g) > 1 {
		label += ", every " + phrase.Stretch(g[0].PeriodNs)
	}
	return label
}

// happened has, for each known cause, what the headline says before the duration.
var happened = map[runrecord.EpisodeCause]string{
	runrecord.EpisodeServerStopped: "the server stopped for",
	runrecord.EpisodeServerBusy:    "the server was busy for",
	runrecord.EpisodeBench:         "the bench itself held messages up for",
	runrecord.EpisodeMachine:       "the machine held messages up for",
	runrecord.EpisodeNetwork:       "the network held messages up for",
}

// Headline says what happened in the worst of the episodes, as "At 6.3 s the server stopped for 405 ms". It returns "" if
// there are none.
func Headline(episodes []runrecord.Episode) string {
	if len(episodes) == 0 {
		return ""
	}
	g := GroupEpisodes(episodes)[0]
	when := "At " + phrase.Moment(g[0].AtNs)
	if len(g) > 1 {
		when = "Every " + phrase.Stretch(g[0].PeriodNs)
	}
	if what, known := happened[g[0].Cause]; known {
		return fmt.Sprintf("%s %s %s", when, what, g.delay())
	}
	return fmt.Sprintf("%s messages were held up for %s, by an unknown cause", when, g.delay())
}

// delay says for how long the episodes have held messages up. That is their length only if a message has waited throughout.
func (g EpisodeGroup) delay() string {
	const throughout = 0.9
	var waitNs, lengthNs int64
	for _, e := range g {
		waitNs, lengthNs = max(waitNs, cmp.Or(e.MaxNs, e.Weight())), max(lengthNs, e.DurationNs)
	}
	if g[0].Cause == runrecord.EpisodeServerBusy || float64(waitNs) >= throughout*float64(lengthNs) {
		return g.length()
	}
	return fmt.Sprintf("up to %s, in %s of %s", phrase.Duration(waitNs), phrase.Either(len(g) > 1, "episodes", "an episode"), g.length())
}

// EpisodesSentence sums up the episodes of r, as "2 episodes hold 97 % of the messages above p99". It returns "" if there are
// none.
func EpisodesSentence(r *runrecord.Record) string {
	if r.EpisodeCount() == 0 {
		return ""
	}
	if effect := episodetext.Effect(r); effect != "" {
		return phrase.Count(r.EpisodeCount(), "episode") + " " + effect
	}
	return phrase.Count(r.EpisodeCount(), "episode")
}
