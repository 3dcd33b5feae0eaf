package chart

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/runrecord"
)

// This file fills Bars with what a whole consists of: the time of a message by stages of its path, and the messages of an
// overload scenario by what became of them.

// RunStages holds how long the messages of one run took in each stage of their path.
type RunStages struct {
	name, source string
	cell, arm    string // key of its case, and side of an A/B session, such as base or head
	shape        Shape
	parts        []BarPart // mean times, from publisher to subscriber
	n            int64     // traced deliveries
}

// StagesOf returns the stages of a run. It returns false if the run measured none.
func StagesOf(session, name string, r *runrecord.Record) (RunStages, bool) {
	s := RunStages{name: name, cell: r.Case.Key, shape: ShapeOf(&r.Case.Case)}
	s.source = SourceOf(session, &r.Build, r.Host.String())
	s.arm = optional.OrZero(r.Arm)
	total := 0.0
	for _, stage := range r.Stages {
		p := BarPart{Name: stage.Name}
		if stage.MeanNs != nil {
			p.Value = max(0, float64(*stage.MeanNs))
		}
		total += p.Value
		s.parts = append(s.parts, p)
	}
	if r.Traces != nil {
		s.n = r.Traces.Whole
	}
	return s, s.n > 0 && total > 0
}

// stages adds a picture of where the time of messages goes. It leaves out runs with queueing delays, unless all have them.
func (g *gallery) stages(runs []RunStages) {
	what := "latency"
	shown := slices.DeleteFunc(slices.Clone(runs), func(r RunStages) bool { return r.shape.Queueing })
	if len(shown) == 0 {
		what, shown = "queueing delay", runs
	}
	if len(shown) == 0 {
		return
	}
	shown = shown[:min(len(shown), MostRows)]
	f := &Bars{
		About: About{
			Source: shown[0].source, Shape: shown[0].shape,
			Notes: []string{"Bars: mean time from when a message was intended to be sent until it was received. " +
				"A network stage includes the time until its reader wakes up."},
		},
		Unit: Nanoseconds, N: "n = traced deliveries of 1 trial a row",
	}
	var names []string
	for _, r := range shown {
		if r.shape.Load != f.Shape.Load {
			f.Shape.Load = "" // no text fits all rows
		}
		row := BarRow{Parts: r.parts}
		row.Text = fmt.Sprintf("%s  n=%s", duration(row.total()), withPrefix(float64(r.n)))
		f.Rows = append(f.Rows, row)
		names = append(names, r.name)
	}
	f.nameRows(names)
	f.Title = cmp.Or(changedStage(shown), largestStage(f.Rows, what))
	g.add("stages", f)
}

// nameRows names the rows. What all names share goes into the caption.
func (f *Bars) nameRows(names []string) {
	names, f.Caption = cells.ShortNames(names)
	for i := range f.Rows {
		f.Rows[i].Name = names[i]
	}
}

// changedStage tells which stage differs most between two arms, with its times in the first case. The arms of each case must
// follow each other. Otherwise, or if the latencies of the arms are about the same, changedStage returns "".
func changedStage(runs []RunStages) string {
	if len(runs) < 2 || len(runs)%2 > 0 {
		return ""
	}
	changes := map[string]float64{} // by stage
	var before, after float64       // total times
	for i := 0; i < len(runs); i += 2 {
		base, head := &runs[i], &runs[i+1]
		if base.cell != head.cell || base.arm == head.arm || len(base.parts) != len(head.parts) {
			return ""
		}
		for k, p := range base.parts {
			a, b := p.Value, head.parts[k].Value
			before, after = before+a, after+b
			if a > 0 && b > 0 { // a short stage that takes ten times longer tells more than a long one that varies
				changes[p.Name] += (b - a) * math.Abs(math.Log(b/a))
			}
		}
	}
	if math.Abs(after/before-1) < 0.05 {
		return ""
	}
	base, head := &runs[0], &runs[1]
	most := 0 // index of the stage that changed most
	for i, p := range base.parts {
		if math.Abs(changes[p.Name]) > math.Abs(changes[base.parts[most].Name]) {
			most = i
		}
	}
	return fmt.Sprintf("%s takes %s (%s) or %s (%s)", capitalised(base.parts[most].Name),
		duration(base.parts[most].Value), base.arm, duration(head.parts[most].Value), head.arm)
}

// largestStage tells which stage takes the most time. If that differs between the rows, it returns a general title.
func largestStage(rows []BarRow, what string) string {
	name, low, high := "", 100.0, 0.0
	for i := range rows {
		r := &rows[i]
		largest := slices.MaxFunc(r.Parts, func(a, b BarPart) int { return cmp.Compare(a.Value, b.Value) })
		if name != "" && largest.Name != name {
			return "Where the " + what + " goes"
		}
		share := 100 * largest.Value / r.total()
		name, low, high = largest.Name, min(low, share), max(high, share)
	}
	shares := fmt.Sprintf("%.0f %%", low)
	if high-low >= 1 {
		shares = fmt.Sprintf("%.0f to %.0f %%", low, high)
	}
	return fmt.Sprintf("%s takes %s of the %s", capitalised(name), shares, what)
}

func capitalised(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

// outcomes adds a picture of what became of the messages in overload scenarios. It leaves out scenarios without a loss. If
// there is no other picture yet, it shows them all the same.
func (s *sorter) outcomes(g *gallery) {
	var all, lossy []cell
	for _, c := range s.cells {
		arrived := c.Arrived()
		if arrived.N == 0 {
			continue
		}
		all = append(all, c)
		if arrived.Median < 99.95 { // more is printed as 100.0 %
			lossy = append(lossy, c)
		}
	}
	shown := lossy
	if len(lossy) == 0 && len(g.pictures) == 0 {
		shown = all
	}
	if len(shown) == 0 {
		return
	}
	f := &Bars{
		About: About{
			Title: "Every message arrived", Source: s.source(), Shape: Shape{Load: "overload on purpose"},
			Notes: []string{"The numbers are those of the checkpoints. p99: 99 of 100 messages that arrived took no longer."},
		},
		Unit: Percent, N: "median of the valid trials",
	}
	if len(lossy) > 0 {
		f.Title = fmt.Sprintf("Messages were dropped in %d of %d scenarios", len(lossy), len(all))
		if len(lossy) < len(all) {
			f.Notes = append([]string{"In all other scenarios, every message arrived."}, f.Notes...)
		}
	}
	var names []string
	for _, c := range shown[:min(len(shown), MostRows)] {
		f.Rows = append(f.Rows, outcomeRow(c))
		names = append(names, c.text())
	}
	f.nameRows(names)
	g.add("outcomes", f)
}

// Names of the parts of an outcome. Their colours depend on them.
const (
	deliveredPart     = "delivered"
	lostElsewherePart = "lost elsewhere"
)

func droppedPart(place int) string { return "dropped: " + cells.DropPlaces[place] }

// outcomeRow returns what became of a scenario's messages, in %.
func outcomeRow(c cell) BarRow {
	arrived := c.Arrived().Median
	row := BarRow{Parts: []BarPart{{deliveredPart, arrived}}, Text: fmt.Sprintf("n=%d", c.N)}
	if c.P99.Median > 0 {
		row.Text = "p99 " + duration(c.P99.Median) + "  " + row.Text
	}
	rest := 100 - arrived
	for place := range cells.DropPlaces {
		if share := c.DroppedAt(place).Median; share > 0 {
			row.Parts = append(row.Parts, BarPart{droppedPart(place), share})
			rest -= share
		}
	}
	if rest > 0.1 {
		row.Parts = append(row.Parts, BarPart{lostElsewherePart, rest})
	}
	return row
}
