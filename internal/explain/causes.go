package explain

import (
	"cmp"
	"math"
	"slices"
)

// findCauses looks for the reason why the latency or rate of a benchmark case differs between two
// sides. That difference is the effect, and c.Effects must already be tested.
//
// It fills c.Where with the places that can account for the effect, such as a stage of the message
// path or a queue. numCells is the number of cases that are explained together.
func (c *Cell) findCauses(t *Trials, numCells int) {
	effect := c.mainEffect()
	stages := t.compareStages(effect)
	counters := t.compareCounters() // CPU times, packets, queues and so on
	if effect.significant() {
		c.explainEffect(effect, stages, counters)
	} else {
		c.searchBelowNoise(effect, stages, counters, numCells)
	}
}

// explainEffect finds the places behind a significant effect.
func (c *Cell) explainEffect(effect *Effect, stages, counters []Change) {
	setFindings(stages, alphaDetail)
	setFindings(counters, alphaDetail)
	c.Where = c.likelyPlaces(effect, c.candidates(stages, counters))
	c.listRest(slices.Concat(stages, counters))
	if c.Throughput {
		c.setBottlenecks()
	}
}

// searchBelowNoise looks for a place that changed although the effect is not significant. There
// can be one, because a single stage or the packet size varies much less than the overall result.
func (c *Cell) searchBelowNoise(effect *Effect, stages, counters []Change, numCells int) {
	// The more cells there are, the more places differ by chance, so the test is stricter here.
	candidates := c.candidates(stages, counters)
	setFindings(candidates, alphaPlace/float64(numCells))
	c.Where = c.likelyPlaces(effect, candidates)
	if len(c.Where) == 0 {
		return
	}
	setFindings(stages, alphaDetail)
	setFindings(counters, alphaDetail)
	c.listRest(slices.Concat(stages, counters))
}

// mainEffect returns the effect to explain, or a zero Effect if the cell has none.
func (c *Cell) mainEffect() *Effect {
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

// clearerThan prefers a significant effect. Between effects with the same Finding, it prefers the
// higher signal-to-noise ratio.
func (e *Effect) clearerThan(other *Effect) bool {
	if e.Finding == other.Finding {
		return e.signalToNoise > other.signalToNoise
	}
	return e.significant()
}

// candidates returns copies of the changes that could account for the effect. A latency is the sum
// of its stages, so only stages qualify. A rate can depend on anything.
func (c *Cell) candidates(stages, counters []Change) []Change {
	if c.Throughput {
		return slices.Concat(stages, counters)
	}
	return slices.Clone(stages)
}

// likelyPlaces returns the candidates that changed significantly and can explain the effect, the
// most likely first. It overwrites candidates.
func (c *Cell) likelyPlaces(effect *Effect, candidates []Change) []Change {
	changed := slices.DeleteFunc(candidates, func(x Change) bool { return !x.significant() })
	if c.Throughput {
		return causesOfRate(effect, changed)
	}
	if effect.significant() {
		slices.SortStableFunc(changed, byDelta) // the largest part of the effect first
	} else {
		slices.SortStableFunc(changed, bySignalToNoise)
	}
	return changed
}

// listRest files each change that is not in c.Where under its Finding.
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
