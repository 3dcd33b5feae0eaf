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

// This file builds two stacked bar charts. The "stages" chart splits a message's latency into the stages of its path, such
// as client queue, network and broker queue. The "outcomes" chart splits the messages sent to an overloaded broker into
// those delivered and those dropped at each place.

// RunStages holds how long the messages of one run took in each stage of their path.
type RunStages struct {
	name       string    // row label
	source     string    // session, commit and host
	cell       string    // key of the run's benchmark case
	arm        string    // side of an A/B comparison, such as "base" or "head"
	shape      Shape     // how the load was generated
	parts      []BarPart // mean time per stage, from publisher to subscriber
	deliveries int64     // number of traced deliveries behind the means
}

// StagesOf extracts the stage times from the record of a run. The boolean is false if the run measured no stages.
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
		s.deliveries = r.Traces.Whole
	}
	return s, s.deliveries > 0 && total > 0
}

// stages adds the chart of time per stage, with one row per run. Runs that measure queueing delay rather than latency are
// omitted, unless there are no other runs.
func (g *gallery) stages(runs []RunStages) {
	quantity := "latency"
	shown := slices.DeleteFunc(slices.Clone(runs), func(r RunStages) bool { return r.shape.Queueing })
	if len(shown) == 0 {
		quantity, shown = "queueing delay", runs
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
			f.Shape.Load = "" // the rows have different loads
		}
		row := BarRow{Parts: r.parts}
		row.Text = fmt.Sprintf("%s  n=%s", duration(row.total()), withPrefix(float64(r.deliveries)))
		f.Rows = append(f.Rows, row)
		names = append(names, r.name)
	}
	f.nameRows(names)
	f.Title = cmp.Or(changedStage(shown), largestStage(f.Rows, quantity))
	g.add("stages", f)
}

// nameRows labels the rows with names, and moves the words that all names share into the caption.
func (f *Bars) nameRows(names []string) {
	names, f.Caption = cells.ShortNames(names)
	for i := range f.Rows {
		f.Rows[i].Name = names[i]
	}
}

// changedStage returns a title that names the stage that differs most between two arms, and quotes its times in the first
// case. runs must hold the two arms of each case next to each other. The result is "" if they do not, or if the total
// times of the arms are about equal.
func changedStage(runs []RunStages) string {
	if len(runs) < 2 || len(runs)%2 > 0 {
		return ""
	}
	changes := map[string]float64{} // weighted change per stage name
	var baseTotal, headTotal float64
	for i := 0; i < len(runs); i += 2 {
		base, head := &runs[i], &runs[i+1]
		if base.cell != head.cell || base.arm == head.arm || len(base.parts) != len(head.parts) {
			return ""
		}
		for k, p := range base.parts {
			baseNs, headNs := p.Value, head.parts[k].Value
			baseTotal, headTotal = baseTotal+baseNs, headTotal+headNs
			if baseNs > 0 && headNs > 0 {
				// Weight by the ratio: a short stage that became ten times slower matters more than noise in a long stage.
				changes[p.Name] += (headNs - baseNs) * math.Abs(math.Log(headNs/baseNs))
			}
		}
	}
	const minRelativeChange = 0.05
	if math.Abs(headTotal/baseTotal-1) < minRelativeChange {
		return ""
	}
	base, head := &runs[0], &runs[1]
	largest := 0 // index of the stage that changed most
	for i, p := range base.parts {
		if math.Abs(changes[p.Name]) > math.Abs(changes[base.parts[largest].Name]) {
			largest = i
		}
	}
	return fmt.Sprintf("%s takes %s (%s) or %s (%s)", capitalised(base.parts[largest].Name),
		duration(base.parts[largest].Value), base.arm, duration(head.parts[largest].Value), head.arm)
}

// largestStage returns a title that names the slowest stage and its share of the total, such as "Broker queue takes 51 %
// of the latency". If the slowest stage differs between rows, it returns a generic title.
func largestStage(rows []BarRow, quantity string) string {
	name, minShare, maxShare := "", 100.0, 0.0
	for i := range rows {
		r := &rows[i]
		largest := slices.MaxFunc(r.Parts, func(a, b BarPart) int { return cmp.Compare(a.Value, b.Value) })
		if name != "" && largest.Name != name {
			return "Where the " + quantity + " goes"
		}
		share := 100 * largest.Value / r.total()
		name, minShare, maxShare = largest.Name, min(minShare, share), max(maxShare, share)
	}
	shares := fmt.Sprintf("%.0f %%", minShare)
	if maxShare-minShare >= 1 {
		shares = fmt.Sprintf("%.0f to %.0f %%", minShare, maxShare)
	}
	return fmt.Sprintf("%s takes %s of the %s", capitalised(name), shares, quantity)
}

func capitalised(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

// outcomes adds the chart of delivered and dropped messages, with one row per overload scenario. Scenarios without loss
// are omitted. If no scenario lost messages, the chart is added only when the gallery would otherwise be empty.
func (s *sorter) outcomes(g *gallery) {
	const roundsTo100 = 99.95 // from here on, a percentage is printed as 100.0
	var all, lossy []cell
	for _, c := range s.cells {
		arrived := c.Arrived()
		if arrived.N == 0 {
			continue
		}
		all = append(all, c)
		if arrived.Median < roundsTo100 {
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

// Names of the parts of an outcome bar. They are also keys of barColors.
const (
	deliveredPart     = "delivered"
	lostElsewherePart = "lost elsewhere"
)

func droppedPart(place int) string { return "dropped: " + cells.DropPlaces[place] }

// outcomeRow returns the bar for one scenario: the percentages of its messages that were delivered, dropped at each place,
// or lost elsewhere.
func outcomeRow(c cell) BarRow {
	arrived := c.Arrived().Median
	row := BarRow{Parts: []BarPart{{deliveredPart, arrived}}, Text: fmt.Sprintf("n=%d", c.N)}
	if c.P99.Median > 0 {
		row.Text = "p99 " + duration(c.P99.Median) + "  " + row.Text
	}
	unexplained := 100 - arrived
	for place := range cells.DropPlaces {
		if share := c.DroppedAt(place).Median; share > 0 {
			row.Parts = append(row.Parts, BarPart{droppedPart(place), share})
			unexplained -= share
		}
	}
	const negligiblePercent = 0.1
	if unexplained > negligiblePercent {
		row.Parts = append(row.Parts, BarPart{lostElsewherePart, unexplained})
	}
	return row
}
