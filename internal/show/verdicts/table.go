package verdicts

import (
	"strconv"

	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

const tooFewPairs = "too few pairs"

// estimateHeader names the columns of estimateRow.
func estimateHeader(words verdict.Wording, last string) []string {
	sides := words.Name(verdict.BaseSide) + " -> " + words.Name(verdict.HeadSide)
	return []string{"metric", sides, "change", "interval", "n", last}
}

func estimateRow(name string, m *verdict.MetricResult, last string) display.Row {
	columns := []string{m.Metric.Label(), m.Values(), m.Percent(), intervalText(m), strconv.Itoa(m.Pairs), last}
	return display.Row{Case: name, Columns: columns, Weight: gate.Importance(m)}
}

func intervalText(m *verdict.MetricResult) string {
	switch withdrawn := m.Outcome == verdict.CannotJudge && m.Pairs >= stat.FewestPairs; {
	case m.HasInterval():
		return m.Interval()
	case withdrawn:
		return phrase.NotAvailable
	}
	return tooFewPairs
}

// failuresFirst orders the rows of a verdict: those that have failed come first.
func failuresFirst(metrics []verdict.MetricResult) (ordered []*verdict.MetricResult) {
	for i := range metrics {
		if metrics[i].Outcome == verdict.Fail {
			ordered = append(ordered, &metrics[i])
		}
	}
	for i := range metrics {
		if metrics[i].Outcome != verdict.Fail {
			ordered = append(ordered, &metrics[i])
		}
	}
	return ordered
}

// scoutedText is the result of a metric that does not look worse, but is not proved.
const scoutedText = "scouted"

func resultText(m *verdict.MetricResult) string {
	switch {
	case m.Outcome == verdict.Fail:
		return "FAIL"
	case m.Outcome != verdict.Pass:
		return "undecided"
	case m.Improved:
		return string(contrast.Better)
	case m.Waived:
		return "waived"
	case m.Scouted:
		return scoutedText
	case m.Guard:
		return "guard holds"
	}
	return "pass"
}

// testHeader names the columns of testRow: sd is the standard deviation of log(head/base), and MDE is the minimum
// detectable effect.
func testHeader(lastP string) []string {
	return []string{"metric", "sd", "MDE", "fail at", "pass at", "p_worse", lastP}
}

func testRow(name string, m *verdict.MetricResult, lastP verdict.Number) display.Row {
	return display.Row{Case: name, Columns: []string{
		m.Metric.Label(), percentText(m.SD), worseText(m.Metric, float64(m.MDE)),
		worseText(m.Metric, m.FailMargin), phrase.Either(m.Scouted, phrase.NotAvailable, worseText(m.Metric, m.PassMargin)),
		verdict.PValueText(m.PWorse), verdict.PValueText(lastP),
	}}
}

// worseText formats a share by which a metric is worse, such as a margin, as a change.
func worseText(m runrecord.Metric, worse float64) string {
	return contrast.By(verdict.RatioOf(m, worse)).Percent()
}

func percentText(share verdict.Number) string {
	if !optional.Finite(float64(share)) {
		return phrase.NotAvailable
	}
	return phrase.Percent(float64(share)) + " %"
}
