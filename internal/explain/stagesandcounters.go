package explain

import (
	"math"
	"slices"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// stageTime is the name of the quantity that measures the time spent in a stage.
const stageTime = "time"

// compareStages compares how long messages spend in each stage of their path, such as "broker
// queue". It compares medians, or the p99 if the effect is a significant change of the p99.
func (t *Trials) compareStages(effect *Effect) []Change {
	useP99 := effect.Metric == runrecord.P99 && effect.significant()
	minDelta := t.minStageDelta(effect)
	var changes []Change
	for _, name := range t.stageNames() {
		s := t.values(func(r *runrecord.Record) float64 { return stageMicros(r, name, useP99) })
		if s.n() == 0 {
			continue
		}
		q := quantity{
			name:     stageTime,
			at:       name,
			unit:     "us",
			kind:     Waiting,
			slower:   ifHigher,
			minDelta: minDelta,
		}
		changes = append(changes, compare(q, s))
	}
	return changes
}

// minStageDelta returns the smallest change of a stage that matters, in microseconds: 1 % of the
// latency or 3 % of its change, whichever is larger. If the result of the case is a throughput, there
// is no latency to compare with, and every change matters.
func (t *Trials) minStageDelta(effect *Effect) float64 {
	if t.Case.MeasuresRate() {
		return 0
	}
	const shareOfLatency, shareOfEffect = 0.01, 0.03
	latencyNs := float64(effect.Base)
	effectNs := math.Abs(float64(effect.Delta))
	return max(shareOfLatency*latencyNs, shareOfEffect*effectNs) / 1e3
}

// stageNames returns the names of the stages in all trials, in order of first appearance.
func (t *Trials) stageNames() []string {
	var names []string
	for _, r := range slices.Concat(t.Base, t.Head) {
		for i := range r.Stages {
			if !slices.Contains(names, r.Stages[i].Name) {
				names = append(names, r.Stages[i].Name)
			}
		}
	}
	return names
}

// stageMicros returns the median or p99 of a stage in microseconds, or NaN if the trial has none.
func stageMicros(r *runrecord.Record, name string, useP99 bool) float64 {
	i := slices.IndexFunc(r.Stages, func(s runrecord.Stage) bool { return s.Name == name })
	if i < 0 {
		return math.NaN()
	}
	if useP99 {
		return optional.OrNaN(r.Stages[i].P99Ns) / 1e3
	}
	return optional.OrNaN(r.Stages[i].P50Ns) / 1e3
}

// compareCounters compares every counter in the records, such as CPU times and packet counts, in
// order of first appearance.
func (t *Trials) compareCounters() []Change {
	values := map[quantity]map[*runrecord.Record]float64{}
	var order []quantity
	for _, r := range slices.Concat(t.Base, t.Head) {
		for _, x := range readings(r) {
			if values[x.quantity] == nil {
				values[x.quantity] = map[*runrecord.Record]float64{}
				order = append(order, x.quantity)
			}
			values[x.quantity][r] = x.value
		}
	}
	var out []Change
	for _, q := range order {
		s := t.values(func(r *runrecord.Record) float64 {
			if v, has := values[q][r]; has {
				return v
			}
			return math.NaN()
		})
		if s.n() > 0 {
			out = append(out, compare(q, s))
		}
	}
	return out
}
