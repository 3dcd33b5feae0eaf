package table

import (
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/evidence"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// allowedAnomalies returns a line with the shares of each case whose valid trials have anomalies. Cases that only reorder
// share the last line, so that they push no loss out of sight.
func (t Table) allowedAnomalies() (lines []string) {
	var names []string
	for i := range t.Cases {
		c := &t.Cases[i]
		name := c.Qualify(c.Key)
		if c.Arm != "" {
			name += " arm=" + c.Arm
		}
		names = append(names, name)
	}
	short := bycase.PlainNames(names)
	var reordering []string
	var reordered evidence.Trials
	for i := range t.Cases {
		found := t.Cases[i].Evidence()
		switch allowed := found.Allowed(); {
		case allowed == "":
		case len(t.Cases) == 1:
			lines = append(lines, "in valid trials: "+allowed)
		case onlyReorders(found):
			reordering, reordered = append(reordering, short[names[i]]), append(reordered, found...)
		default:
			lines = append(lines, "in valid trials of "+short[names[i]]+": "+allowed)
		}
	}
	if n := len(reordering); n > 0 {
		lines = append(lines, "in valid trials of "+phrase.Either(n == 1, reordering[0], phrase.Count(n, "case"))+": "+reordered.Allowed())
	}
	return lines
}

func onlyReorders(trials evidence.Trials) bool {
	return !slices.ContainsFunc(runrecord.AnomalyKinds, func(kind runrecord.AnomalyKind) bool {
		return kind != runrecord.AnomalyReordered && trials.Anomaly(kind).Count > 0
	})
}
