package verdicts

import (
	"fmt"
	"slices"
	"strconv"

	"felix/internal/judge/verdict"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

// AA lays out the result of an A/A run: the false alarms, and the noise of each metric.
func AA(r *verdict.AAResult, resumeCommand string) doc.Document {
	var gates []*verdict.Verdict
	for i := range r.Gates {
		gates = append(gates, &r.Gates[i])
	}
	s := &summary{names: NamesOf(gates...)}
	headline := doc.Headline{Text: "A/A: " + outcomeWords[r.Outcome], Tone: outcomeTones[r.Outcome]}
	var facts, method doc.Facts
	if r.Judged > 0 {
		headline.Text += fmt.Sprintf(": %d of %s raised a false alarm", r.FalseFails, phrase.Count(r.Judged, "gate"))
		facts = doc.Facts{{Label: "fail rate", Text: fmt.Sprintf("between %s and %s (95 %% interval)", percentText(r.Rate.Low), percentText(r.Rate.High))}}
	}
	caveats := phrase.Distinct(s.words().All(r.Reasons))
	if len(gates) == 1 {
		p := part{Verdict: gates[0]}
		caveats = append(caveats, s.words().All(slices.DeleteFunc(leftOut(p, r.Outcome), isDetail))...)
		facts, method = append(facts, restFacts(p.Rest, p.Pairs, resumeCommand)...), longFacts(p)
	}
	noise := doc.Table{Columns: []doc.Column{
		{Heading: "load"}, {Heading: "figure"}, {Heading: "sd of a pair", Right: true}, {Heading: "change", Right: true},
		{Heading: "interval"}, {Heading: "n", Right: true},
	}}
	order := doc.Table{Title: "the change from the first trial of a pair to the second", Columns: []doc.Column{{Heading: "load"}, {Heading: "figure"}, {Heading: "interval"}}}
	for i, m := range r.Floors {
		load := s.names.Of(m.Case)
		noise.Rows = append(noise.Rows, []string{load, m.Metric.Label(), percentText(m.SD), m.Percent(), intervalText(&m), strconv.Itoa(m.Pairs)})
		if r.Slots[i].HasInterval() {
			order.Rows = append(order.Rows, []string{load, m.Metric.Label(), r.Slots[i].Interval()})
		}
	}
	if slices.ContainsFunc(r.Floors, func(m verdict.MetricResult) bool { return m.Pairs < 2 }) {
		caveats = append(caveats, "at least two pairs are needed to measure noise")
	}
	return doc.Document{
		headline, doc.List(caveats), noise, facts,
		doc.Details{Title: "What was measured", Blocks: doc.Document{slices.Concat(method, s.names.Facts()), order}},
	}
}
