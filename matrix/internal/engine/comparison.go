package engine

import (
	"slices"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
)

// Comparison says what is compared, by which rules and on which schedule. It is the only source of ab.json, and gate.Experiment
// explains the fields of the same names. It is final once Engine.finalize has adopted it.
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
	Set        []string
	Refused    Arms     // were dropped before the first trial, and are not among Arms
	Order      []string // the names of Arms and Refused, in the order of the arguments
}

// nameOf returns what the verdict calls the arm.
func (c *Comparison) nameOf(a *Arm) string { return c.describe("").Sides().Arm(a.Name) }

// Doubts returns what may mislead the user in the choice of the arms.
func (c *Comparison) Doubts() []string {
	return slices.DeleteFunc(append(c.describe("").MutedSettings(), c.Behind), func(text string) bool { return text == "" })
}
