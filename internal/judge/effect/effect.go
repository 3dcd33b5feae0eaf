// Package effect says what each factor of a grid does to the main figure of its cases.
//
// It takes the pairs that "analysis compare --by" takes: two trials of one round, of cases that differ only in the factor.
// Where that command gives a ratio for every two such cases, this package pools the pairs of all of them into one Effect.
// The interval is about these cases. It says nothing of levels that the grid lacks.
package effect

import (
	"cmp"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/casekey"
	"felix/internal/record/runrecord"
)

// alpha bounds the chance that a session names any effect that is not there. Dependences have the same bound of their own.
const alpha = 1 - stat.Confidence

// Figures holds the effects of a session, for each kind of case.
type Figures []Figure

// Figure holds the effects on the main metric of one kind of case, such as latency or throughput.
type Figure struct {
	Label   string   // of the metric, as "p50" or "delivered msg/s"
	Effects []Effect // the factor with the largest effect first, and its levels in the order of the cases
	// Unknown has the levels without an effect, because no case with a figure differs from another in only their factor.
	Unknown []casekey.Term
	// LacksEmpty is set if cases with a payload of 0 B are left out, because the figure is a rate in bytes.
	LacksEmpty bool
}

// Effect is what happens to a figure when one factor goes from its reference level to another.
type Effect struct {
	Factor, From, To string
	pairing.Estimate
	Cases int // at each of the two levels
	// Clear says that the ratio differs significantly from 1, with Holm's correction for all effects of the session. The
	// interval has the same correction.
	Clear     bool
	Unequal   bool                 // the delivery guarantee changes too
	Unvaried  unvaried.Differences // what else changes with the factor
	DependsOn []Dependence

	p    float64
	logs []float64 // of the ratio of each pair
}

// Of returns the effects of the factors in the names of the cases. There are none unless the cases are those of one session
// of a grid, because only its rounds make a pair of two trials of different cases.
func Of(all []bycase.MeasuredCase, names bycase.Names) Figures {
	if !ofOneGrid(all, names) {
		return nil
	}
	var figures Figures
	for _, f := range families(all, names) {
		if figure := f.figure(); len(figure.Effects) > 0 {
			figures = append(figures, figure)
		}
	}
	figures.markClearEffects()
	figures.keepClearDependences()
	return figures
}

func ofOneGrid(all []bycase.MeasuredCase, names bycase.Names) bool {
	sessions := map[string]bool{}
	for i := range all {
		c := &all[i]
		if c.Arm != "" || names[c.Key] == "" {
			return false
		}
		for k := range c.Trials {
			sessions[c.Trials[k].Session] = true
		}
	}
	return len(sessions) == 1
}

// effects returns the effects on all figures.
func (fs Figures) effects() (all []*Effect) {
	for _, f := range fs {
		for i := range f.Effects {
			all = append(all, &f.Effects[i])
		}
	}
	return all
}

func (fs Figures) markClearEffects() {
	effects := fs.effects()
	var ps []float64
	for _, e := range effects {
		ps = append(ps, e.p)
	}
	for i, level := range stat.HolmLevels(ps, alpha) {
		e := effects[i]
		e.Clear, e.Estimate = e.p <= level, pool(e.logs, 1-level)
	}
}

func pool(logs []float64, confidence float64) pairing.Estimate {
	return pairing.PoolAt(logs, confidence).Widened(logs, confidence)
}

// figure pools the effects of all factors. Their dependences are only candidates yet.
func (f *family) figure() Figure {
	figure := Figure{Label: f.label(), LacksEmpty: f.lacksEmpty}
	largest := map[string]float64{} // by factor
	for _, factor := range f.factors {
		if factor == "system" { // a ranking compares systems, with their guarantees
			continue
		}
		steps := f.steps(f.cases, factor)
		for _, s := range steps {
			e, known := f.effect(s)
			if !known {
				figure.Unknown = append(figure.Unknown, casekey.Term{Factor: factor, Level: s.to})
				continue
			}
			figure.Effects = append(figure.Effects, e)
			largest[factor] = max(largest[factor], e.Size())
		}
	}
	slices.SortStableFunc(figure.Effects, func(a, b Effect) int { return cmp.Compare(largest[b.Factor], largest[a.Factor]) })
	return figure
}

// effect pools the pairs of a step. The effect is not known with fewer than two pairs, which give not even a range.
func (f *family) effect(s step) (e Effect, known bool) {
	e = Effect{Factor: s.factor, From: s.from, To: s.to}
	var (
		all    []float64
		bases  []*bycase.MeasuredCase
		logsOf = map[*bycase.MeasuredCase][]float64{} // by the case at the reference level
	)
	for _, m := range s.matches {
		pairs := bycase.PairsOf(m.base, m.head, f.metric)
		if pairs.N() == 0 {
			continue
		}
		logsOf[m.base] = pairs.Changes()
		all, bases = append(all, logsOf[m.base]...), append(bases, m.base)
		e.Unvaried = append(e.Unvaried, unvaried.Find(m.base.Side(s.from), m.head.Side(s.to))...)
		e.Unequal = e.Unequal || runrecord.PromiseDifference(promiseOf(m.base), promiseOf(m.head)) != ""
	}
	if len(all) < 2 {
		return e, false
	}
	e.logs = all
	e.Estimate, e.Cases, e.p = pairing.Pool(all), len(bases), stat.CentreP(all)
	for _, other := range f.factors {
		if other == s.factor {
			continue
		}
		for _, across := range f.steps(bases, other) {
			if len(across.matches) > 0 {
				e.DependsOn = append(e.DependsOn, dependenceAcross(across, logsOf))
			}
		}
	}
	return e, true
}

func promiseOf(c *bycase.MeasuredCase) runrecord.SidePromise {
	return runrecord.SidePromise{System: c.Case.System, Batch: c.Case.Batch, Promise: c.Promise}
}
