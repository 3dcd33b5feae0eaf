package explain

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// explain finds what lies behind the effect, that is the change of a cell's latency or rate. It fills the lists of the cell:
// the places where the effect arises, and what else changed or did not. cells is how many cells are explained together.
func (t *Trials) explain(c *Cell, cells int) {
	c.fanout = max(1, float64(t.Case.Fanout))
	if len(t.Head) > 0 {
		_, c.unit = workOf(t.Head[0])
	}
	c.Unequal = t.unequalPromises(c.Base, c.Head)
	if c.Code = code(t.BaseProfiles, t.HeadProfiles); c.Code != nil {
		c.Code.Unprofiled = t.unprofiled()
	}
	effect := c.mainEffect()
	stages := t.stages(effect)
	others := t.quantities()     // CPU times, packets, queues and so on
	if effect.Finding == Moved { // the latency or rate certainly differs
		setFindings(stages, alphaDetail)
		setFindings(others, alphaDetail)
		c.Where = c.places(effect, c.candidates(stages, others))
		c.listRest(slices.Concat(stages, others))
		if c.Throughput {
			c.BaseBusy = c.busy(func(x *Change) Number { return x.Base })
			c.HeadBusy = c.busy(func(x *Change) Number { return x.Head })
		}
		return
	}
	// A place can certainly differ when the result does not, because it varies much less: a stage of the latency, or the
	// size of the packets. The more cells there are, the more places differ by chance. So the test is stricter.
	tested := c.candidates(stages, others)
	setFindings(tested, alphaPlace/float64(cells))
	c.Where = c.places(effect, tested)
	if len(c.Where) > 0 {
		setFindings(stages, alphaDetail)
		setFindings(others, alphaDetail)
		c.listRest(slices.Concat(stages, others))
	}
}

// candidates returns copies of the changes that can be places of the effect. A latency is the sum of its stages. A rate can
// depend on anything.
func (c *Cell) candidates(stages, others []Change) []Change {
	if c.Throughput {
		return slices.Concat(stages, others)
	}
	return slices.Clone(stages)
}

// places returns the candidates that certainly changed and can explain the effect, the most likely first.
func (c *Cell) places(effect *Effect, candidates []Change) []Change {
	certain := slices.DeleteFunc(candidates, func(x Change) bool { return x.Finding != Moved })
	switch {
	case c.Throughput:
		return causes(effect, certain)
	case effect.Finding == Moved:
		slices.SortStableFunc(certain, func(a, b Change) int { // the largest part of the effect first
			return cmp.Compare(math.Abs(float64(b.Delta)), math.Abs(float64(a.Delta)))
		})
	default:
		slices.SortStableFunc(certain, byClearness)
	}
	return certain
}

// mainEffect returns the clearest effect that is certain, or else the clearest.
func (c *Cell) mainEffect() *Effect {
	if len(c.Effects) == 0 {
		return &Effect{}
	}
	best := &c.Effects[0]
	for i := range c.Effects {
		e := &c.Effects[i]
		if e.Finding == Moved && best.Finding != Moved || e.Finding == best.Finding && e.clear > best.clear {
			best = e
		}
	}
	return best
}

// byClearness puts the change first that is largest in units of its own uncertainty.
func byClearness(a, b Change) int { return cmp.Compare(b.clear, a.clear) }

// stageTime is the name of the quantity that a stage has.
const stageTime = "time"

// stages compares how long messages spend in each stage of their path, such as "broker queue". It compares medians, or the
// p99 if that is what changed.
func (t *Trials) stages(effect *Effect) []Change {
	ofP99 := effect.Metric == runrecord.P99 && effect.Finding == Moved
	least := 0.0 // the smallest difference that matters, in us
	if !t.Case.MeasuresThroughput() {
		// A hundredth of the latency, and a part of its change. Both are in ns.
		least = max(0.01*float64(effect.Base), 0.03*math.Abs(float64(effect.Delta))) / 1e3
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
			case ofP99:
				return optional.OrNaN(r.Stages[i].P99Ns) / 1e3
			}
			return optional.OrNaN(r.Stages[i].P50Ns) / 1e3
		})
		if s.n() > 0 {
			out = append(out, compare(quantity{name: stageTime, at: name, unit: "us", kind: Waiting, costs: 1, least: least}, s))
		}
	}
	return out
}

// causes returns the changes that can explain a change of a rate or of its cost, the most likely first.
func causes(effect *Effect, certain []Change) []Change {
	idle := comesFromIdling(effect, certain)
	out := slices.DeleteFunc(certain, func(c Change) bool {
		// Allocations cost CPU time, so they cannot make processors idle. Beside idle processors, they come from full queues.
		return !c.explains(effect) || idle && c.quantity.about() == allocations
	})
	slices.SortStableFunc(out, func(a, b Change) int {
		if order := cmp.Compare(a.rank(), b.rank()); order != 0 {
			return order
		}
		// A full queue makes all before it wait. So whoever waits furthest along the path is next to the cause.
		if order := cmp.Compare(b.pathIndex(), a.pathIndex()); order != 0 {
			return order
		}
		// What is written in small pieces stays so. So the first writer of the path is the cause, and it is already first.
		if a.quantity.kind == Writing {
			return 0
		}
		return byClearness(a, b)
	})
	return out
}

// comesFromIdling reports whether a rate changed mostly because the processors were idle for more, or less, of the time. A rate
// is the number of busy processors divided by the CPU time of a byte. So the logarithms of the two changes add up to the effect.
func comesFromIdling(effect *Effect, certain []Change) bool {
	i := slices.IndexFunc(certain, func(c Change) bool { return c.quantity.name == busyCPUs })
	if i < 0 || effect.Finding != Moved || !effect.Metric.HigherIsBetter() {
		return false
	}
	return math.Log(float64(certain[i].Ratio))/math.Log(float64(effect.Ratio)) > 0.5
}

// explains reports whether the change can be a cause of the effect.
func (c *Change) explains(effect *Effect) bool {
	if c.quantity.costs == 0 {
		return false // it follows from other changes
	}
	if effect.Finding != Moved {
		return true // there is no certain effect that it could contradict
	}
	if c.worse() != effect.worse() {
		return false
	}
	if !optional.Finite(float64(c.Ratio)) || !optional.Finite(float64(effect.Ratio)) {
		return true
	}
	// The change must be as large as the effect: twice as many packets can make a system at most twice as slow.
	least := min(math.Abs(math.Log(float64(effect.RatioLow))), math.Abs(math.Log(float64(effect.RatioHigh))))
	return math.Abs(math.Log(float64(c.Ratio))) >= least
}

// rank returns the place of the change in the order of cause and effect.
func (c *Change) rank() Kind {
	if c.quantity.name == congestions {
		return Packing // a kind of loss, but caused by losses and packets
	}
	return c.quantity.kind
}

// pathIndex returns how far along the path somebody waits, or -1 if the change is about something else.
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
	slices.SortStableFunc(c.Moved, byClearness)
}
