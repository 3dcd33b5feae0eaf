package engine

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/judge/verdict"
	"felix/internal/plan/crowded"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/session"
	"felix/internal/small/phrase"
)

// The cost cases of a gate are written for no server in particular. One server has no wildcards, another takes 500 connections,
// and a third does not reach the rate on this machine. So the cases are fitted to what base can do, and the verdict says so.
// Head is never asked: what only head cannot do is a regression.

// reduction is what is taken from a cost case or a parallel scout.
type reduction struct {
	without   []*crowded.Ingredient
	halvings  int // of its rates
	oneStream bool
}

const maxHalvings = 3

func (r reduction) of(c workload.PlannedCase) workload.PlannedCase {
	for _, ingredient := range r.without {
		c.Case = ingredient.Without(c.Case)
	}
	for range r.halvings {
		c.Case = c.Case.Scaled(0.5)
		c.Case.Churn /= 2
	}
	if r.oneStream {
		c.Case.Streams = 1
		c.Case.SubConns = min(c.Case.SubConns, c.Case.Subscribers())
	}
	return c
}

func (r reduction) String() string {
	parts := phrase.Each(r.without, func(ingredient *crowded.Ingredient) string { return "without " + ingredient.Name })
	if r.halvings > 0 {
		parts = append(parts, fmt.Sprintf("at 1/%d of its rate", 1<<r.halvings))
	}
	if r.oneStream {
		parts = append(parts, "with one stream")
	}
	return strings.Join(parts, " and ")
}

// obstacle says why a case cannot be measured. The zero value is none.
type obstacle struct {
	why    string
	behind bool // a lower rate may help
}

// attempt tries a case with a reduction.
type attempt func(caseIndex int, r reduction) (obstacle, error)

// reducedArm returns a copy of the arm that has only the reduced case, with its plan.
func (x *Engine) reducedArm(a *Arm, caseIndex int, r reduction) (*Arm, error) {
	reduced := *a
	if err := reduced.setCases([]workload.PlannedCase{r.of(a.FullGrid.Cells[caseIndex])}); err != nil {
		return nil, err
	}
	return &reduced, x.askForPlans(&reduced, func(string) {}) // the arm itself has the same notes
}

// fitToPrograms reduces or leaves out the cases that the latencydemo of an arm refuses.
func (p *preparation) fitToPrograms() error {
	defer p.noteKindsOfCases()
	if err := p.fitCostCases(p.tryPlanning); err != nil {
		return err
	}
	if err := p.fitStreams(p.tryPlanning); err != nil {
		return err
	}
	return p.dropRefusedScouts()
}

// fitToBase fits the cases to the server of base, and tells the user of all that was fitted.
func (p *preparation) fitToBase() error {
	planned, began := len(p.Fitted), time.Now()
	if !p.describe("").SameCode() { // which is not measured
		if err := p.fitCostCases(p.tryOnBase); err != nil {
			return err
		}
		if base := p.Arms[0].Target; base.Running() || base.Serve != "" { // a driver knows what its own server can do
			if err := p.fitStreams(p.tryOnBase); err != nil {
				return err
			}
		}
	}
	p.x.Experiment.Spend(time.Since(began)) // unlike building, fitting counts against --budget
	p.x.noteChangesOfPlan()
	if len(p.Fitted) > planned {
		if err := p.loadAllPlans(); err != nil {
			return err
		}
	}
	return p.CountTests() // the keys may have changed
}

// noteChangesOfPlan tells the user what has been reduced or left out.
func (x *Engine) noteChangesOfPlan() {
	for _, note := range x.draft.Fitted {
		x.Experiment.Note(note)
	}
	for _, refused := range x.draft.RefusedScouts {
		x.Experiment.Note(fmt.Sprintf("%s is left out: %s", refused.Name, refused.Why))
	}
}

// tryPlanning finds what the latencydemo of an arm refuses, for its age or for the target.
func (p *preparation) tryPlanning(caseIndex int, r reduction) (obstacle, error) {
	for _, a := range p.Arms {
		if _, err := p.x.reducedArm(a, caseIndex, r); err != nil && !a.Aside {
			return obstacle{why: err.Error()}, p.x.Stops.Soft.Err()
		}
	}
	return obstacle{}, nil
}

// tryOnBase finds what base fails at in two trials of two.
func (p *preparation) tryOnBase(caseIndex int, r reduction) (obstacle, error) {
	base, err := p.x.reducedArm(p.Arms[0], caseIndex, r)
	if err != nil {
		return obstacle{}, err
	}
	// Base must keep up with a fixed rate while it shares the CPUs.
	twin := base.Grid.Cells[0].Cost && session.CanTakeTurns(nil, caseIndex, p.x.Experiment.Arms...)
	var f finding.Finding
	for range 2 {
		if f, err = p.x.Experiment.Rehearse(&base.Arm, twin); err != nil || !f.Found() || f.Blame == finding.BlameMachine {
			return obstacle{}, err
		}
	}
	return obstacle{
		why:    p.nameOf(base) + ": " + f.Text,
		behind: f.Cause() == finding.CauseBehind || f.Cause() == finding.CauseLateGenerator,
	}, nil
}

// fitCostCases reduces each cost case until it passes the attempt, or else leaves it out.
func (p *preparation) fitCostCases(try attempt) error {
	for i, planned := range slices.Backward(p.Arms[0].Grid.Cells) {
		if !planned.Cost {
			continue
		}
		found, err := try(i, reduction{})
		if err != nil {
			return err
		}
		if found.why == "" {
			continue
		}
		r, fits, err := findReduction(&planned.Case, found, func(r reduction) (obstacle, error) { return try(i, r) })
		switch {
		case err != nil:
		case fits:
			p.Fitted = append(p.Fitted, fmt.Sprintf("%s runs %s: %s", planned.Name, r, found.why))
			err = p.Arms.reduce(i, r)
		case len(p.Arms[0].Grid.Cells)-len(p.Arms.Scouts()) > 1: // otherwise the plan or the trials show what is wrong
			p.Fitted = append(p.Fitted, fmt.Sprintf("%s is left out: %s", planned.Name, found.why))
			err = p.Arms.dropCase(i)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// canSpareStreams reports whether c is a scout that serves its purpose with one stream too.
func canSpareStreams(c *workload.PlannedCase) bool {
	return c.Scout && c.Parallel && c.Case.Streams > 1
}

// fitStreams gives such a scout one stream, if only that passes the attempt.
func (d *Draft) fitStreams(try attempt) error {
	r := reduction{oneStream: true}
	for i, planned := range d.Arms[0].Grid.Cells {
		if !canSpareStreams(&planned) {
			continue
		}
		var left obstacle
		found, err := try(i, reduction{})
		if err == nil && found.why != "" {
			left, err = try(i, r)
		}
		if err == nil && found.why != "" && left.why == "" {
			d.Fitted = append(d.Fitted, fmt.Sprintf("%s runs %s: %s", planned.Name, r, found.why))
			err = d.Arms.reduce(i, r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// dropRefusedScouts leaves out the scouts that the latencydemo of an arm refuses.
func (p *preparation) dropRefusedScouts() error {
	for i, planned := range slices.Backward(p.Arms[0].Grid.Cells) {
		if !planned.Scout || len(p.Arms[0].Grid.Cells) == 1 {
			continue
		}
		found, err := p.tryPlanning(i, reduction{})
		if err == nil && found.why != "" {
			refused := verdict.Scout{Name: planned.Name, Case: p.Arms.ReportedNames()[i], State: verdict.ScoutLeftOut, Why: found.why}
			if planned.Long {
				refused.Lasts = planned.Sizes.Duration
			}
			p.RefusedScouts, err = append(p.RefusedScouts, refused), p.Arms.dropCase(i)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// findReduction looks for the least that must be taken from a case that has met an obstacle. A case that would lose all its
// ingredients does not fit. A lower rate always goes before the loss of an ingredient, without which a defect would go unseen.
func findReduction(c *workload.Case, first obstacle, try func(reduction) (obstacle, error)) (r reduction, fits bool, err error) {
	slowDown := func(tried reduction, last obstacle) (halvings int, helps bool) {
		for err == nil && last.behind && tried.halvings < maxHalvings {
			tried.halvings++
			last, err = try(tried)
		}
		return tried.halvings, err == nil && last.why == ""
	}
	if r.halvings, fits = slowDown(r, first); fits || err != nil {
		return r, fits, err
	}
	passes := func(without []*crowded.Ingredient) bool {
		if err != nil {
			return false
		}
		var last obstacle
		tried := reduction{without: without, halvings: r.halvings}
		last, err = try(tried)
		halvings, helps := slowDown(tried, last)
		if helps {
			r.halvings = halvings
		}
		return helps
	}
	all := crowded.IngredientsOf(c)
	if len(all) < 2 || !passes(all) {
		return r, false, err
	}
	for _, ingredient := range all { // put back one after the other
		rest := slices.DeleteFunc(slices.Clone(all), func(i *crowded.Ingredient) bool {
			return slices.Index(all, i) <= slices.Index(all, ingredient) && !slices.Contains(r.without, i)
		})
		if !passes(rest) {
			r.without = append(r.without, ingredient)
		}
	}
	left := r.of(workload.PlannedCase{Case: *c}).Case
	return r, err == nil && len(crowded.IngredientsOf(&left)) > 0, err
}

func allReductions(c *workload.Case) (all []reduction) {
	for halvings := range maxHalvings + 1 {
		all = append(all, reduction{halvings: halvings})
	}
	for _, ingredient := range crowded.IngredientsOf(c) {
		for _, r := range all {
			all = append(all, reduction{without: append(slices.Clip(r.without), ingredient), halvings: r.halvings})
		}
	}
	return all
}

// fitAs reduces the case, if any, of which an earlier comparison has made the case with the given key.
func (s Arms) fitAs(key string) error {
	for i, planned := range s[0].Grid.Cells {
		if r := (reduction{oneStream: true}); canSpareStreams(&planned) && new(r.of(planned)).Key() == key {
			return s.reduce(i, r)
		}
		if !planned.Cost {
			continue
		}
		for _, r := range allReductions(&planned.Case) {
			if new(r.of(planned)).Key() == key {
				return s.reduce(i, r)
			}
		}
	}
	return nil
}
