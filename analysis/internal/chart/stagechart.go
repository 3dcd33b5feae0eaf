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

// This file builds the stacked bar chart that splits the latency of a message into the stages of its
// path. Each run gets a bar, and the title says what stands out:
//
//	Broker queue takes 51 % of the latency
//	payload=256  | client queue | network |      broker queue      |

// RunStages holds how long the messages of one run took in each stage of their path.
type RunStages struct {
	name    string // row label
	source  string // session, commit and host
	caseKey string // identifies the run's benchmark case
	arm     string // side of an A/B comparison, such as "base" or "head"
	shape   Shape  // how the load was generated

	parts      []BarPart // mean time per stage in ns, from publisher to subscriber
	deliveries int64     // number of traced deliveries behind the means
}

// StagesOf extracts the stage times from a run's record. It returns false if the run measured none.
func StagesOf(session, name string, r *runrecord.Record) (RunStages, bool) {
	s := RunStages{
		name:    name,
		source:  SourceOf(session, &r.Build, r.Host.String()),
		caseKey: r.Case.Key,
		arm:     optional.OrZero(r.Arm),
		shape:   ShapeOf(&r.Case.Case),
	}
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

// stages adds the chart of time per stage, with one row per run.
func (g *gallery) stages(runs []RunStages) {
	if len(runs) == 0 {
		return
	}
	shown, quantity := preferLatency(runs)
	shown = shown[:min(len(shown), MostRows)]

	const note = "Bars: mean time from when a message was intended to be sent until it was received. " +
		"A network stage includes the time until its reader wakes up."
	f := &Bars{
		About:      About{Source: shown[0].source, Shape: shown[0].shape, Notes: []string{note}},
		Unit:       Nanoseconds,
		SampleSize: "n = traced deliveries, from 1 trial per row",
	}
	var names []string
	for _, r := range shown {
		if r.shape.Load != f.Shape.Load {
			f.Shape.Load = "" // the rows have different loads
		}
		f.Rows = append(f.Rows, r.barRow())
		names = append(names, r.name)
	}
	f.nameRows(names)
	if title, ok := changedStageTitle(shown); ok {
		f.Title = title
	} else {
		f.Title = slowestStageTitle(f.Rows, quantity)
	}
	g.add("stages", f)
}

// preferLatency returns the runs that measure latency or, if all measure queueing delay, those.
// quantity says which it is.
func preferLatency(runs []RunStages) (chosen []RunStages, quantity string) {
	for _, r := range runs {
		if !r.shape.Queueing {
			chosen = append(chosen, r)
		}
	}
	if len(chosen) == 0 {
		return runs, "queueing delay"
	}
	return chosen, "latency"
}

func (s RunStages) barRow() BarRow {
	row := BarRow{Parts: s.parts}
	row.Text = fmt.Sprintf("%s  n=%s", duration(row.total()), withPrefix(float64(s.deliveries)))
	return row
}

// nameRows labels the rows with names, and moves the words that all names share into the caption.
func (f *Bars) nameRows(names []string) {
	names, f.Caption = cells.ShortNames(names)
	for i := range f.Rows {
		f.Rows[i].Name = names[i]
	}
}

// changedStageTitle returns a title for an A/B comparison, such as "Network takes 20 ms (base) or 90 ms
// (head)". It names the stage that changed most over all cases, and quotes the times of the first case.
// It returns false if runs is no A/B comparison, or if both sides take about equally long.
func changedStageTitle(runs []RunStages) (string, bool) {
	const minRelativeChange = 0.05
	pairs := armPairs(runs)
	if len(pairs) == 0 || math.Abs(relativeChange(pairs)) < minRelativeChange {
		return "", false
	}
	base, head := pairs[0].base, pairs[0].head
	changes := weightedChanges(pairs)
	mostChanged := 0
	for i, stage := range base.parts {
		if math.Abs(changes[stage.Name]) > math.Abs(changes[base.parts[mostChanged].Name]) {
			mostChanged = i
		}
	}
	before, after := base.parts[mostChanged], head.parts[mostChanged]
	title := fmt.Sprintf("%s takes %s (%s) or %s (%s)",
		capitalised(before.Name), duration(before.Value), base.arm, duration(after.Value), head.arm)
	return title, true
}

// armPair holds the two sides of an A/B comparison of one case. Both have the same number of stages.
type armPair struct{ base, head RunStages }

// armPairs pairs each run at an even index with the next. It returns nil unless all runs pair up.
func armPairs(runs []RunStages) []armPair {
	if len(runs)%2 != 0 {
		return nil
	}
	var pairs []armPair
	for i := 0; i < len(runs); i += 2 {
		base, head := runs[i], runs[i+1]
		if base.caseKey != head.caseKey || base.arm == head.arm || len(base.parts) != len(head.parts) {
			return nil
		}
		pairs = append(pairs, armPair{base: base, head: head})
	}
	return pairs
}

// relativeChange returns how much longer head takes than base, over all pairs: 0.1 means 10 % longer.
func relativeChange(pairs []armPair) float64 {
	var baseNs, headNs float64
	for _, pair := range pairs {
		for i := range pair.base.parts {
			baseNs += pair.base.parts[i].Value
			headNs += pair.head.parts[i].Value
		}
	}
	return headNs/baseNs - 1
}

// weightedChanges sums the differences from base to head, by stage name. Each is weighted by its ratio,
// because a short stage that became ten times slower matters more than noise in a long stage: a change
// from 1 to 10 counts as 21, and one from 100 to 110 as 1.
func weightedChanges(pairs []armPair) map[string]float64 {
	changes := map[string]float64{}
	for _, pair := range pairs {
		for i, stage := range pair.base.parts {
			baseNs, headNs := stage.Value, pair.head.parts[i].Value
			if baseNs > 0 && headNs > 0 {
				weight := math.Abs(math.Log(headNs / baseNs))
				changes[stage.Name] += (headNs - baseNs) * weight
			}
		}
	}
	return changes
}

// slowestStageTitle returns a title such as "Broker queue takes 51 % of the latency". If the slowest
// stage differs between the rows, it returns a generic title.
func slowestStageTitle(rows []BarRow, quantity string) string {
	var name string
	minShare, maxShare := 100.0, 0.0
	for _, row := range rows {
		slowest := slices.MaxFunc(row.Parts, func(a, b BarPart) int { return cmp.Compare(a.Value, b.Value) })
		if name != "" && slowest.Name != name {
			return "Where the " + quantity + " goes"
		}
		name = slowest.Name
		share := 100 * slowest.Value / row.total()
		minShare = min(minShare, share)
		maxShare = max(maxShare, share)
	}
	shares := fmt.Sprintf("%.0f %%", minShare)
	if maxShare-minShare >= 1 {
		shares = fmt.Sprintf("%.0f to %.0f %%", minShare, maxShare)
	}
	return fmt.Sprintf("%s takes %s of the %s", capitalised(name), shares, quantity)
}

func capitalised(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
