package verdicts

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/enum"
	"felix/internal/small/phrase"
)

func isScout(v *verdict.Verdict, caseName string) bool {
	return slices.ContainsFunc(v.Scouts, func(s verdict.Scout) bool { return s.Case == caseName })
}

// scoutRemarks names the scouts by what has become of them. watched are the metrics of other cases that follow the same rule.
func scoutRemarks(v *verdict.Verdict, watched []string) []display.Remark {
	passed, failed := v.Outcome == verdict.Pass, v.Outcome == verdict.Fail
	inState := map[verdict.ScoutState][]string{}
	var unseen []string
	var long, details []display.Remark
	for _, s := range v.Scouts {
		name := strings.TrimPrefix(s.Name, "scout=")
		if s.Lasts > 0 && s.State == verdict.ScoutLeftOut { // no other case makes up for it, so the reason is no detail
			long = append(long, display.Remark{Label: "left out", Text: name + ": " + s.Why, Detail: failed})
			continue
		}
		inState[s.State] = append(inState[s.State], name)
		if s.Why != "" {
			details = append(details, display.Remark{Label: "left out", Text: name + ": " + s.Why, Detail: true})
		}
		labels := phrase.Each(s.Unseen, runrecord.Metric.Label)
		if s.Lasts > 0 && s.State == verdict.ScoutClear {
			long = append(long, longRemark(&s, passed))
		}
		if len(labels) > 0 {
			unseen = append(unseen, strings.Join(labels, " and ")+" of "+name)
		}
	}
	return slices.Concat(
		listRemark("suspected", "", slices.Concat(inState[verdict.ScoutPromoted], inState[verdict.ScoutSuspected]), !failed),
		listRemark("scouted", "not proved, but no sign of a regression: ", append(inState[verdict.ScoutClear], watched...), passed),
		long,
		listRemark("not run", "", inState[verdict.ScoutUnreached], !failed),
		listRemark("left out", "", inState[verdict.ScoutLeftOut], !failed),
		listRemark("not seen", "", unseen, passed),
		details)
}

// longRemark says what a long case that does not look worse would have suspected.
func longRemark(s *verdict.Scout, matters bool) display.Remark {
	var amounts []string
	for i := range s.Metrics {
		m := &s.Metrics[i]
		suspected := (m.FailMargin + m.PassMargin) / 2 * m.Denominator
		amounts = append(amounts, phrase.Quantity(m.Metric.Unit(), suspected)+" more "+m.Metric.Label())
	}
	text := fmt.Sprintf("%s of %s would have suspected %s", phrase.Count(s.Pairs, "pair"), phrase.About(s.Lasts), enum.OneOf(amounts))
	return display.Remark{Label: s.Name, Text: text, Detail: !matters}
}

// scoutTable has the figures of the scouts that have raised no suspicion.
func scoutTable(v *verdict.Verdict, words verdict.Wording) display.Table {
	t := display.Table{Title: "scouted, but not proved", Header: estimateHeader(words, "result")}
	for _, s := range v.Scouts {
		for i := range s.Metrics {
			m := &s.Metrics[i]
			t.Rows = append(t.Rows, estimateRow(s.Name, m, scoutedText))
		}
	}
	return t
}
