package chart

import (
	"fmt"

	"felix/internal/cells"
)

// This file builds the stacked bar chart that splits the messages sent to an overloaded broker into
// those that were delivered and those that were dropped at each place on their path.

// outcomes adds the chart, with one row per overload scenario that lost messages. If none did, it shows
// all scenarios, but only when the gallery is still empty.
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

func droppedPart(place int) string { return "dropped: " + cells.DropPlaces[place] }

// outcomeRow returns the bar for one scenario: the percentages of its messages that were delivered,
// dropped at each place, or lost elsewhere.
func outcomeRow(c cell) BarRow {
	arrived := c.Arrived().Median
	row := BarRow{
		Parts: []BarPart{{Name: deliveredPart, Value: arrived}},
		Text:  fmt.Sprintf("n=%d", c.N),
	}
	if c.P99.Median > 0 {
		row.Text = "p99 " + duration(c.P99.Median) + "  " + row.Text
	}
	unexplained := 100 - arrived
	for place := range cells.DropPlaces {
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
