// Package scribe keeps a long trial from being silent, and from being lost. Every half minute it says what has happened, and stores
// the run so far.
//
// The scribe is a process of its own at the lowest priority. So no process that reads the clock for messages sorts, searches,
// collects garbage or waits for a disk on its behalf. Those only hand over, once a second, the few kilobytes that are new. The
// runner writes a Brief to its input and then Letters, as lines of JSON. The scribe prints lines for the user, and ends with its input.
package scribe

import (
	"encoding/json"
	"time"

	"felix/internal/build"
	"felix/internal/machine/meters"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Brief describes the trial.
type Brief struct {
	Case   workload.Case
	Sizes  runplan.Sizes
	Traits runplan.Traits
	Path   *runplan.Path
	Serve  runplan.Serve

	Description runplan.Description

	Heading json.RawMessage // the result of recorder.Heading, without secrets
	Build   *build.Identity // nil if the runner had no time to find it out
	Clocks  recorder.Clocks
	Ranks   bool
	Nodes   int // see asking.Heard

	Processes []string      // that send news
	Every     time.Duration // between two reports
	Dirs      []string      // that get the run so far
	Started   int64         // on the clock of the trial
}

// Letter has one of its fields set.
type Letter struct {
	News   json.RawMessage `json:",omitempty"` // a role.News
	Status *Status         `json:",omitempty"`
}

// Status is what only the runner knows. Its times are those of the trial's clock, and 0 until they have come.
type Status struct {
	Now  int64
	Time time.Time // Now as a clock time

	Phase            string
	MeasureStart     int64
	MeasureStartTime time.Time
	LoadEnd          int64
	DrainEnd         int64
	Skipped          int64 // see runplan.Progress.Missing

	// These are new since the previous Status.
	Outset   *Outset          `json:",omitempty"`
	Outages  []control.Outage `json:",omitempty"` // all so far, if the latest has changed
	Readings []meters.Reading `json:",omitempty"`
	Accounts []asking.Account `json:",omitempty"`
}

// Outset is what is known when the measurement begins.
type Outset struct {
	LocalServer     role.LocalServerResult
	WarmupPublished int64
}
