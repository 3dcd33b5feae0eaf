package summary

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/causes"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/explained/episodetext"
	"felix/internal/small/phrase"
)

// briefEpisodes adds the worst episodes and the drift.
func (s *summary) briefEpisodes() {
	if worst := s.shownEpisodes(); len(worst) > 0 {
		s.episodesHeading()
		for i, head := range episodeHeads(worst) {
			s.episodeRow(head, episodetext.Explanation(&worst[i]))
		}
		s.nextStepForEpisodes()
	}
	s.drift()
}

// shownEpisodes returns the three worst episodes, without those that the first lines already tell of.
func (s *summary) shownEpisodes() []runrecord.Episode {
	const shown = 3
	episodes := s.run.Episodes
	if s.headTellsOfDelays() {
		episodes = slices.DeleteFunc(slices.Clone(episodes), isOfOurSide)
	}
	return runrecord.WorstEpisodes(episodes, shown)
}

func isOfOurSide(e runrecord.Episode) bool {
	return e.Cause == runrecord.EpisodeBench || e.Cause == runrecord.EpisodeMachine
}

// episodes adds every episode of the record with its messages, and the drift.
func (s *summary) episodes() {
	s.episodesHeading()
	for i, head := range episodeHeads(s.run.Episodes) {
		e := &s.run.Episodes[i]
		s.episodeRow(head, episodetext.Explanation(e))
		indent := strings.Repeat(" ", len(head))
		if text := episodetext.Messages(&s.run.Case, e); text != "" {
			s.episodeRow(indent, text)
		}
		for _, line := range e.ServerLines {
			s.Line("", "%s| %s", indent, line)
		}
	}
	if milder := s.run.EpisodeCount() - len(s.run.Episodes); milder > 0 {
		s.Line("", "and %d milder", milder)
	}
	s.nextStepForEpisodes()
	s.drift()
}

func (s *summary) nextStepForEpisodes() {
	if try := causes.NextStepForEpisodes(s.run); try != "" {
		s.episodeRow("", "try "+try)
	}
}

func (s *summary) episodesHeading() {
	if n := s.run.EpisodeCount(); n > 0 {
		s.Line("episodes", "%s %s", phrase.Count(n, "slow period"), episodetext.Effect(s.run))
	}
}

// episodeHeads returns when each episode began and how long it lasted, in texts of equal width.
func episodeHeads(episodes []runrecord.Episode) []string {
	rows := make([][]string, len(episodes))
	for i := range episodes {
		rows[i] = []string{"at " + episodetext.When(&episodes[i]), episodetext.Length(&episodes[i])}
	}
	var heads []string
	for _, row := range rows {
		widths := display.ColumnWidths(rows)
		heads = append(heads, fmt.Sprintf("%-*s  %*s  ", widths[0], row[0], widths[1], row[1]))
	}
	return heads
}

// episodeRow adds text after head, and wraps it within its own column.
func (s *summary) episodeRow(head, text string) {
	const labelColumn = len("INVALID RUN ")
	for _, line := range display.Wrap(text, display.Width()-labelColumn-len(head), "") {
		s.Line("", "%s%s", head, line)
		head = strings.Repeat(" ", len(head))
	}
}

func (s *summary) drift() {
	label := "drift"
	for _, d := range s.run.Drift {
		s.Line(label, "%s", episodetext.Drift(d))
		label = ""
	}
	if text := episodetext.Memory(s.run); text != "" {
		s.Line("memory", "%s", text)
	}
	if text := episodetext.Latency(s.run); text != "" {
		s.Line("over time", "%s", text)
	}
}

// worstEpisodeText describes the worst episode of r in a few words, or returns "".
func worstEpisodeText(r *runrecord.Record) string {
	worst := runrecord.WorstEpisodes(r.Episodes, 1)
	if len(worst) == 0 {
		return ""
	}
	e := &worst[0]
	return fmt.Sprintf("episode of %s at %s: %s", episodetext.Length(e), phrase.Moment(e.AtNs), e.Cause)
}
