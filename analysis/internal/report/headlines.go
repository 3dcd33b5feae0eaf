package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/view"
	"felix/internal/judge/bycase"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/runkind"
	"felix/internal/small/phrase"
)

// mainFigures picks up to maxFigures headline numbers for the HTML report of a session that is not a
// comparison. Each number comes from one cell.
func mainFigures(s *view.Session) []Figure {
	all := withShortNames(s)
	if onlyOverload(s.Cells) {
		return overloadFigures(all)
	}
	latencyCells, rateCells, highlighted := splitByMainMetric(all)
	fastest, _ := extremes(preferAgreeing(latencyCells))
	fastestOfAll, slowest := extremes(latencyCells)
	_, highestRate := extremes(preferAgreeing(rateCells))
	lowestRate, highestOfAll := extremes(rateCells)

	var figures []Figure
	addIfMeasured := func(label string, c namedCell, f bycase.Figure) {
		if f.N > 0 {
			if len(all) == 1 {
				label = strings.TrimPrefix(strings.TrimPrefix(label, "lowest "), "highest ")
			}
			figures = append(figures, figureOf(c.Provisos.After(label), c.name, f))
		}
	}
	addBest := func(label string, c, best namedCell) {
		addIfMeasured(label, c, c.Main)
		if text := passedOver(c, best); text != "" {
			figures[len(figures)-1].Interval += "; " + text
		}
	}
	// In order of importance. The later numbers appear only if earlier ones were not measured.
	addBest("lowest median latency", fastest, fastestOfAll)
	addIfMeasured("p99 latency", fastest, fastest.P99)
	for _, kind := range kindsOf(s.Cells) {
		if len(kind.Highlights) == 0 {
			continue
		}
		first := kind.Highlights[0]
		lowest, highest := extremes(highlighted[first.Metric])
		delete(highlighted, first.Metric) // other cells have the same kind
		if lowest != highest && !first.Metric.HigherIsBetter() {
			addIfMeasured(first.Name, lowest, lowest.Figure(first.Metric))
		}
		for _, h := range kind.Highlights {
			addIfMeasured(h.Name, highest, highest.Figure(h.Metric))
		}
	}
	addBest("highest rate"+summedOver(highestRate), highestRate, highestOfAll)
	if slowest != fastest {
		addIfMeasured("highest median latency", slowest, slowest.Main)
	}
	if lowestRate != highestRate {
		addIfMeasured("lowest rate"+summedOver(lowestRate), lowestRate, lowestRate.Main)
	}
	addIfMeasured("CPU time per GB", highestRate, highestRate.CPUPerGB)
	return figures[:min(maxFigures, len(figures))]
}

// namedCell is a cell and its name on the page.
type namedCell struct {
	*bycase.MeasuredCase
	name string
}

// withShortNames names the cells of a session by the parameters in which they differ.
func withShortNames(s *view.Session) []namedCell {
	var fullNames []string
	for i := range s.Cells {
		fullNames = append(fullNames, fullCaseName(s, &s.Cells[i]))
	}
	shortNames := distinctParts(s, fullNames)
	named := make([]namedCell, len(s.Cells))
	for i := range s.Cells {
		named[i] = namedCell{MeasuredCase: &s.Cells[i], name: shortNames[i]}
	}
	return named
}

// splitByMainMetric groups the cells that have a result by what they measure. Probes, which are
// minimal stand-ins for the broker, are included only if no real broker was measured.
func splitByMainMetric(all []namedCell) (latencies, rates []namedCell, byFirstHighlight map[runrecord.Metric][]namedCell) {
	byFirstHighlight = map[runrecord.Metric][]namedCell{}
	isRealBroker := func(c namedCell) bool { return c.Case.Probe == workload.ProbeNone }
	skipProbes := slices.ContainsFunc(all, isRealBroker)
	for _, c := range all {
		if skipProbes && !isRealBroker(c) {
			continue
		}
		if c.Main.N == 0 {
			continue
		}
		switch own := runkind.Of(&c.Case).Highlights; {
		case len(own) > 0:
			byFirstHighlight[own[0].Metric] = append(byFirstHighlight[own[0].Metric], c)
		case c.MainIsRate:
			rates = append(rates, c)
		default:
			latencies = append(latencies, c)
		}
	}
	return preferPayloads(latencies), preferPayloads(rates), byFirstHighlight
}

// preferPayloads leaves out the cells with a payload of 0 B, unless there are no others. Their rate has another unit.
func preferPayloads(list []namedCell) []namedCell {
	if others := slices.DeleteFunc(slices.Clone(list), func(c namedCell) bool { return c.Case.Payload == 0 }); len(others) > 0 {
		return others
	}
	return list
}

// latencyAndRate returns the headline of a session that has measured both: the best of each whose trials agree, or else the best.
// It also names a better figure that is uncertain, because the charts show it. It returns "" for any other session.
func latencyAndRate(s *view.Session) string {
	latencies, rates, _ := splitByMainMetric(withShortNames(s))
	latencies = slices.DeleteFunc(latencies, func(c namedCell) bool {
		return c.Main.Metric != runrecord.P50 || c.Case.LatencyKind() != workload.KindLatency || c.Case.Overload
	})
	rates = slices.DeleteFunc(rates, func(c namedCell) bool { return c.Case.Overload })
	fastestOfAll, _ := extremes(latencies)
	_, highestOfAll := extremes(rates)
	obscured := func(c namedCell) bool { return c.Main.Obscured }
	if latencies, rates = slices.DeleteFunc(latencies, obscured), slices.DeleteFunc(rates, obscured); len(latencies) == 0 || len(rates) == 0 {
		return ""
	}
	fastest, _ := extremes(preferAgreeing(latencies))
	_, highest := extremes(preferAgreeing(rates))
	quote := func(c, best namedCell) string {
		text := fmt.Sprintf("%s is %s with %s", c.Main.Metric.Info().PlainName, mainValue(c), chart.PayloadText(c.Case.Payload))
		text = c.Provisos.After(text + summedOver(c))
		if better := passedOver(c, best); better != "" {
			text += " (" + better + ")"
		}
		return text
	}
	return "At best, the " + quote(fastest, fastestOfAll) + ", and the " + quote(highest, highestOfAll)
}

func mainValue(c namedCell) string { return c.Main.Marked(withUnit(c.Main.Metric, c.Main.Median)) }

// passedOver says why the figure of best has given way to that of shown, or returns "" if it is no better.
func passedOver(shown, best namedCell) string {
	if shown.Main.N == 0 || best.Main.Median == shown.Main.Median {
		return ""
	}
	return fmt.Sprintf("%s is uncertain: %s", mainValue(best), strings.Join(phrase.Each(best.Marks, bycase.Mark.Words), ", "))
}

// summedOver returns a clause for a rate that counts each message once for each of several subscribers, and otherwise "".
func summedOver(c namedCell) string {
	isDelivered := c.Main.Metric == runrecord.DeliveredBytesPerSec || c.Main.Metric == runrecord.DeliveredMsgsPerSec
	if !isDelivered || c.Case.Fanout < 2 {
		return ""
	}
	return fmt.Sprintf(", summed over %d subscribers", c.Case.Fanout)
}

// preferAgreeing leaves out the uncertain cells, unless there are no others.
func preferAgreeing(list []namedCell) []namedCell {
	if agreeing := slices.DeleteFunc(slices.Clone(list), func(c namedCell) bool { return !c.Publishable }); len(agreeing) > 0 {
		return agreeing
	}
	return list
}

// extremes returns the cells with the lowest and the highest median of their main metric. For an
// empty list, both are a blank cell in which nothing was measured.
func extremes(list []namedCell) (lowest, highest namedCell) {
	if len(list) == 0 {
		blank := namedCell{MeasuredCase: &bycase.MeasuredCase{}}
		return blank, blank
	}
	byMedian := func(a, b namedCell) int { return cmp.Compare(a.Main.Median, b.Main.Median) }
	return slices.MinFunc(list, byMedian), slices.MaxFunc(list, byMedian)
}

// figureOf formats a median with its 95 % confidence interval. With too few trials for that
// confidence, the interval is labelled as the range of all trials.
func figureOf(label, caseName string, f bycase.Figure) Figure {
	interval := medianOf(f)
	if !math.IsNaN(f.Low) {
		kind := phrase.Either(f.Coverage < stat.Confidence, "range", "95 % interval")
		unit := phrase.UnitOf(f.Metric.Unit(), f.Median)
		interval = fmt.Sprintf("%s; %s %s to %s", interval, kind, unit.Number(f.Low), unit.Number(f.High))
	}
	if f.Obscured {
		interval += "; " + bycase.MarkObscured.Words()
	}
	return Figure{What: label, Case: caseName, Value: f.Marked(withUnit(f.Metric, f.Median)), Interval: interval}
}

// medianOf says where a figure comes from, because the chart of the distribution pools all messages and so has other values.
func medianOf(f bycase.Figure) string {
	if f.N == 1 {
		return "n=1"
	}
	return fmt.Sprintf("median of the trials, n=%d", f.N)
}

// onlyOverload reports whether every cell belongs to an overload case.
func onlyOverload(list []bycase.MeasuredCase) bool {
	return !slices.ContainsFunc(list, func(c bycase.MeasuredCase) bool { return !c.Case.Overload })
}

// overloadFigures picks the headline numbers: the highest delivered rate, the lowest share of
// messages that arrived, and the highest p99 latency. It omits a number that no cell has. Under
// overload, the share of the messages that arrived matters more than their latency.
func overloadFigures(list []namedCell) []Figure {
	rates := knownFigures(list, func(c *bycase.MeasuredCase) bycase.Figure { return c.Rate })
	arrivedShares := knownFigures(list, (*bycase.MeasuredCase).Arrived)
	p99s := knownFigures(list, func(c *bycase.MeasuredCase) bycase.Figure { return c.P99 })
	byMedian := func(a, b cellFigure) int { return cmp.Compare(a.Median, b.Median) }

	var figures []Figure
	if len(rates) > 0 {
		best := slices.MaxFunc(rates, byMedian)
		value := figureValue(best.Figure).Text
		figures = append(figures, best.headline("highest delivered rate", value))
	}
	if len(arrivedShares) > 0 {
		worst := slices.MinFunc(arrivedShares, byMedian)
		value := phrase.Share(worst.Median)
		figures = append(figures, worst.headline("fewest messages that arrived", value))
	}
	if len(p99s) > 0 {
		worst := slices.MaxFunc(p99s, byMedian)
		value := figureValue(worst.Figure).Text
		figures = append(figures, worst.headline("highest p99 latency", value))
	}
	return figures
}

// cellFigure is the summary of one metric over the trials of the named cell.
type cellFigure struct {
	bycase.Figure
	cellName string
}

// knownFigures returns the figure that pick selects in each cell, except those without a median.
func knownFigures(list []namedCell, pick func(*bycase.MeasuredCase) bycase.Figure) []cellFigure {
	var known []cellFigure
	for _, c := range list {
		if f := pick(c.MeasuredCase); !math.IsNaN(f.Median) {
			known = append(known, cellFigure{Figure: f, cellName: c.name})
		}
	}
	return known
}

func (f cellFigure) headline(label, value string) Figure {
	return Figure{What: label, Case: f.cellName, Value: value, Interval: medianOf(f.Figure)}
}
