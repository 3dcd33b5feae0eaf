package explained

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/judge/causes"
	"felix/internal/judge/explain"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/explained/episodetext"
	"felix/internal/small/phrase"
)

// runParagraphs begins with the bottleneck, the episodes and the drift. c is the case of the run.
func runParagraphs(run *explain.Run, c *explain.Case) []Paragraph {
	const shown = 10
	paragraphs := []Paragraph{{"bottleneck", run.Bottleneck.Lines()}, runLimits(run), {episodesLabel, headingSentences(run)}}
	paragraphs = append(unfinishedParagraphs(run), paragraphs...)
	worst := explain.NotableEpisodes(run.Episodes, shown)
	for i := range worst {
		e := &worst[i]
		lines := []string{episodetext.When(e) + " for " + episodetext.Length(e) + ", " + episodetext.Explanation(e)}
		if text := episodetext.Messages(&run.Record.Case, e); text != "" {
			lines = append(lines, text)
		}
		for _, line := range e.ServerLines {
			lines = append(lines, "the server printed: "+line)
		}
		paragraphs = append(paragraphs, Paragraph{"at", lines})
	}
	if more := run.Record.EpisodeCount() - len(worst); more > 0 {
		text := phrase.Count(more, "more episode")
		if kept := len(run.Episodes) - len(worst); kept > 0 {
			text += fmt.Sprintf("; --format json has %d of them", kept)
		}
		paragraphs = append(paragraphs, Paragraph{"also", []string{text}})
	}
	if try := causes.NextStepForEpisodes(run.Record); try != "" {
		paragraphs = append(paragraphs, Paragraph{"try", []string{try}})
	}
	drift := phrase.Each(run.Drift, episodetext.Drift)
	paragraphs = append(paragraphs,
		Paragraph{"files", slices.Collect(strings.Lines(causes.FileWrites(run.Record)))},
		Paragraph{"drift", drift},
		Paragraph{"memory", slices.Collect(strings.Lines(episodetext.Memory(run.Record)))},
		Paragraph{"over time", slices.Collect(strings.Lines(episodetext.Latency(run.Record)))},
		Paragraph{"run", append([]string{c.Name}, choiceSentences(run)...)},
		Paragraph{switchesLabel, switchSentences(c)})
	return slices.DeleteFunc(paragraphs, func(p Paragraph) bool { return len(p.Lines) == 0 })
}

func headingSentences(run *explain.Run) []string {
	switch {
	case run.Record.Completed() == 0 && len(run.Episodes) == 0:
		return []string{"unknown: no message was measured"}
	case run.TimeZero.IsZero():
		return []string{"unknown: the record is of a version that did not look for episodes or drift"}
	case len(run.Episodes) == 0:
		return []string{"none: no stretch had latencies far above the run's own, or a rate far below"}
	}
	return []string{EpisodesSentence(run.Record)}
}

// choiceSentences says which of several runs this one is.
func choiceSentences(run *explain.Run) []string {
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

// runLimits is about this run alone.
func runLimits(run *explain.Run) Paragraph {
	p := Paragraph{Label: limitsLabel}
	for _, code := range []finding.Code{finding.CodeOutOfMemory, finding.CodeServerThrottled} {
		if f := run.Record.AllFindings().First(code); f.Found() {
			p.Lines = append(p.Lines, f.Text)
		}
	}
	return p
}

// switchSentences gives the context switches of a run that stands on both sides of c.
func switchSentences(c *explain.Case) []string {
	var lines []string
	for _, s := range c.Switches {
		text := "unknown"
		if s.All.N > 0 {
			text = fmt.Sprintf("%s voluntary and %s involuntary a delivery",
				phrase.Digits(s.Voluntary.Head), phrase.Digits(s.Involuntary.Head))
		}
		lines = append(lines, s.Process+": "+text)
	}
	if lines == nil {
		lines = []string{"unknown"}
	}
	return lines
}

// UnfinishedSentences says what the record of an unfinished run covers, and what it lacks.
func UnfinishedSentences(r *runrecord.Record) []string {
	until := r.TimeZero.Add(time.Duration(r.Rates.WindowNs)).Local().Format(time.DateTime)
	return []string{
		fmt.Sprintf("the run is still going on or was killed; these are its first %s, until %s", phrase.Stretch(r.Rates.WindowNs), until),
		"it is not valid: losses, order and the causes of some episodes are judged only at the end",
	}
}

// LatencyName returns what the latencies of r are called.
func LatencyName(r *runrecord.Record) string {
	return phrase.Either(r.Latency.Kind == workload.KindLatency, "latency", "queueing delay")
}

func unfinishedParagraphs(run *explain.Run) []Paragraph {
	s := run.Unfinished
	if s == nil {
		return nil
	}
	lines := []string{fmt.Sprintf("%s published, %d %s", phrase.Count(s.Published, "message"), s.Delivered, run.Record.Case.Outcome())}
	if d := s.Latency; d != nil {
		text := LatencyName(run.Record)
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
	return []Paragraph{{"unfinished", UnfinishedSentences(run.Record)}, {"so far", lines}}
}
