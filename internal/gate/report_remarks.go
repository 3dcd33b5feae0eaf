package gate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/contrast"
	"felix/internal/display"
	"felix/internal/verdict"
)

// marginRemarks states the margins in the terms of the column "change".
func marginRemarks(metrics []verdict.MetricResult, failLabel, passLabel string) []display.Remark {
	metrics = slices.DeleteFunc(slices.Clone(metrics), func(m verdict.MetricResult) bool { return m.Waived })
	if len(metrics) == 0 {
		return nil
	}
	fail := marginsText(metrics, func(m *verdict.MetricResult) float64 { return m.FailMargin })
	pass := marginsText(metrics, func(m *verdict.MetricResult) float64 { return m.PassMargin })
	return []display.Remark{
		{Label: failLabel, Text: "significantly beyond: " + fail},
		{Label: passLabel, Text: "significantly within: " + pass},
	}
}

// marginsText lists a margin by metric: "p50, CPU +5.0 %; delivered -4.8 %". Where a noise floor makes it differ
// between cases, it gives the range.
func marginsText(metrics []verdict.MetricResult, marginOf func(*verdict.MetricResult) float64) string {
	var texts []string
	labels := map[string][]string{} // by text
	for i := range metrics {
		metric := metrics[i].Metric
		if slices.ContainsFunc(metrics[:i], func(m verdict.MetricResult) bool { return m.Metric == metric }) {
			continue
		}
		least, most := marginOf(&metrics[i]), marginOf(&metrics[i])
		for k := range metrics {
			if m := &metrics[k]; m.Metric == metric {
				least, most = min(least, marginOf(m)), max(most, marginOf(m))
			}
		}
		text := worseText(metric, least)
		if widest := worseText(metric, most); widest != text {
			text += " to " + widest
		}
		if labels[text] == nil {
			texts = append(texts, text)
		}
		if !slices.Contains(labels[text], metric.Label()) {
			labels[text] = append(labels[text], metric.Label())
		}
	}
	for i, text := range texts {
		texts[i] = strings.Join(labels[text], ", ") + " " + text
	}
	return strings.Join(texts, "; ")
}

// keptLimits sums up each absolute limit in the cases that keep it, by the case that comes closest.
func keptLimits(limits []verdict.LimitResult) []display.Remark {
	var order []string
	byText := map[string][]verdict.LimitResult{}
	for _, l := range limits {
		if l.Outcome != verdict.Pass {
			continue
		}
		if byText[l.Text] == nil {
			order = append(order, l.Text)
		}
		byText[l.Text] = append(byText[l.Text], l)
	}
	var remarks []display.Remark
	for _, text := range order {
		kept := byText[text]
		worst := slices.MinFunc(kept, func(a, b verdict.LimitResult) int {
			return cmp.Compare(a.Metric.Speed(float64(a.Head)), b.Metric.Speed(float64(b.Head)))
		})
		where := "in 1 case:"
		if len(kept) > 1 {
			where = fmt.Sprintf("in %d cases: at worst", len(kept))
		}
		unit := display.UnitOf(worst.Unit, float64(worst.Head))
		remarks = append(remarks, display.Remark{Label: "limit", Text: fmt.Sprintf("%s holds %s %s %s [%s, %s], n=%d", text, where,
			unit.Number(float64(worst.Head)), unit.Name, unit.Number(float64(worst.Low)), unit.Number(float64(worst.High)), worst.N)})
	}
	return remarks
}

// coveredRemarks says what a pass is about.
func coveredRemarks(v *verdict.Verdict) []display.Remark {
	if v.Outcome != verdict.Pass || len(v.Covered) == 0 {
		return nil
	}
	return []display.Remark{{Label: "covered", Text: strings.Join(v.Covered, ", ")}}
}

// retiredRemarks names the cases that passed at an earlier analysis.
func retiredRemarks(retired []verdict.Retired, names CaseNames) []display.Remark {
	if len(retired) == 0 {
		return nil
	}
	const maxNamed = 4
	var parts []string
	for _, r := range retired[:min(len(retired), maxNamed)] {
		parts = append(parts, fmt.Sprintf("%s after %d pairs", names.Of(r.Cell), r.Pairs))
	}
	if more := len(retired) - maxNamed; more > 0 {
		parts = append(parts, fmt.Sprintf("%d more (see n)", more))
	}
	return []display.Remark{{Label: "retired", Text: strings.Join(parts, "; ")}}
}

// seenRemarks states what the trials have found without harm to the outcome. It belongs first, where no screen cuts it off.
func seenRemarks(prefix string, v *verdict.Verdict, names CaseNames) (seen []display.Remark) {
	for _, text := range names.Shorten(v.Seen) {
		seen = append(seen, display.Remark{Label: "seen", Text: prefix + text})
	}
	return seen
}

// remarks returns the footnotes of a verdict. Slow modes and changes of the machine are details, because they are among
// the reasons if they matter.
func remarks(v *verdict.Verdict, names CaseNames) []display.Remark {
	var all []display.Remark
	var texts []string
	add := func(label, text string, detail bool) {
		all = append(all, display.Remark{Label: label, Detail: detail})
		texts = append(texts, text)
	}
	for i := range v.Metrics {
		if m := &v.Metrics[i]; m.Waived {
			add("waived", fmt.Sprintf("%s: %s up to %s", m.Cell, m.Metric.Label(), worseText(m.Metric, m.FailMargin)), false)
		}
	}
	for _, note := range v.Notes {
		add("note", note, false)
	}
	for i := range v.Dropped {
		if drops := &v.Dropped[i]; drops.Dropped != 0 {
			add("dropped", droppedPairsText(drops), false)
		}
	}
	for i := range v.Modes {
		add("slow mode", slowModeText(&v.Modes[i]), true)
	}
	for i := range v.Sentinels {
		add("machine", machineSpeedText(&v.Sentinels[i]), true)
	}
	for i, text := range names.Shorten(texts) {
		all[i].Text = text
	}
	return all
}

// slowModeText says how many trials of each version were much slower than the rest.
func slowModeText(m *verdict.SlowModeResult) string {
	text := fmt.Sprintf("%s: base %d, head %d of %d trials each, p %s",
		m.Cell, m.Base, m.Head, m.N, verdict.PValueText(m.P))
	if !m.Judged {
		text += " (too few to judge)"
	}
	return text
}

// machineSpeedText says whether the machine itself ran at a different speed for head than for base.
func machineSpeedText(s *verdict.SentinelResult) string {
	return fmt.Sprintf("%s speed for head: %s, n=%d, changed: %v",
		s.Name, contrast.Within(s.Ratio, s.Low, s.High), s.N, s.SpeedChanged)
}

// droppedPairsText says how many pairs of trials could not be used, and why.
func droppedPairsText(d *verdict.CellDrops) string {
	baseCauses := cmp.Or(d.Base.String(), "none")
	headCauses := cmp.Or(d.Head.String(), "none")
	return fmt.Sprintf("%s: %d of %d pairs; base: %s; head: %s", d.Cell, d.Dropped, d.Pairs, baseCauses, headCauses)
}
