package session

import (
	"felix/internal/host"
	"felix/internal/runrecord"
)

// Outcome is the result of one trial.
type Outcome struct {
	Valid       bool // the measurement can be used
	Failed      bool // the trial has an error: it crashed, hung or left no record
	Interrupted bool // the trial was stopped early, which does not count as a failure
	Noisy       bool // the machine was not quiet during the trial
}

// OutcomeOf returns the result that a record describes.
func OutcomeOf(r *runrecord.Record) Outcome {
	o := Outcome{
		Valid:       r.Valid,
		Failed:      r.Error != nil && !r.Interrupted,
		Interrupted: r.Interrupted,
	}
	if noise := r.Host.Noise; noise != nil {
		o.Noisy = noise.Grade == string(host.Noisy) || noise.Grade == string(host.Contaminated)
	}
	return o
}

// measured reports whether the trial ran to its end, valid or not.
func (o Outcome) measured() bool { return !o.Failed && !o.Interrupted }
