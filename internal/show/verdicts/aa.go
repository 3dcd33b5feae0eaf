package verdicts

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/judge/verdict"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// AAScreen lays out the result of an A/A run: the outcome, the noise of each metric, and the rate of false alarms.
func AAScreen(r *verdict.AAResult, exitCode int, resumeCommand string) display.Screen {
	var gates []*verdict.Verdict
	for i := range r.Gates {
		gates = append(gates, &r.Gates[i])
	}
	names := NamesOf(gates...)
	s := display.Screen{
		Headline: fmt.Sprintf("A/A: %s (exit code %d)", strings.ToUpper(r.Outcome.String()), exitCode),
		Passed:   r.Outcome == verdict.Pass,
		Reasons:  names.Wording(contrast.Sides{}).All(r.Reasons),
		Table:    display.Table{Header: []string{"metric", "sd of a pair", "change", "interval", "slot", "n"}},
	}
	tooFew := false
	for i, noise := range r.Floors {
		tooFew = tooFew || noise.Pairs < 2
		s.Table.Rows = append(s.Table.Rows, display.Row{
			Case: names.Of(noise.Case),
			Columns: []string{noise.Metric.Label(), percentText(noise.SD), noise.Percent(),
				intervalText(&noise), phrase.Either(r.Slots[i].HasInterval(), r.Slots[i].Interval(), "-"), strconv.Itoa(noise.Pairs)},
			Weight: float64(noise.SD),
		})
	}
	if len(r.Gates) == 1 {
		ofLong := r.Gates[0]
		ofLong.Scouts = slices.DeleteFunc(slices.Clone(ofLong.Scouts), func(s verdict.Scout) bool { return s.Lasts == 0 })
		s.Remarks = append(scoutRemarks(&ofLong, nil), restRemarks(ofLong.Rest, resumeCommand)...)
	}
	if r.Judged > 0 {
		s.Remarks = append(s.Remarks, display.Remark{Label: "false fails", Text: fmt.Sprintf(
			"%d of %d gates, 95 %% interval [%s, %s] (Clopper-Pearson)",
			r.FalseFails, r.Judged, percentText(r.Rate.Low), percentText(r.Rate.High))})
	}
	if slices.ContainsFunc(r.Slots, func(slot verdict.MetricResult) bool { return slot.HasInterval() }) {
		s.Remarks = append(s.Remarks, display.Remark{Label: "slot",
			Text: "interval of the change from the first trial of a pair to the second"})
	}
	if tooFew {
		s.Remarks = append(s.Remarks, display.Remark{Label: "note", Text: "at least two pairs are needed to measure noise"})
	}
	s.Remarks = append(s.Remarks, names.Remarks()...)
	return s
}
