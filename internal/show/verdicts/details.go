package verdicts

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
	"felix/internal/small/enum"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// methodDetails returns all figures, the tests behind them, and what the verdict does and does not cover.
func (s *summary) methodDetails(figures []figure, hasMoreRows bool) doc.Document {
	var all doc.Table
	if hasMoreRows {
		all = s.table(byLoad(figures))
	}
	reasons := slices.Clone(s.reasons)
	var scope doc.Facts
	for _, p := range s.parts {
		reasons = slices.Concat(reasons, s.notes(p), p.about(s.droppedPairs(p)...), p.about(leftOut(p, s.outcome)...), p.about(slowModes(p)...))
		for i := range p.Limits {
			if l := &p.Limits[i]; l.Outcome == verdict.Pass && s.outcome != verdict.Pass { // a pass has them among its reasons
				reasons = append(reasons, l.Reason(verdict.CodeWithinLimit, ""))
			}
		}
		scope = append(scope, s.scope(p)...)
	}
	reasons = slices.DeleteFunc(reasons, func(r verdict.Reason) bool { return !isDetail(r) })
	return doc.Document{
		doc.Details{Title: "All figures", Blocks: doc.Document{all}},
		doc.Details{Title: "Margins and tests", Blocks: doc.Document{doc.List(phrase.Distinct(s.words().All(reasons))), s.tests(byLoad(figures))}},
		doc.Details{Title: "What was measured", Blocks: doc.Document{slices.Concat(scope, s.names.Facts())}},
	}
}

// tests has sd, the standard deviation of log(head/base), and MDE, the minimum detectable effect.
func (s *summary) tests(figures []figure) doc.Table {
	t := doc.Table{
		Title:   fmt.Sprintf("p_worse and p_better are corrected for %d tests (Holm), which share the level %.3g", s.testCount, s.level),
		Columns: []doc.Column{{Heading: "load"}, {Heading: "figure"}},
	}
	for _, heading := range []string{"sd", "MDE", "fail at", "pass at", "p_worse", "p_better", "p_less"} {
		t.Columns = append(t.Columns, doc.Column{Heading: heading, Right: true})
	}
	for _, f := range figures {
		if !f.IsJudged() {
			continue
		}
		t.Rows = append(t.Rows, []string{
			s.loadOf(f), f.Metric.Label(), percentText(f.SD), worseText(f.Metric, float64(f.MDE)),
			worseText(f.Metric, f.FailMargin), phrase.Either(f.Scouted, phrase.NotAvailable, worseText(f.Metric, f.PassMargin)),
			verdict.PValueText(f.PWorse), verdict.PValueText(f.PBetter), verdict.PValueText(f.PLess),
		})
	}
	return t
}

func percentText(share verdict.Number) string {
	if !optional.Finite(float64(share)) {
		return phrase.NotAvailable
	}
	return phrase.Percent(float64(share)) + " %"
}

func slowModes(p part) (reasons []verdict.Reason) {
	for _, m := range p.Modes {
		reasons = append(reasons, verdict.Reason{Code: verdict.CodeMethod, Case: m.Case}.Saying("slow trials: %s %d, %s %d of %d trials each, p %s%s",
			verdict.BaseSide, m.Base, verdict.HeadSide, m.Head, m.N, verdict.PValueText(m.P), phrase.Either(m.Judged, "", " (too few to judge)")))
	}
	return reasons
}

// scope says what a pass has proved, and what the gate has only sampled or not seen.
func (s *summary) scope(p part) (facts doc.Facts) {
	add := func(label, lead string, items []string) {
		if len(items) > 0 {
			facts = append(facts, doc.Fact{Label: label, Text: lead + strings.Join(phrase.Distinct(items), ", ")})
		}
	}
	var proved, guards, reported, withoutFiles, unseen, unwatched []string
	sampled := scoutsIn(p, verdict.ScoutClear)
	for _, m := range p.Metrics {
		switch name := m.Metric.Label() + phrase.Either(len(s.names) > 1, " ("+s.names.Of(m.Case)+")", ""); {
		case m.Scouted && m.Outcome == verdict.Pass:
			sampled = append(sampled, name)
		case m.Guard:
			guards = append(guards, name)
		case !m.Scouted:
			proved = append(proved, m.Case)
		}
		if m.Reported {
			reported = append(reported, m.Metric.Label())
		}
		if m.WithoutFiles {
			withoutFiles = []string{"without the pages of files, such as the program"}
		}
	}
	for _, sc := range p.Scouts {
		if len(sc.Unseen) > 0 {
			unseen = append(unseen, phrase.List(phrase.Each(sc.Unseen, runrecord.Metric.Label))+" of "+scoutName(sc))
		}
	}
	for _, u := range p.Unwatched {
		unwatched = append(unwatched, u.Metric.Label())
	}
	add("proved", phrase.Count(len(phrase.Distinct(proved)), "load")+onCPUs(p.ServerCPUs)+": ", p.Covered)
	add("guards", "pass if less than doubled: ", guards)
	add("suspected", "", slices.Concat(scoutsIn(p, verdict.ScoutPromoted), scoutsIn(p, verdict.ScoutSuspected)))
	add("sampled", "not proved, but no sign of a regression: ", sampled)
	facts = append(facts, longFacts(p)...)
	add("not run", "", scoutsIn(p, verdict.ScoutUnreached))
	add("not seen", "", unseen)
	add("not judged", "in some loads, most pairs lack ", unwatched)
	add("reported", "by the servers themselves: ", reported)
	add("RSS", "", withoutFiles)
	return facts
}

// onCPUs returns, for example, " with the server on 1 or 4 CPUs".
func onCPUs(counts []int) string {
	if len(counts) == 0 {
		return ""
	}
	last := len(counts) - 1
	words := phrase.Each(counts[:last], strconv.Itoa)
	return " with the server on " + strings.Join(append(words, phrase.Count(counts[last], "CPU")), " or ")
}

func scoutName(sc verdict.Scout) string { return strings.TrimPrefix(sc.Name, "scout=") }

func scoutsIn(p part, state verdict.ScoutState) (names []string) {
	for _, sc := range p.Scouts {
		if sc.State == state {
			names = append(names, scoutName(sc))
		}
	}
	return names
}

// longFacts says what a long case that does not look worse would have suspected.
func longFacts(p part) (facts doc.Facts) {
	for _, sc := range p.Scouts {
		if sc.Lasts == 0 || sc.State != verdict.ScoutClear {
			continue
		}
		amounts := phrase.Each(sc.Metrics, func(m verdict.MetricResult) string {
			return phrase.Quantity(m.Metric.Unit(), (m.FailMargin+m.PassMargin)/2*m.Denominator) + " more " + m.Metric.Label()
		})
		text := fmt.Sprintf("%s of %s would have suspected %s", phrase.Count(sc.Pairs, "pair"), phrase.About(sc.Lasts), enum.OneOf(amounts))
		facts = append(facts, doc.Fact{Label: sc.Name, Text: text})
	}
	return facts
}
