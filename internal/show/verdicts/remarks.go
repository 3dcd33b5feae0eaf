package verdicts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// marginRemarks states the margins in the terms of the column "change".
func marginRemarks(metrics []verdict.MetricResult, failLabel, passLabel string) []display.Remark {
	metrics = slices.DeleteFunc(slices.Clone(metrics), func(m verdict.MetricResult) bool { return m.Waived })
	if len(metrics) == 0 {
		return nil
	}
	fail := marginsText(metrics, func(m *verdict.MetricResult) float64 { return m.FailMargin })
	if unguarded := slices.DeleteFunc(slices.Clone(metrics), func(m verdict.MetricResult) bool { return m.Guard || m.Scouted }); len(unguarded) > 0 {
		metrics = unguarded
	}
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
			if a.Metric.Info().Kind == runrecord.GrowthMetric { // which can be 0 or negative
				return cmp.Compare(b.Head, a.Head)
			}
			return cmp.Compare(a.Metric.Speed(float64(a.Head)), b.Metric.Speed(float64(b.Head)))
		})
		where := "in 1 case:"
		if len(kept) > 1 {
			where = fmt.Sprintf("in %d cases: at worst", len(kept))
		}
		unit := phrase.UnitOf(worst.Unit, float64(worst.Head))
		remarks = append(remarks, display.Remark{Label: "limit", Text: fmt.Sprintf("%s holds %s %s %s [%s, %s], n=%d", text, where,
			unit.Number(float64(worst.Head)), unit.Name, unit.Number(float64(worst.Low)), unit.Number(float64(worst.High)), worst.N)})
	}
	return remarks
}

func repeatRemarks(command string) []display.Remark {
	if command == "" {
		return nil
	}
	return []display.Remark{{Label: "repeat", Text: command, Command: true}}
}

// waiverRemarks writes waivers for a gate file, in the style of YAML that stays valid when its line is wrapped.
func waiverRemarks(waivers []verdict.Waiver) []display.Remark {
	const mostInBrief = 4
	if len(waivers) == 0 {
		return nil
	}
	var entries []string
	for _, w := range waivers {
		entries = append(entries, fmt.Sprintf("{metric: %s, at: %q, ceiling: %.0f%%, reason: %s, expiry: %s}",
			w.Metric.Label(), w.At, 100*w.Ceiling, w.Reason, w.Expiry.Format(time.DateOnly)))
	}
	return []display.Remark{{Label: "to accept", Text: "waivers: [" + strings.Join(entries, ", ") + "]", Detail: len(waivers) > mostInBrief}}
}

// restRemarks says how to go on with a gate that more pairs could decide.
func restRemarks(rest *verdict.Rest, resumeCommand string) []display.Remark {
	if rest == nil {
		return nil
	}
	text := phrase.Count(rest.Pairs, "more pair")
	if rest.Time > 0 {
		text += ", in about " + phrase.About(rest.Time)
	}
	remarks := []display.Remark{{Label: "may need", Text: text}}
	if resumeCommand != "" {
		remarks = append(remarks, display.Remark{Label: "resume", Text: resumeCommand, Command: true})
	}
	return remarks
}

// seenRemarks states what the trials have found without harm to the outcome. It belongs first, where no screen cuts it off.
func seenRemarks(prefix string, v *verdict.Verdict, words verdict.Wording) (seen []display.Remark) {
	for _, text := range words.All(v.Seen) {
		seen = append(seen, display.Remark{Label: "seen", Text: prefix + text})
	}
	return seen
}

// remarks returns the footnotes of a verdict. Slow modes are details, because they are among
// the reasons, or what was seen, if they matter.
func remarks(v *verdict.Verdict, words verdict.Wording) (all []display.Remark) {
	const base, head = verdict.BaseSide, verdict.HeadSide
	add := func(label string, detail bool, r verdict.Reason) {
		all = append(all, display.Remark{Label: label, Text: words.Of(r), Detail: detail})
	}
	for i := range v.Metrics {
		if m := &v.Metrics[i]; m.Waived {
			add("waived", false, verdict.Reason{Case: m.Case}.Saying("%s up to %s", m.Metric, worseText(m.Metric, m.FailMargin)))
		}
	}
	for _, note := range v.Notes {
		add("note", false, note)
	}
	for i := range v.Dropped {
		if d := &v.Dropped[i]; d.Dropped != 0 {
			add("dropped", false, verdict.Reason{Case: d.Case}.Saying("%d of %d pairs; %s: %s; %s: %s",
				d.Dropped, d.Pairs, base, cmp.Or(d.Base.String(), "none"), head, cmp.Or(d.Head.String(), "none")))
		}
	}
	for i := range v.Modes {
		m, unjudged := &v.Modes[i], " (too few to judge)"
		if m.Judged {
			unjudged = ""
		}
		add("slow mode", true, verdict.Reason{Case: m.Case}.Saying("%s %d, %s %d of %d trials each, p %s%s",
			base, m.Base, head, m.Head, m.N, verdict.PValueText(m.P), unjudged))
	}
	return all
}
