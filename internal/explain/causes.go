package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// explain locates the cause of an effect: a change in the latency or rate of the cell (benchmark case) c. It fills c.Where
// with the places that can account for the effect, such as a stage of the message path or a queue, and sorts the other
// measurements into c.Moved, c.Same and c.Open. numCells is the number of cells that are explained together.
func (t *Trials) explain(c *Cell, numCells int) {
	c.fanout = max(1, float64(t.Case.Fanout))
	if len(t.Head) > 0 {
		_, c.unit = workOf(t.Head[0])
	}
	c.Unequal = t.unequalPromises(c.Base, c.Head)
	if c.Code = compareProfiles(t.BaseProfiles, t.HeadProfiles); c.Code != nil {
		c.Code.Unprofiled = t.unprofiled()
	}
	effect := c.mainEffect()
	stages := t.stages(effect)
	others := t.quantities()     // CPU times, packets, queues and so on
	if effect.Finding == Moved { // the latency or rate changed significantly
		setFindings(stages, alphaDetail)
		setFindings(others, alphaDetail)
		c.Where = c.places(effect, c.candidates(stages, others))
		c.listRest(slices.Concat(stages, others))
		if c.Throughput {
			c.BaseBusy = c.bottleneck(func(x *Change) Number { return x.Base })
			c.HeadBusy = c.bottleneck(func(x *Change) Number { return x.Head })
		}
		return
	}
	// The result shows no significant change, but a place still can, because a single stage or the packet size varies much
	// less. The more cells there are, the more places differ by chance, so the significance level is stricter here.
	tested := c.candidates(stages, others)
	setFindings(tested, alphaPlace/float64(numCells))
	c.Where = c.places(effect, tested)
	if len(c.Where) > 0 {
		setFindings(stages, alphaDetail)
		setFindings(others, alphaDetail)
		c.listRest(slices.Concat(stages, others))
	}
}

// candidates returns copies of the changes that could account for the effect. A latency is the sum of its stages, so only
// stages qualify. A rate can depend on anything.
func (c *Cell) candidates(stages, others []Change) []Change {
	if c.Throughput {
		return slices.Concat(stages, others)
	}
	return slices.Clone(stages)
}

// places returns the candidates that changed significantly and can explain the effect, the most likely first.
func (c *Cell) places(effect *Effect, candidates []Change) []Change {
	significant := slices.DeleteFunc(candidates, func(x Change) bool { return x.Finding != Moved })
	switch {
	case c.Throughput:
		return causes(effect, significant)
	case effect.Finding == Moved:
		slices.SortStableFunc(significant, func(a, b Change) int { // the largest part of the effect first
			return cmp.Compare(math.Abs(float64(b.Delta)), math.Abs(float64(a.Delta)))
		})
	default:
		slices.SortStableFunc(significant, bySignalToNoise)
	}
	return significant
}

// mainEffect returns the effect to explain. It prefers a significant effect. Between effects with the same
// Finding, it prefers the higher signal-to-noise ratio.
func (c *Cell) mainEffect() *Effect {
	if len(c.Effects) == 0 {
		return &Effect{}
	}
	best := &c.Effects[0]
	for i := range c.Effects {
		e := &c.Effects[i]
		firstSignificant := e.Finding == Moved && best.Finding != Moved
		clearer := e.Finding == best.Finding && e.signalToNoise > best.signalToNoise
		if firstSignificant || clearer {
			best = e
		}
	}
	return best
}

// bySignalToNoise orders changes by descending signal-to-noise ratio.
func bySignalToNoise(a, b Change) int { return cmp.Compare(b.signalToNoise, a.signalToNoise) }

// stageTime is the name of the quantity that measures the time spent in a stage.
const stageTime = "time"

// stages compares how long messages spend in each stage of their path, such as "broker queue". It compares medians, or the
// p99 if the effect is a significant change of the p99.
func (t *Trials) stages(effect *Effect) []Change {
	useP99 := effect.Metric == runrecord.P99 && effect.Finding == Moved
	minDelta := 0.0 // smallest difference that matters, in microseconds
	if !t.Case.MeasuresThroughput() {
		const shareOfLatency, shareOfEffect = 0.01, 0.03
		minDeltaNs := max(shareOfLatency*float64(effect.Base), shareOfEffect*math.Abs(float64(effect.Delta)))
		minDelta = minDeltaNs / 1e3
	}
	var names []string
	for _, r := range slices.Concat(t.Base, t.Head) {
		for i := range r.Stages {
			if !slices.Contains(names, r.Stages[i].Name) {
				names = append(names, r.Stages[i].Name)
			}
		}
	}
	var out []Change
	for _, name := range names {
		s := t.values(func(r *runrecord.Record) float64 {
			i := slices.IndexFunc(r.Stages, func(s runrecord.Stage) bool { return s.Name == name })
			switch {
			case i < 0:
				return math.NaN()
			case useP99:
				return optional.OrNaN(r.Stages[i].P99Ns) / 1e3
			}
			return optional.OrNaN(r.Stages[i].P50Ns) / 1e3
		})
		if s.n() > 0 {
			q := quantity{name: stageTime, at: name, unit: "us", kind: Waiting, slower: ifHigher, minDelta: minDelta}
			out = append(out, compare(q, s))
		}
	}
	return out
}

// causes returns the changes that can explain a change of a rate or of its cost, the most likely first.
func causes(effect *Effect, significant []Change) []Change {
	idle := comesFromIdling(effect, significant)
	out := slices.DeleteFunc(significant, func(c Change) bool {
		// Allocations cost CPU time, so they cannot make processors idle. If processors are idle, extra allocations are a
		// side effect of full queues.
		sideEffect := idle && c.quantity.topicOrName() == allocations
		return !c.explains(effect) || sideEffect
	})
	slices.SortStableFunc(out, func(a, b Change) int {
		if order := cmp.Compare(a.causalRank(), b.causalRank()); order != 0 {
			return order
		}
		// A full queue blocks everything upstream, so the wait furthest along the path is closest to the cause.
		if order := cmp.Compare(b.pathIndex(), a.pathIndex()); order != 0 {
			return order
		}
		// Small writes stay small downstream, so the first writer on the path is the cause. Writers are already in path
		// order.
		if a.quantity.kind == Writing {
			return 0
		}
		return bySignalToNoise(a, b)
	})
	return out
}

// comesFromIdling reports whether a rate changed mostly because the processors' idle time changed. A rate equals the number
// of busy processors divided by the CPU time per byte, so the log ratios of these two factors add up to the log ratio of
// the rate.
func comesFromIdling(effect *Effect, significant []Change) bool {
	i := slices.IndexFunc(significant, func(c Change) bool { return c.quantity.name == busyCPUs })
	if i < 0 || effect.Finding != Moved || !effect.Metric.HigherIsBetter() {
		return false
	}
	idleShare := math.Log(float64(significant[i].Ratio)) / math.Log(float64(effect.Ratio))
	return idleShare > 0.5
}

// explains reports whether the change can be a cause of the effect.
func (c *Change) explains(effect *Effect) bool {
	if c.quantity.slower == 0 {
		return false // only a symptom of other changes
	}
	if effect.Finding != Moved {
		return true // there is no significant effect to contradict
	}
	if c.worse() != effect.worse() {
		return false
	}
	if !optional.Finite(float64(c.Ratio)) || !optional.Finite(float64(effect.Ratio)) {
		return true
	}
	// The change must be at least as large as the effect: twice as many packets can make a system at most twice as slow.
	minLogEffect := min(math.Abs(math.Log(float64(effect.RatioLow))), math.Abs(math.Log(float64(effect.RatioHigh))))
	return math.Abs(math.Log(float64(c.Ratio))) >= minLogEffect
}

// causalRank returns the position of the change in the order from cause to effect.
func (c *Change) causalRank() Kind {
	if c.quantity.name == congestions {
		return Packing // its kind is Loss, but it results from packet loss and packing
	}
	return c.quantity.kind
}

// pathIndex returns the position of the change in waitingPlaces, or -1 if the change is not a wait on the message path.
func (c *Change) pathIndex() int {
	return slices.IndexFunc(waitingPlaces, func(p waitingPlace) bool {
		return p.quantity == c.quantity.name && p.at == c.quantity.at
	})
}

// listRest puts the changes that are not in Where into the lists Moved, Same and Open.
func (c *Cell) listRest(all []Change) {
	for _, x := range all {
		if slices.ContainsFunc(c.Where, func(w Change) bool { return w.quantity == x.quantity }) {
			continue
		}
		switch x.Finding {
		case Moved:
			c.Moved = append(c.Moved, x)
		case Same:
			c.Same = append(c.Same, x)
		default:
			c.Open = append(c.Open, x)
		}
	}
	slices.SortStableFunc(c.Moved, bySignalToNoise)
}
