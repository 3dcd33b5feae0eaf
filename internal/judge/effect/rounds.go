package effect

import (
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
)

// Rounds judges the ratios between the main figures of the cases of a session.
type Rounds struct {
	families []*family
	effects  int // that share compare.RiskOfEffects
	unpooled int // cases that are in no family
	steps    map[stepKey]*Step
}

type stepKey struct {
	family           *family
	factor, from, to string
}

// RoundsOf takes all cases of a session. The methods want pointers into that slice.
func RoundsOf(all []bycase.MeasuredCase, names bycase.Names) *Rounds {
	r := &Rounds{families: families(all, names), unpooled: len(all), steps: map[stepKey]*Step{}}
	for _, f := range r.families {
		r.unpooled -= len(f.cases)
		for _, s := range f.listedSteps() {
			if len(s.matches) > 0 {
				r.effects++
			}
		}
	}
	r.effects = max(r.effects, len(r.families), 1)
	return r
}

// risk returns that of one effect.
func (r *Rounds) risk() float64 { return compare.RiskOfEffects / float64(r.effects) }

// Step is the change of a factor from one level to another, in all cases of one kind that have pairs at both.
type Step struct {
	Pooled compare.Cell
	Cases  int // at each of the two levels

	matches  []match
	caseRisk float64 // of the ratio of one match
}

// Between returns the cell of the main figure of two cases that differ in the factor.
func (r *Rounds) Between(factor string, base, head *bycase.MeasuredCase) compare.Cell {
	risk := r.risk() / float64(max(1, r.unpooled-1))
	if s := r.StepOf(factor, base, head); s != nil {
		risk = s.caseRisk
	}
	return bycase.SampleOf(base, head, base.Main.Metric).At(compare.Level{Risk: risk})
}

// StepOf returns the step that two cases are a part of, or nil if no effect would pool them.
func (r *Rounds) StepOf(factor string, base, head *bycase.MeasuredCase) *Step {
	for _, f := range r.families {
		if !slices.Contains(f.cases, base) {
			continue
		}
		if s := r.step(f, factor, f.names.Level(base, factor), f.names.Level(head, factor)); slices.Contains(s.matches, match{base, head}) {
			return s
		}
	}
	return nil
}

func (r *Rounds) step(f *family, factor, from, to string) *Step {
	key := stepKey{f, factor, from, to}
	if s := r.steps[key]; s != nil {
		return s
	}
	s := &Step{Pooled: compare.Unknown(compare.Rounds), caseRisk: r.risk()}
	groups, _ := f.names.Siblings(f.cases, factor)
	var cases []compare.Sample
	for _, m := range matchesOf(groups, from, to) {
		if c := bycase.SampleOf(m.base, m.head, f.metric); c.Pairs > 0 {
			s.matches, cases = append(s.matches, m), append(cases, c)
		}
	}
	if s.Cases = len(cases); s.Cases > 0 {
		s.Pooled = compare.Pooled(cases).At(compare.Level{Risk: r.risk()})
	}
	if s.Cases > 1 {
		s.caseRisk = compare.RiskOfCases / float64(s.Cases)
	}
	r.steps[key] = s
	return s
}
