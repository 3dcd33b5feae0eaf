package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/judge/causes"
	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// findCauses looks for the reason why the latency or rate of a benchmark case differs between two
// sides. That difference is the effect, and c.Effects must already be tested.
//
// It fills c.Where with the places that can account for the effect, such as a stage of the message
// path or a queue. numCases is the number of cases that are explained together.
func (c *Case) findCauses(t *Trials, numCases int) {
	effect := c.MainEffect()
	percentile := runrecord.P50
	if effect.Metric == runrecord.P99 && effect.Established {
		percentile = runrecord.P99
	}
	stages := t.compareStages(percentile, t.minStageDelta(effect))
	counters := t.compareCounters(func(*quantity) bool { return true }) // CPU times, packets, queues and so on
	if c.OnlyServersDiffer {
		counters = t.serverCounters(counters)
	}
	switch {
	case t.Sessions != nil:
		c.explainSessions(effect, stages, counters, t.Sessions.Places)
	case effect.Established:
		c.explainEffect(effect, stages, counters)
		c.listRest(slices.Concat(stages, counters))
	default:
		c.searchBelowNoise(effect, stages, counters, numCases)
	}
	if c.OnlyServersDiffer {
		c.putServerFirst(effect, counters)
	}
}

// explainEffect finds the places behind a significant effect.
func (c *Case) explainEffect(effect *Effect, stages, counters []Change) {
	setFindings(stages, compare.RiskOfDetails)
	setFindings(counters, compare.RiskOfDetails)
	c.Where = c.likelyPlaces(effect, c.candidates(stages, counters))
	if c.Throughput {
		trials := optional.OrZero(c.Trials)
		c.BaseBottleneck, c.HeadBottleneck = causes.OfAll(trials.Base), causes.OfAll(trials.Head)
	}
}

// searchBelowNoise looks for a place that changed although the effect is not significant. There
// can be one, because a single stage or the packet size varies much less than the overall result.
func (c *Case) searchBelowNoise(effect *Effect, stages, counters []Change, numCases int) {
	// The more cases there are, the more places differ by chance, so the test is stricter here.
	candidates := c.candidates(stages, counters)
	setFindings(candidates, compare.RiskOfLonePlace/float64(numCases))
	c.Where = c.likelyPlaces(effect, candidates)
	if len(c.Where) == 0 {
		return
	}
	setFindings(stages, compare.RiskOfDetails)
	setFindings(counters, compare.RiskOfDetails)
	c.listRest(slices.Concat(stages, counters))
}

// MainEffect returns the effect to explain, or a zero Effect if the case has none.
func (c *Case) MainEffect() *Effect {
	if len(c.Effects) == 0 {
		return &Effect{}
	}
	best := &c.Effects[0]
	for i := range c.Effects {
		if e := &c.Effects[i]; e.clearerThan(best) {
			best = e
		}
	}
	return best
}

// clearerThan prefers a significant effect. Otherwise it prefers the
// higher signal-to-noise ratio, or between sessions the earlier one, as their comparison does.
func (e *Effect) clearerThan(other *Effect) bool {
	if e.Established == other.Established {
		return !e.Apart && e.signalToNoise > other.signalToNoise
	}
	return e.Established
}

// candidates returns copies of the changes that could account for the effect. A latency is the sum
// of its stages, so only stages qualify. A rate can depend on anything.
func (c *Case) candidates(stages, counters []Change) []Change {
	if c.OnlyServersDiffer {
		return c.serverCandidates(stages, counters)
	}
	if c.Throughput {
		return slices.Concat(stages, counters)
	}
	return slices.Clone(stages)
}

// likelyPlaces returns the candidates that changed significantly and can explain the effect, the
// most likely first. It overwrites candidates.
func (c *Case) likelyPlaces(effect *Effect, candidates []Change) []Change {
	changed := slices.DeleteFunc(candidates, func(x Change) bool { return !x.Significant })
	if c.Throughput {
		return causesOfRate(effect, changed)
	}
	if effect.Established {
		slices.SortStableFunc(changed, byDelta) // the largest part of the effect first
	} else {
		slices.SortStableFunc(changed, bySignalToNoise)
	}
	if i := slices.IndexFunc(changed, func(x Change) bool { return x.canFillQueue() }); i > 0 && changed[0].Queues() {
		slower := changed[i]
		return slices.Insert(slices.Delete(changed, i, i+1), 0, slower)
	}
	return changed
}

// Queues reports whether messages queue in the stage. Work on one batch after the other cannot add more than one to those that
// are in a stage at once.
func (c *Change) Queues() bool { return c.addedBatches > 1 }

// canFillQueue reports whether the new work of a stage takes so much of the time that messages can queue for it.
func (c *Change) canFillQueue() bool { return c.addedBatches >= 0.25 && !c.Queues() }

// listRest files each change that is not in c.Where under its Finding.
func (c *Case) listRest(all []Change) {
	for _, x := range all {
		if slices.ContainsFunc(c.Where, x.SamePlace) {
			continue
		}
		switch x.Finding() {
		case contrast.Better, contrast.Worse:
			c.Moved = append(c.Moved, x)
		case contrast.Same:
			c.Same = append(c.Same, x)
		default:
			c.Unclear = append(c.Unclear, x)
		}
	}
	slices.SortStableFunc(c.Moved, bySignalToNoise)
}

// byDelta orders changes by descending absolute difference.
func byDelta(a, b Change) int {
	return cmp.Compare(math.Abs(float64(b.Delta)), math.Abs(float64(a.Delta)))
}

// bySignalToNoise orders changes by descending signal-to-noise ratio.
func bySignalToNoise(a, b Change) int { return cmp.Compare(b.signalToNoise, a.signalToNoise) }

// causesOfRate selects the changes that can explain the effect, which is a change of a message rate
// or of its cost. It returns the most likely cause first, and overwrites significant.
func causesOfRate(effect *Effect, significant []Change) []Change {
	idle := comesFromIdling(effect, significant)
	causes := slices.DeleteFunc(significant, func(c Change) bool {
		// Allocations cost CPU time, so they cannot make processors idle. If processors are idle,
		// extra allocations are a side effect of full queues.
		sideEffect := idle && c.Topic() == allocations
		return sideEffect || !c.explains(effect)
	})
	slices.SortStableFunc(causes, byCausalOrder)
	return causes
}

// comesFromIdling reports whether a rate changed mostly because the processors' idle time changed.
//
// A rate equals the number of busy processors divided by the CPU time per byte, so the log ratios
// of these two factors add up to the log ratio of the rate. For example, if the rate halves and
// 0.6 times as many processors are busy, idling accounts for log 0.6 / log 0.5 = 74 % of the effect.
func comesFromIdling(effect *Effect, significant []Change) bool {
	if !effect.Established || !effect.Metric.HigherIsBetter() {
		return false
	}
	i := slices.IndexFunc(significant, func(c Change) bool { return c.quantity.name == busyCPUs })
	if i < 0 {
		return false
	}
	busyLogRatio := math.Log(significant[i].Ratio)
	rateLogRatio := math.Log(effect.Ratio)
	return busyLogRatio/rateLogRatio > 0.5
}

// explains reports whether the change can be a cause of the effect.
func (c *Change) explains(effect *Effect) bool {
	if c.quantity.slower == onlySymptom || c.Queues() {
		return false
	}
	if !effect.Established {
		return true // there is no effect to contradict
	}
	if c.LooksWorse() != effect.LooksWorse() {
		return false
	}
	if c.AsMeasured || effect.AsMeasured || math.IsNaN(effect.least) {
		return true // the sizes cannot be compared
	}
	// The change must be at least as large as the effect: twice as many packets can make a system
	// at most twice as slow.
	return c.Size() >= effect.least
}

// byCausalOrder orders changes from cause to effect.
func byCausalOrder(a, b Change) int {
	if order := cmp.Compare(a.causalRank(), b.causalRank()); order != 0 {
		return order
	}
	// A full queue blocks everything upstream, so the wait furthest along the path is closest to
	// the cause.
	if order := cmp.Compare(b.pathIndex(), a.pathIndex()); order != 0 {
		return order
	}
	// Small writes stay small downstream, so the first writer on the path is the cause. Writers are
	// already in path order.
	if a.quantity.kind == Writing {
		return 0
	}
	return bySignalToNoise(a, b) // consequences vary more from pair to pair than their cause
}

// causalRank returns the position of the change in the order from cause to effect.
func (c *Change) causalRank() Kind {
	if c.quantity.name == congestions {
		return Packing // its kind is Loss, but it results from packet loss and packing
	}
	return c.quantity.kind
}

// handovers are the queues and connections on the way through Felix at which one component can block on the next, in order from
// publishers to subscribers.
var handovers = []string{
	"client admission", "client queue", toBroker, "ingress admission", "publish queue", "subscriber queue", "writer queue", toSubscribers,
}

// pathIndex returns the position of the change in handovers, or -1 if the change is not a wait on the message path.
func (c *Change) pathIndex() int {
	if c.quantity.name != writeTime && c.quantity.name != fullTime {
		return -1
	}
	return slices.Index(handovers, c.quantity.at)
}

// stageTime is the name of the quantity that measures the time spent in a stage.
const stageTime = "time"

// compareStages compares how long messages spend in each stage of their path, such as "broker
// queue". percentile is P50 or P99, and minDelta is in microseconds.
func (t *Trials) compareStages(percentile runrecord.Metric, minDelta float64) []Change {
	useP99 := percentile == runrecord.P99
	batchesPerSec := min(medianOf(t.Base, messageRate), medianOf(t.Head, messageRate)) / float64(max(1, t.Case.Batch))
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
		change := changeOf(q, s)
		change.Percentile = percentile
		if !useP99 { // Little's law
			change.addedBatches = math.Abs(float64(change.Delta)) / 1e6 * batchesPerSec
		}
		changes = append(changes, change)
	}
	allowForMachine(changes)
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
	if !effect.IsLatency() {
		return shareOfLatency * medianOf(t.Base, runrecord.P50.Value) / 1e3
	}
	latencyNs := effect.Base
	effectNs := math.Abs(float64(effect.Delta))
	return max(shareOfLatency*latencyNs, shareOfEffect*effectNs) / 1e3
}

// stageNames returns the names of the stages in all trials, in order of first appearance.
func (t *Trials) stageNames() []string {
	var names []string
	for _, r := range slices.Concat(t.Base, t.Head) {
		for i := range r.Stages {
			names = append(names, r.Stages[i].Name)
		}
	}
	return phrase.Distinct(names)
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

// compareCounters compares the wanted counters in the records, such as CPU times and packet counts, in
// order of first appearance.
func (t *Trials) compareCounters(wanted func(*quantity) bool) []Change {
	values := map[quantity]map[*runrecord.Record]*float64{}
	var order []quantity
	for _, r := range slices.Concat(t.Base, t.Head) {
		for _, x := range readings(r) {
			if !wanted(&x.quantity) {
				continue
			}
			if values[x.quantity] == nil {
				values[x.quantity] = map[*runrecord.Record]*float64{}
				order = append(order, x.quantity)
			}
			values[x.quantity][r] = &x.value
		}
	}
	var out []Change
	for _, q := range order {
		s := t.values(func(r *runrecord.Record) float64 { return optional.OrNaN(values[q][r]) })
		if s.n() > 0 {
			out = append(out, changeOf(q, s))
		}
	}
	return out
}
