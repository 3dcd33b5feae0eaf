package bycase

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/speed"
	"felix/internal/judge/stat"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// SpeedEffects estimates what the speed of the machine does to the figures of cases. A few trials tell little of that, so cases of
// similar cases pool theirs. It is not safe for concurrent use.
type SpeedEffects struct {
	similar map[likeness][]*MeasuredCase
	pooled  map[pool]speed.Effect
	hosts   runrecord.HostSet
}

// likeness is what cases must share for the machine to move their figures alike. They may differ in sizes and counts.
type likeness struct {
	host     runrecord.HostID
	kind     string
	system   workload.System
	topology workload.Topology
	link     levels.Link
	load     workload.Load
	main     runrecord.Metric
	overload bool
}

type pool struct {
	likeness
	metric runrecord.Metric
}

func (e *SpeedEffects) likenessOf(c *MeasuredCase) likeness {
	k := &c.Case
	return likeness{e.hosts.Key(c.Host), c.Kind, k.System, k.Topology, k.Link, k.Load, k.ComparedMetrics()[0], k.Overload}
}

// NewSpeedEffects returns the effects that the cases of the sessions show.
func NewSpeedEffects(sessions ...[]MeasuredCase) *SpeedEffects {
	e := &SpeedEffects{similar: map[likeness][]*MeasuredCase{}, pooled: map[pool]speed.Effect{}, hosts: runrecord.HostSet{}}
	for _, list := range sessions {
		for i := range list {
			like := e.likenessOf(&list[i])
			e.similar[like] = append(e.similar[like], &list[i])
		}
	}
	return e
}

// On returns the effect on m in the given cases, which are the sides or the sessions of one case. It is that of all similar cases,
// unless these do not fit it.
func (e *SpeedEffects) On(m runrecord.Metric, own ...*MeasuredCase) speed.Effect {
	key := pool{e.likenessOf(own[0]), m}
	pooled, known := e.pooled[key]
	if !known {
		pooled = speed.EffectOn(m, samplesOf(m, e.similar[key.likeness])...)
		e.pooled[key] = pooled
	}
	samples := samplesOf(m, own)
	unlike := func(c *MeasuredCase) bool { return e.likenessOf(c) != key.likeness }
	if pooled.Corrects() && pooled.Suits(samples...) && !slices.ContainsFunc(own, unlike) {
		return pooled
	}
	return speed.EffectOn(m, samples...)
}

func samplesOf(m runrecord.Metric, list []*MeasuredCase) []speed.Sample {
	samples := make([]speed.Sample, len(list))
	for i, c := range list {
		samples[i] = c.Sample(m)
	}
	return samples
}

// Sample returns m and the speed of the machine in each trial that counts for m.
func (c *MeasuredCase) Sample(m runrecord.Metric) (s speed.Sample) {
	for i := range c.Trials {
		if value, ok := c.Trials[i].Value(m); ok {
			s.Add(value, c.Trials[i].Speed)
		}
	}
	return s
}

// ValuesAt is like Values, but returns them as they would have been at the given speed.
func (c *MeasuredCase) ValuesAt(m runrecord.Metric, e speed.Effect, at speed.Reading) []float64 {
	_, blocks := c.trialValues(m)
	return blocks.Medians(e.At(at, c.Sample(m)))
}

// Machine tells what the speed of the machine did to the main metric of a case.
type Machine struct {
	Range float64 // the speed in the fastest trial divided by that in the slowest; NaN if it is unknown
	Moved float64 // the factor by which that sets their figures apart; 1 unless the trials show an effect
	// Spread is Figure.Spread at equal speed.
	Spread float64
}

// allowForMachine sets c.Machine, and returns the main metric of each trial that has it, at the case's typical speed.
func (c *MeasuredCase) allowForMachine(effects *SpeedEffects) []float64 {
	sample, effect := c.Sample(c.Main.Metric), effects.On(c.Main.Metric, c)
	values := effect.At(sample.Speed(), sample)
	c.Machine = Machine{Range: sample.Range(), Moved: 1, Spread: stat.Spread(values)}
	if effect.Corrects() && sample.Speed().Known() {
		c.Machine.Moved = math.Pow(c.Machine.Range, math.Abs(effect.Slope))
	}
	return values
}

// MachineSummary says how far the speed of the machine has moved the figures of the cases, or returns "" if it hardly has.
func MachineSummary(list []MeasuredCase) string {
	const noticeable = 1.05
	moved := slices.DeleteFunc(slices.Clone(list), func(c MeasuredCase) bool { return c.Machine.Moved < noticeable })
	if len(moved) == 0 {
		return ""
	}
	most := slices.MaxFunc(moved, func(a, b MeasuredCase) int { return cmp.Compare(a.Machine.Moved, b.Machine.Moved) })
	return fmt.Sprintf("the machine's speed varied by %s %% (n=%d trials), which explains differences of up to %s %% between the trials of a case",
		phrase.Percent(most.Machine.Range-1), most.N, phrase.Percent(most.Machine.Moved-1))
}
