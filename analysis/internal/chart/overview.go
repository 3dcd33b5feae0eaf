package chart

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/show/runkind"
	"felix/internal/small/phrase"
)

// metricKind classifies the main metric of a cell, such as latency or throughput. Different kinds cannot share an axis.
type metricKind struct {
	runkind.Panel
	unit Unit
}

func (c cell) metricKind() metricKind {
	return metricKind{runkind.Of(&c.Case).Panel, unitOfMetric(c.Case.RunKind().Metrics[0])}
}

// metricKinds returns the kinds that the cells have, in the order of their panels.
func metricKinds(list []cell) []metricKind {
	var kinds []metricKind
	for _, c := range list {
		if kind := c.metricKind(); !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	slices.SortStableFunc(kinds, func(a, b metricKind) int { return cmp.Or(cmp.Compare(a.Place, b.Place), cmp.Compare(a.unit, b.unit)) })
	return kinds
}

// overview adds the picture that shows every trial of every cell. Its title gives the range of each kind of metric.
func (s *cellSet) overview(g *gallery) {
	if len(s.cells) == 0 {
		return
	}
	f := &Trials{About: About{Title: "Every trial", Caption: s.overviewCaption(), Source: s.source()}}
	var ranges []string
	for _, kind := range metricKinds(s.cells) {
		list := slices.DeleteFunc(slices.Clone(s.cells), func(c cell) bool { return c.metricKind() != kind })
		if len(list) > MostRows {
			f.Notes = append(f.Notes, fmt.Sprintf(
				"%s: %d of %d cases, from the lowest to the highest. The table has all of them.",
				kind.Heading, MostRows, len(list)))
			list = sampleEvenly(list, MostRows)
		}
		f.Panels = append(f.Panels, kind.panelOf(list, s.varies))
		if text := kind.rangeOf(list); text != "" {
			ranges = append(ranges, text+kind.ofEmpty(list))
		}
	}
	if len(ranges) > 0 {
		f.Title = capitalised(strings.Join(ranges, "; "))
	}
	f.Notes = append(f.Notes, promiseNotes(s.cells)...)
	g.add("overview", f)
}

// overviewCaption says whether the trials agree, and which factors all cells share.
func (s *cellSet) overviewCaption() string {
	caption := agreementText(s.cells)
	sharedFactors := s.cells[0].text(s.varies...)
	if sharedFactors != "" {
		caption += " All cases: " + sharedFactors + "."
	}
	return caption
}

// panelOf returns a panel of the overview, with one row per cell.
func (k metricKind) panelOf(list []cell, varying []string) TrialPanel {
	panel := TrialPanel{Shape: sharedShape(list), Measure: k.Heading, Unit: k.unit}
	panel.Measure += k.ofEmpty(list)
	names := namesOf(list, varying)
	for i, c := range list {
		panel.Rows = append(panel.Rows, TrialRow{Name: names[i], Cell: c.MeasuredCase, Ceiling: c.ceiling})
	}
	return panel
}

// ofEmpty returns " with 0 B" for a rate that is in messages because they have no payload, and otherwise "".
func (k metricKind) ofEmpty(list []cell) string {
	hasPayload := slices.ContainsFunc(list, func(c cell) bool { return c.Case.Payload > 0 })
	return phrase.Either(k.unit == MsgsPerSec && !hasPayload, " with 0 B", "")
}

// namesOf returns a short label for each cell, without the factors that all cells share. An only cell has those that
// vary in the session, or else its system.
func namesOf(list []cell, varying []string) []string {
	if len(list) == 1 {
		return []string{cmp.Or(list[0].factors.Only(varying...).String(), list[0].System())}
	}
	names := phrase.Each(list, func(c cell) string { return c.text() })
	shortNames, _ := bycase.ShortNames(names)
	return shortNames
}

// sharedShape returns the load shape of the first cell, without the load description if that differs between the cells.
func sharedShape(list []cell) Shape {
	shape := list[0].shape
	if slices.ContainsFunc(list, func(c cell) bool { return c.shape.Load != shape.Load }) {
		shape.Load = ""
	}
	return shape
}

// sampleEvenly returns at most n cells. If list has more, it sorts them by their main metric and picks n at even
// distances, including the lowest and the highest.
func sampleEvenly(list []cell, n int) []cell {
	if len(list) <= n {
		return list
	}
	sorted := slices.Clone(list)
	slices.SortStableFunc(sorted, func(a, b cell) int { return cmp.Compare(a.Main.Median, b.Main.Median) })
	last := len(sorted) - 1
	sample := make([]cell, n)
	for i := range sample {
		sample[i] = sorted[i*last/(n-1)]
	}
	return sample
}

// rangeOf formats the lowest and the highest median of the cells, such as "latency 1.2 ms to 3.1 ms".
// It returns "" if no median is positive.
func (k metricKind) rangeOf(list []cell) string {
	var medians []float64
	for _, c := range preferBrokers(list) {
		if c.Main.Median > 0 {
			medians = append(medians, c.Main.Median)
		}
	}
	if len(medians) == 0 {
		return ""
	}
	low, high := k.unit.text(slices.Min(medians)), k.unit.text(slices.Max(medians))
	if low == high {
		return k.Short + " " + low
	}
	return fmt.Sprintf("%s %s to %s", k.Short, low, high)
}

// preferBrokers returns the cells that measure a broker rather than a probe, which is a minimal
// stand-in for one. If there are only probes, it returns them.
func preferBrokers(list []cell) []cell {
	isProbe := func(c cell) bool { return c.Case.Probe != workload.ProbeNone }
	if brokers := slices.DeleteFunc(slices.Clone(list), isProbe); len(brokers) > 0 {
		return brokers
	}
	return list
}

// agreementText returns a sentence that says whether the trials agree, and else why not.
func agreementText(list []cell) string {
	var all []bycase.MeasuredCase
	for _, c := range list {
		all = append(all, *c.MeasuredCase)
	}
	return bycase.Agreement(all) + "."
}

// outcomes adds the stacked bar chart that splits the messages sent to an overloaded broker into those that
// were delivered and those that were dropped at each place on their path. It has one row per overload scenario
// that lost messages. If none did, it shows all scenarios, but only when the gallery is still empty.
func (s *cellSet) outcomes(g *gallery) {
	measured, lossy := s.lossyCells()
	shown := lossy
	if len(lossy) == 0 && len(g.pictures) == 0 {
		shown = measured
	}
	if len(shown) == 0 {
		return
	}
	shown = shown[:min(len(shown), MostRows)]

	f := &Bars{
		About:      outcomesAbout(s.source(), len(lossy), len(measured)),
		Unit:       Percent,
		SampleSize: "median of the valid trials",
	}
	var names []string
	for _, c := range shown {
		f.Rows = append(f.Rows, outcomeRow(c))
		names = append(names, c.text())
	}
	f.nameRows(names)
	g.add("outcomes", f)
}

// lossyCells returns the cells whose share of delivered messages is known, and those of them that
// visibly lost messages.
func (s *cellSet) lossyCells() (measured, lossy []cell) {
	const roundsTo100 = 99.95 // from here on, a percentage is printed as 100.0
	for _, c := range s.cells {
		arrived := c.Arrived()
		if arrived.N == 0 {
			continue
		}
		measured = append(measured, c)
		if arrived.Median < roundsTo100 {
			lossy = append(lossy, c)
		}
	}
	return measured, lossy
}

// outcomesAbout returns the texts of the chart, given the numbers of lossy and of all scenarios.
func outcomesAbout(source string, lossy, total int) About {
	about := About{Title: "Every message arrived", Source: source, Shape: Shape{Load: "overload on purpose"}}
	if lossy > 0 {
		about.Title = fmt.Sprintf("Messages were dropped in %d of %d scenarios", lossy, total)
		if lossy < total {
			about.Notes = append(about.Notes, "In all other scenarios, every message arrived.")
		}
	}
	about.Notes = append(about.Notes,
		"Numbers in brackets identify checkpoints. p99: 99 % of the delivered messages took no longer.")
	return about
}

// Names of the parts of an outcome bar. They are also keys of barColors.
const (
	deliveredPart     = "delivered"
	lostElsewherePart = "lost elsewhere"
)

func droppedPart(place int) string { return "dropped: " + bycase.DropPlaces[place] }

// outcomeRow returns the bar for one scenario: the percentages of its messages that were delivered,
// dropped at each place, or lost elsewhere.
func outcomeRow(c cell) BarRow {
	arrived := c.Arrived().Median
	row := BarRow{
		Parts: []BarPart{{Name: deliveredPart, Value: arrived}},
		Text:  fmt.Sprintf("n=%d", c.N),
	}
	if c.P99.Median > 0 {
		row.Text = "p99 " + c.P99.Marked(duration(c.P99.Median)) + "  " + row.Text
	}
	unexplained := 100 - arrived
	for place := range bycase.DropPlaces {
		if share := c.DroppedAt(place).Median; share > 0 {
			row.Parts = append(row.Parts, BarPart{Name: droppedPart(place), Value: share})
			unexplained -= share
		}
	}
	const negligiblePercent = 0.1
	if unexplained > negligiblePercent {
		row.Parts = append(row.Parts, BarPart{Name: lostElsewherePart, Value: unexplained})
	}
	return row
}
