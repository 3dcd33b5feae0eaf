// Package effect says what each factor of a grid does to the main figure of its cases.
//
// A pair is two trials of one round, of cases that differ only in the factor. An Effect pools the pairs of all such cases. Tables,
// "analysis compare --by" and the answers to a grid's questions all take their ratios from Rounds.
package effect

import (
	"cmp"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/casekey"
	"felix/internal/record/runrecord"
)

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
	compare.Cell
	Cases     int                  // at each of the two levels
	Unequal   bool                 // the delivery guarantee changes too
	Unvaried  unvaried.Differences // what else changes with the factor
	DependsOn []Dependence
}

// Of returns the effects of the factors in the names of the cases. There are none unless the cases are those of one session
// of a grid, because only its rounds make a pair of two trials of different cases.
func Of(all []bycase.MeasuredCase, names bycase.Names) Figures {
	if !ofOneGrid(all, names) {
		return nil
	}
	var figures Figures
	r := RoundsOf(all, names)
	for _, f := range r.families {
		if figure := r.figure(f); len(figure.Effects) > 0 {
			figures = append(figures, figure)
		}
	}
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

// figure pools the effects of all factors. Their dependences are only candidates yet.
func (r *Rounds) figure(f *family) Figure {
	figure := Figure{Label: f.label(), LacksEmpty: f.lacksEmpty}
	largest := map[string]float64{} // by factor
	for _, s := range f.listedSteps() {
		e, known := r.effect(f, s)
		if !known {
			figure.Unknown = append(figure.Unknown, casekey.Term{Factor: s.factor, Level: s.to})
			continue
		}
		figure.Effects = append(figure.Effects, e)
		largest[s.factor] = max(largest[s.factor], e.Size())
	}
	slices.SortStableFunc(figure.Effects, func(a, b Effect) int { return cmp.Compare(largest[b.Factor], largest[a.Factor]) })
	return figure
}

// effect pools the pairs of a step. The effect is not known with fewer than two pairs, which give not even a range.
func (r *Rounds) effect(f *family, s step) (e Effect, known bool) {
	judged := r.step(f, s.factor, s.from, s.to)
	e = Effect{Factor: s.factor, From: s.from, To: s.to, Cell: judged.Pooled, Cases: judged.Cases}
	if e.Pairs < 2 {
		return e, false
	}
	var bases []*bycase.MeasuredCase
	logsOf := map[*bycase.MeasuredCase][]float64{} // by the case at the reference level
	for _, m := range judged.matches {
		pairs := bycase.PairsOf(m.base, m.head, f.metric)
		bases, logsOf[m.base] = append(bases, m.base), pairs.Changes()
		e.Unvaried = append(e.Unvaried, unvaried.Find(m.base.Side(s.from), m.head.Side(s.to))...)
		e.Unequal = e.Unequal || runrecord.PromiseDifference(promiseOf(m.base), promiseOf(m.head)) != ""
	}
	for _, other := range f.factors {
		if other == s.factor {
			continue
		}
		for _, across := range f.steps(bases, other) {
			if len(across.matches) > 0 {
				e.DependsOn = append(e.DependsOn, dependenceAcross(across, logsOf, judged.caseRisk))
			}
		}
	}
	return e, true
}

func promiseOf(c *bycase.MeasuredCase) runrecord.SidePromise {
	return runrecord.SidePromise{System: c.Case.System, Batch: c.Case.Batch, Promise: c.Promise}
}
