package explained

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/judge/explain"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained/episodetext"
	"felix/internal/small/phrase"
)

// groupLength returns the duration of the only episode, or "up to" that of the longest.
func groupLength(g explain.EpisodeGroup) string {
	if len(g) == 1 {
		return episodetext.Length(g[0])
	}
	return "up to " + episodetext.Length(slices.MaxFunc(g, func(a, b *runrecord.Episode) int { return cmp.Compare(a.DurationNs, b.DurationNs) }))
}

// GroupLabel returns a few words for a chart, such as "server stopped, 405 ms".
func GroupLabel(g explain.EpisodeGroup) string {
	label := string(g[0].Cause) + ", " + groupLength(g)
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
	g := explain.GroupEpisodes(episodes)[0]
	when := "At " + phrase.Moment(g[0].AtNs)
	if len(g) > 1 {
		when = "Every " + phrase.Stretch(g[0].PeriodNs)
	}
	if what, known := happened[g[0].Cause]; known {
		return fmt.Sprintf("%s %s %s", when, what, groupDelay(g))
	}
	return fmt.Sprintf("%s messages were held up for %s, by an unknown cause", when, groupDelay(g))
}

// groupDelay says for how long the episodes have held messages up. That is their length only if a message has waited throughout.
func groupDelay(g explain.EpisodeGroup) string {
	const throughout = 0.9
	var waitNs, lengthNs int64
	for _, e := range g {
		waitNs, lengthNs = max(waitNs, cmp.Or(e.MaxNs, e.Weight())), max(lengthNs, e.DurationNs)
	}
	if g[0].Cause == runrecord.EpisodeServerBusy || float64(waitNs) >= throughout*float64(lengthNs) {
		return groupLength(g)
	}
	return fmt.Sprintf("up to %s, in %s of %s", phrase.Duration(waitNs), phrase.Either(len(g) > 1, "episodes", "an episode"), groupLength(g))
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
