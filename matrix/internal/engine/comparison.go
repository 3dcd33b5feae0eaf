package engine

import (
	"fmt"
	"slices"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
)

// Comparison says what is compared, by which rules and on which schedule. It is the only source of ab.json, and gate.Experiment
// explains the fields of the same names. It is final once Engine.finalize has returned it.
type Comparison struct {
	Kind        string
	Arms        Arms
	Canary      float64
	Bench       string
	BenchInBase bool
	Range       *gate.Range
	Settles     *gate.Settled
	RepeatArgs  []string

	Gate, Why string
	Spec      verdict.Spec
	Schedule

	// What limits the verdict.
	Unequal, Unjudged string
	Behind            string
	Uncommitted       int
	Fitted            []string
	RefusedScouts     []verdict.Scout

	// Only in a ranking.
	ByCapacity bool
	Refused    Arms     // were dropped before the first trial, and are not among Arms
	Order      []string // the names of Arms and Refused, in the order of the arguments
}

// onlyScouts reports whether the case gets only verdict.FewestScoutPairs, unless it looks worse.
func (c *Comparison) onlyScouts(caseIndex int) bool {
	return c.Arms[0].Grid.Cells[caseIndex].IsOnlyScouted(c.Spec.Scouting)
}

// changesOfPlan says what has been reduced or left out.
func (c *Comparison) changesOfPlan() []string {
	notes := slices.Clone(c.Fitted)
	for _, refused := range c.RefusedScouts {
		notes = append(notes, fmt.Sprintf("%s is left out: %s", refused.Name, refused.Why))
	}
	return notes
}

// nameOf returns what the verdict calls the arm.
func (c *Comparison) nameOf(a *Arm) string { return c.describe("").Sides().Arm(a.Name) }

// MutedSettings is gate.Experiment.MutedSettings, before the first trial.
func (c *Comparison) MutedSettings() []string { return c.describe("").MutedSettings() }
