// Package trialtest runs small trials for the tests of drivers. A package that uses it needs a TestMain that calls
// drivertest.Main.
package trialtest

import (
	"cmp"
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"felix/internal/machine/pause"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/testkit/calm"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

// Run runs a trial of 320 messages with the workload c and returns its result. If edit is not nil, Run calls it first to
// adjust the trial's specification.
func Run(t *testing.T, c workload.Case, edit func(*runplan.Spec)) *runrecord.Record {
	t.Helper()
	r, err := Try(t.Context(), c, edit)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Try is like Run, but returns the error of a trial that cannot be set up. Cancelling ctx interrupts the trial. Since a test
// owns its server, the trial has --allow-unchecked unless edit calls Checked.
func Try(ctx context.Context, c workload.Case, edit func(*runplan.Spec)) (*runrecord.Record, error) {
	sizes := runplan.Sizes{Total: 320, Warmup: 16, AllowUndersized: true, Seed: 7, IdleTimeout: time.Minute}
	spec := runplan.Spec{Case: c, Stderr: os.Stderr, Sizes: sizes, AllowUnchecked: true}
	if edit != nil {
		edit(&spec)
	}
	plan, err := target.Resolve(spec)
	if err != nil {
		return nil, err
	}
	out, err := trial.Run(ctx, plan)
	if err != nil {
		return nil, err
	}
	return out.Record, nil
}

// Checked takes --allow-unchecked out of a trial.
func Checked(s *runplan.Spec) { s.AllowUnchecked = false }

// MustBeComplete fails the test unless every message arrived, as often and in such order as the system promises. The
// trial must be valid too, but for the speed that a busy machine has cost it.
func MustBeComplete(t *testing.T, r *runrecord.Record) {
	t.Helper()
	faults := faultsOf(r)
	delivered, expected := r.Counts.Delivered, r.Counts.Expected
	if workload.Has(&r.Case.Case, workload.NoDeliveries) {
		delivered, expected = r.Completed(), r.Counts.Published
	}
	if len(faults) > 0 || expected == 0 || delivered != expected {
		t.Fatalf("delivered %d of %d: %q, warnings %q", delivered, expected, faults, r.Warnings)
	}
}

// Valid reports whether the trial is valid, or would be if a busy machine had not stalled one of its processes.
func Valid(r *runrecord.Record) bool {
	return !slices.ContainsFunc(r.AllFindings().Reasons(), func(f finding.Finding) bool {
		return f.Code != finding.CodeSuspended || calm.Disturbance(r) == ""
	})
}

// faultsOf is calm.Reasons for a trial that shares its process with other tests. Its record takes their work and their garbage for
// its own and not for noise, so that they show only in how late the process has woken up.
func faultsOf(r *runrecord.Record) finding.Findings {
	var lateNs int64
	if processes := optional.OrZero(r.OwnDelays).Processes; len(processes) > 0 {
		for _, cause := range []pause.Cause{pause.Busy, pause.Waiting, pause.Collecting} {
			lateNs += processes[0].NsByCause[string(cause)]
		}
	}
	const oneIn = 10
	crowded := lateNs > r.Rates.WindowNs/oneIn
	return slices.DeleteFunc(calm.Reasons(r), func(f finding.Finding) bool { return crowded && calm.OfSpeed(f) })
}

// Kill runs c at 500 messages a second, and kills its server for half a second. It fails the test unless messages flow again,
// the stops cover that time, and the system keeps its guarantee, which allows losses or not. The kill comes at c.Fault.At, or
// else after a second.
func Kill(t *testing.T, c workload.Case, mayLose bool) {
	t.Helper()
	const down = 500 * time.Millisecond
	c.Rate, c.Fault = 500, workload.Fault{At: cmp.Or(c.Fault.At, time.Second), Down: down}
	r := Run(t, c, func(s *runplan.Spec) { s.Sizes.Total, s.Sizes.IdleTimeout = 0, 0 })
	f := r.Fault
	if len(faultsOf(r)) > 0 || f == nil {
		t.Fatalf("reasons %q, warnings %q", r.Reasons, r.Warnings)
	}
	if f.MayLose != mayLose || r.Counts.Lost < 0 || r.Counts.Lost > 0 && !mayLose {
		t.Errorf("lost %d; may lose: %t, want %t", r.Counts.Lost, f.MayLose, mayLose)
	}
	if f.AtNs <= 0 || *f.EndedAtNs-f.AtNs < int64(down) || r.Rates.WindowNs < *f.EndedAtNs+int64(workload.FaultSettleTime/2) {
		t.Errorf("the fault lasted from %d to %d ns, the run %d ns", f.AtNs, *f.EndedAtNs, r.Rates.WindowNs)
	}
	stops := []*runrecord.Stop{f.PublishStop}
	if len(r.Subscribers) > 0 {
		stops = append(stops, f.DeliveryStop)
	}
	if lost := r.AllAnomalies().Measured(runrecord.AnomalyLost); !mayLose && (!lost.Known || lost.Of == 0) {
		t.Errorf("lost: %v", lost)
	}
	for _, stop := range stops {
		if stop.Ns < int64(down/2) || stop.AtNs+stop.Ns < f.AtNs {
			t.Errorf("a stop of %d ns from %d ns, after a fault at %d ns", stop.Ns, stop.AtNs, f.AtNs)
		}
	}
	if cpu := r.Server().UserNs; cpu != nil && *cpu < 0 {
		t.Errorf("the server took %d ns of CPU", *cpu)
	}
}
