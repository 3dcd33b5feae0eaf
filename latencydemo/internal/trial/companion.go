package trial

import (
	"context"
	"slices"

	"felix/internal/plan/workload"
)

// companion is something that accompanies the phases of a trial, such as a crowd or the taking of profiles. It names the moments
// at which it acts, and keeps its state in the trial. No moment lies within the measurement, which a kind of run follows with
// its hook.
type companion struct {
	setUp map[setUpMoment]setUpStep
	at    map[moment]step
}

type (
	setUpStep func(*trial, context.Context) error
	step      func(*trial, context.Context)
)

// setUpMoment is a point before the warm-up, at which an error ends the trial.
type setUpMoment int

const (
	beforeProcesses setUpMoment = iota // the trial has started no process
	beforeClients                      // the server is up, and no client of the load has connected
	afterClients                       // all clients of the load have connected
)

// moment is a later point in a trial. They are listed in their order. A trial that fails skips to afterPhases.
type moment int

const (
	afterSetUp   moment = iota
	beforeWarmup        // all companions are ready
	afterWarmup         // its messages have arrived
	beforeMark          // the measurement begins next, so a step must not wait
	afterDrain          // the accounting of all processes is frozen

	// A step at these moments must allow for a set-up that has failed before it reached the companion.
	afterPhases
	beforeTearDown // the clients and the server are still up
	afterTearDown  // they have ended, and their results are known
	afterRecord    // Run returns, with or without a record
)

// everyTrial lists the companions that do not depend on the kind of run. Each does nothing unless the trial needs it.
var everyTrial = []*companion{askingServer, slicing, abreast, profiling, reportingLive}

// companions returns those of the kinds of the case, and then everyTrial. At each moment, they act in this order.
func (t *trial) companions() (all []*companion) {
	for _, kind := range workload.KindsOf(&t.Case) {
		if c := kinds[kind].companion; c != nil && !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	return append(all, everyTrial...)
}

// reachInSetUp lets the companions act, until one fails.
func (t *trial) reachInSetUp(ctx context.Context, m setUpMoment) error {
	for _, c := range t.companions() {
		if act := c.setUp[m]; act != nil {
			if err := act(t, ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// reach lets the companions act.
func (t *trial) reach(ctx context.Context, m moment) {
	for _, c := range t.companions() {
		if act := c.at[m]; act != nil {
			act(t, ctx)
		}
	}
}
