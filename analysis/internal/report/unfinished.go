package report

import (
	"fmt"
	"slices"
	"strings"

	"felix/analysis/internal/load"
	"felix/analysis/internal/view"
	"felix/internal/judge/explain"
	"felix/internal/record/runrecord"
	"felix/internal/show/explained"
	"felix/internal/small/phrase"
)

// markUnfinished says at the top of the page that a run has not ended. Beside finished trials, such a run adds only its time line.
func (sr *Report) markUnfinished(p *Page, say load.Say) error {
	first := sr.sessions[0]
	if first.Session.Unfinished {
		r, timelines, err := sr.unfinishedRun(first, say)
		if err != nil {
			return err
		}
		p.Verdict, p.Tone = "Unfinished run: its first "+phrase.Stretch(r.Rates.WindowNs), Plain
		p.Trust, p.Figures = unfinishedText(r), figuresSoFar(r)
		p.Title, p.Runs, p.RunsFirst = p.Verdict+" · "+first.DirName(), timelines, true
		return nil
	}
	for _, s := range sr.sessions {
		unfinished := load.Unfinished(s.Session, say)
		for _, session := range slices.Backward(unfinished[:min(len(unfinished), maxTypicalRuns)]) {
			loaded, err := view.LoadSession(load.Found{Session: session}, load.SayNothing)
			if err != nil {
				return err
			}
			_, timelines, err := sr.unfinishedRun(loaded, say)
			if err != nil {
				return err
			}
			p.Runs = append(timelines, p.Runs...)
		}
		if n := len(unfinished); n > 0 {
			p.Trust = strings.TrimSpace(fmt.Sprintf("%s %s also has %s, shown over time below and counted in no figure.",
				p.Trust, s.DirName(), phrase.Count(n, "unfinished run")))
		}
	}
	return nil
}

// unfinishedRun returns the only record of s, and its time line.
func (sr *Report) unfinishedRun(s *view.Session, say load.Say) (*runrecord.Record, []Run, error) {
	records, err := s.FullRecords(s.Runs)
	if err != nil {
		return nil, nil, err
	}
	r := records[s.Runs[0].Line]
	timelines := sr.pageTimelines(s, s.Runs, records, nil, say)
	for i := range timelines {
		run := &timelines[i]
		run.Title = "An unfinished run over time"
		run.Name = strings.TrimSuffix("an unfinished run: "+sr.ownPart(s.Runs[0].Name), ": ")
		if !sr.sessions[0].Session.Unfinished {
			soFar := phrase.Each(figuresSoFar(r), func(f Figure) string { return fmt.Sprintf("%s: %s, %s", f.What, f.Value, f.Interval) })
			run.Which = strings.TrimSpace(unfinishedText(r) + " " + strings.Join(phrase.Each(soFar, asSentence), " "))
		}
	}
	return r, timelines, nil
}

func unfinishedText(r *runrecord.Record) string {
	return strings.Join(phrase.Each(explained.UnfinishedSentences(r), asSentence), " ")
}

func figuresSoFar(r *runrecord.Record) (figures []Figure) {
	soFar := explain.SoFarOf(r)
	if perSec, _ := r.CompletedRates(); perSec != nil && (soFar.Latency == nil || r.Case.MeasuresThroughput()) {
		figures = append(figures, Figure{What: "rate so far", Value: phrase.Thousands(*perSec) + " msg/s", Interval: "n=" + r.Case.Counted(soFar.Delivered)})
	}
	if d := soFar.Latency; d != nil {
		add := func(what string, ns *int64) {
			if ns != nil && len(figures) < maxFigures {
				figures = append(figures, Figure{What: what, Value: withSymbols(phrase.Duration(*ns)), Interval: "n=" + r.Case.Counted(d.N)})
			}
		}
		add("median "+explained.LatencyName(r)+" so far", d.P50Ns)
		add("p99 latency", d.P99Ns)
		add("slowest message", d.MaxNs)
	}
	return figures
}
