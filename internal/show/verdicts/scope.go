package verdicts

import (
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// Scope says what a pass has proved, and what it has only looked at. For a failure, it says how to repeat the case.
func Scope(t gate.TwoArms) []display.Remark {
	v, passed := t.Verdict, t.Outcome == verdict.Pass
	var proved []verdict.MetricResult
	var cases, guards, watched []string
	names := NamesOf(v)
	for _, m := range v.Metrics {
		switch name := m.Metric.Label() + " of " + names.Of(m.Case); {
		case isScout(v, m.Case), m.Scouted && m.Outcome != verdict.Pass:
		case m.Scouted && m.Metric != m.Metric.Plain() && passesEverywhere(v, m.Metric):
			watched = append(watched, m.Metric.Label())
		case m.Scouted:
			watched = append(watched, name)
		case m.Guard:
			guards = append(guards, name)
		default:
			proved, cases = append(proved, m), append(cases, m.Case)
		}
	}
	remarks := detailsUnless(!t.SystemsDiffer, repeatRemarks(t.RepeatCommand))
	if passed {
		remarks = slices.Concat(
			listRemark("proved", phrase.Count(len(phrase.Distinct(cases)), "case")+onCPUs(v.ServerCPUs)+": ", v.Covered, true),
			listRemark("changes", "", worstChanges(proved), !briefOf(t).whole))
	}
	if slices.ContainsFunc(v.Metrics, func(m verdict.MetricResult) bool { return m.WithoutFiles && m.Outcome == verdict.Fail }) {
		remarks = append(remarks, display.Remark{Label: "RSS", Text: "without the pages of files, such as the program"})
	}
	return slices.Concat(remarks, listRemark("guards", "pass if less than doubled: ", guards, passed), scoutRemarks(v, phrase.Distinct(watched)),
		listRemark("reported", "by the servers themselves: ", reported(v), true), listRemark("not judged", "most pairs lack ", unwatched(v), passed))
}

// reported names the metrics that rest on what the servers have said about themselves.
func reported(v *verdict.Verdict) (labels []string) {
	for _, m := range v.Metrics {
		if m.Reported {
			labels = append(labels, m.Metric.Label())
		}
	}
	return phrase.Distinct(labels)
}

// unwatched names the watched metrics that were not judged, as "p99 and max in 3 cases".
func unwatched(v *verdict.Verdict) []string {
	cases := map[string]int{}
	for _, u := range v.Unwatched {
		cases[u.Metric.Label()]++
	}
	var counts []int
	labels := map[int][]string{}
	for _, label := range phrase.MostFrequentFirst(cases) {
		n := cases[label]
		counts, labels[n] = append(counts, n), append(labels[n], label)
	}
	return phrase.Each(slices.Compact(counts), func(n int) string { return phrase.List(labels[n]) + " in " + phrase.Count(n, "case") })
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

func passesEverywhere(v *verdict.Verdict, metric runrecord.Metric) bool {
	return !slices.ContainsFunc(v.Metrics, func(m verdict.MetricResult) bool { return m.Metric == metric && m.Outcome != verdict.Pass })
}

// unjudgedCosts returns what the first line of a pass adds if it does not cover CPU time, memory, stalls or drift in some case, or "".
func unjudgedCosts(outcome verdict.Outcome, verdicts ...*verdict.Verdict) string {
	var costs []string
	for _, v := range verdicts {
		if slices.ContainsFunc(v.Scouts, func(s verdict.Scout) bool { return s.Lasts > 0 && s.State == verdict.ScoutLeftOut }) {
			costs = append(costs, "stalls", "drift")
		}
		for _, note := range v.Notes {
			switch info := note.Metric.Info(); {
			case note.Code != verdict.CodeNotJudged:
			case note.Metric == runrecord.Stalls:
				costs = append(costs, "stalls")
			case note.Metric == runrecord.P50Growth:
				costs = append(costs, "drift")
			case info.Kind == runrecord.MemoryMetric || note.Metric == runrecord.RSSGrowth:
				costs = append(costs, "memory")
			case info.NeedsServerCPU:
				costs = append(costs, "CPU time")
			}
		}
	}
	if slices.Sort(costs); outcome != verdict.Pass || len(costs) == 0 {
		return ""
	}
	return ", with " + phrase.List(slices.Compact(costs)) + " NOT JUDGED"
}

// listRemark returns one remark with the items, if there are any. Unless it matters, it is a detail.
func listRemark(label, lead string, items []string, matters bool) []display.Remark {
	if len(items) == 0 {
		return nil
	}
	return []display.Remark{{Label: label, Text: lead + strings.Join(items, ", "), Detail: !matters}}
}

// worstChanges returns for each metric the change in the case whose interval reaches furthest to the worse, as "p50 +2.0 % [-1.3, +6.1]".
func worstChanges(results []verdict.MetricResult) []string {
	order := runrecord.Metrics()
	slices.SortStableFunc(results, func(a, b verdict.MetricResult) int {
		return slices.Index(order, a.Metric.Plain()) - slices.Index(order, b.Metric.Plain())
	})
	atWorst := func(m *verdict.MetricResult) float64 { _, most := m.HarmBounds(); return most }
	var labels []string
	worst := map[string]*verdict.MetricResult{} // by label, which the two delivered rates share
	for i := range results {
		m, label := &results[i], results[i].Metric.Label()
		if labels = append(labels, label); worst[label] == nil || atWorst(m) > atWorst(worst[label]) {
			worst[label] = m
		}
	}
	return phrase.Each(phrase.Distinct(labels), func(label string) string {
		return label + " " + worst[label].Percent() + " " + intervalText(worst[label])
	})
}
