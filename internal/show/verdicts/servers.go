package verdicts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/small/phrase"
)

// A comparison of two servers has the outcome and the exit code of any other. But neither side is the newer one, so its
// report names both, and tells of better and worse alike.

// Standing says how head stands against base, for sides that have names: "Against nats, redis is better in p99; worse
// in CPU". Two targets of one system may be an old and a new version, so there the outcome of the gate comes first.
func Standing(t gate.TwoArms) string {
	base, head := t.Sides.Base, t.Sides.Head
	outcome := strings.TrimSuffix(outcomeText(t.Outcome, ""), ": ") + ": "
	findings := findingsText(t)
	judged := t.Outcome != verdict.CannotJudge && t.Outcome != verdict.Continue
	failsOtherwise := t.Outcome == verdict.Fail &&
		!slices.ContainsFunc(t.Metrics, func(m verdict.MetricResult) bool { return m.Outcome == verdict.Fail })
	switch {
	case faultsLead(t):
		return faultHeadline(t, head, base)
	case !judged || failsOtherwise || findings == "" && t.Outcome != verdict.Pass:
		return fmt.Sprintf("%s%s against %s", outcome, head, base)
	case t.SystemsDiffer && t.Outcome != verdict.Inconclusive:
		outcome = ""
	}
	standing := fmt.Sprintf("%s is %s", head, cmp.Or(findings, "not worse"))
	if unjudged := unjudgedCosts(t.Outcome, t.Verdict); unjudged != "" && outcome != "" {
		outcome = outcomeText(t.Outcome, "") + unjudged + ": " // the names may fill the line
	} else {
		standing += unjudged
	}
	if outcome == "" {
		return "Against " + base + ", " + standing
	}
	return outcome + "against " + base + ", " + standing
}

// findingsText lists the metrics that differ significantly, as "better in p99 (2 of 4 cases); worse in RSS; mixed in CPU".
func findingsText(t gate.TwoArms) string {
	type tally struct{ better, worse, cases int }
	var labels []string
	tallies := map[string]tally{}
	for i := range t.Metrics {
		m := &t.Metrics[i]
		n := tallies[m.Metric.Label()]
		n.cases++
		switch m.BeyondMargin() {
		case contrast.Better:
			n.better++
		case contrast.Worse:
			n.worse++
		}
		labels, tallies[m.Metric.Label()] = append(labels, m.Metric.Label()), n
	}
	var better, worse, mixed []string
	for _, label := range phrase.Distinct(labels) {
		n := tallies[label]
		inSome := label
		if differing := n.better + n.worse; differing < n.cases {
			inSome += fmt.Sprintf(" (%d of %d cases)", differing, n.cases)
		}
		switch {
		case n.better > 0 && n.worse > 0:
			mixed = append(mixed, label)
		case n.better > 0:
			better = append(better, inSome)
		case n.worse > 0:
			worse = append(worse, inSome)
		}
	}
	var parts []string
	add := func(finding string, metrics []string) {
		if len(metrics) > 0 {
			parts = append(parts, finding+" in "+strings.Join(metrics, ", "))
		}
	}
	add("better", better)
	add("worse", worse)
	add("mixed", mixed)
	return strings.Join(parts, "; ")
}

// serverResultText is resultText without the words of a gate.
func serverResultText(m *verdict.MetricResult) string {
	switch direction := m.BeyondMargin(); {
	case direction != contrast.Unclear:
		return string(direction)
	case m.Outcome == verdict.Pass && !m.Waived && !m.Scouted:
		return "not worse"
	}
	return resultText(m)
}
