package engine

import (
	"time"

	"felix/internal/judge/gate"
	"felix/internal/record/store"
	"felix/internal/session/builds"
)

// Draft is a comparison that may still change, with what it takes to finalize it. Flags, a stored session, a claim and two sessions
// each yield one. Making it neither builds programs nor writes files.
type Draft struct {
	Comparison
	Invocation
	Stored  *store.Session
	Resumes *gate.Experiment // the content of ab.json; nil for a new session

	GridName     string   // what the session calls its cases
	Omits        []string // see gate.File.Omits
	Tests        int      // the number of statistical tests that the gate makes
	AllowUnequal bool     // the arms may have different delivery guarantees
	MayFallBack  bool     // to gate.BenchHead, if the arms cannot be built with one bench
	DefaultGrids bool     // the cases are those of the default gate, and not the user's choice

	changes    builds.Changes // from base to head
	looksGiven bool           // by the user, and not by the gate
}

// Invocation holds the settings that are not stored, and so may differ when a session is resumed.
type Invocation struct {
	Budget, Timeout   time.Duration // of all trials and of one; 0 for no limit and for the default
	Calibrate, NoWait bool
	Verbose           bool     // every pair gets a line
	AllowUnknown      []string // see session.Session.PrepareBroker
}

// CountTests sets d.Tests. The gate makes one test per metric and case. The more tests, the more pairs it needs.
func (d *Draft) CountTests() (err error) {
	d.noteKindsOfCases()
	d.Tests, err = d.Spec.Tests(d.Arms[0].Cases())
	if d.Arms.ManyArms() {
		n := len(d.Arms)
		d.Tests *= n * (n - 1) // each arm is compared with every other one, in both directions
	}
	return err
}

// noteKindsOfCases tells the rules which cases are judged on their cost, and which are scouts. Without other cases, scouts are proved.
func (d *Draft) noteKindsOfCases() {
	d.Spec.Cost, d.Spec.Scouts = d.Arms.costKeys(), d.Arms.Scouts()
	d.Spec.Scouting = d.Spec.Scouting && len(d.Spec.Scouts) < len(d.Arms[0].Grid.Cells)
}

// KeepOnlyCase reduces the comparison to the case with the given key. It gets at most so many pairs, or blocks of
// them if servers stay up.
func (d *Draft) KeepOnlyCase(key string, blocks int) error {
	if err := d.Arms.fitAs(key); err != nil {
		return err
	}
	d.limitPairs(blocks)
	err := d.Arms.Each(func(a *Arm) error { return a.keepOnlyCase(key) })
	if err == nil {
		d.noteKindsOfCases()
	}
	return err
}
