// Package calm lets a test that needs the real clock be strict on a machine that may pause.
package calm

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"felix/internal/machine/pause"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/testkit/racetest"
)

const tries = 3

// Check calls try, which runs real trials and returns their records, with an error if something that depends on time is
// wrong. The test then fails, unless a record shows that the machine has disturbed its trial. In that case Check tries again,
// and at last skips the test as disturbed, which .ci/run reports. A broken server always fails it.
func Check(t testing.TB, try func() ([]*runrecord.Record, error)) {
	t.Helper()
	for n := 1; ; n++ {
		records, err := try()
		if err == nil {
			return
		}
		excuse := ""
		for _, r := range records {
			excuse = cmp.Or(excuse, Disturbance(r))
		}
		if excuse == "" || slices.ContainsFunc(records, isBroken) {
			t.Fatal(err)
			return
		}
		if n == tries {
			racetest.Disturbed(t, fmt.Sprintf("the machine disturbed all %d tries, and in the last %s: %v", tries, excuse, err))
			return
		}
		t.Logf("try %d does not count, because %s: %v", n, excuse, err)
	}
}

// ofSpeed has the reasons that a busy machine may give a trial of a sound server.
var ofSpeed = []finding.Code{
	finding.CodeBufferAbsorbed, finding.CodeRateNotAchieved, finding.CodeRateNotSustained, finding.CodeBacklogTooSmall,
	finding.CodeRampLate, finding.CodeRampTooShort,
	finding.CodeGeneratorBound, finding.CodeCrowdLate, finding.CodeBusyMachine, finding.CodeSuspended,
}

// OfSpeed reports whether a busy machine can cause f. It does not say that the machine was busy.
func OfSpeed(f finding.Finding) bool { return slices.Contains(ofSpeed, f.Code) }

// Reasons returns the reasons why r is invalid. It leaves out those of speed only if r shows that the machine has disturbed it.
func Reasons(r *runrecord.Record) finding.Findings {
	reasons := r.AllFindings().Reasons()
	if Disturbance(r) == "" {
		return reasons
	}
	return slices.DeleteFunc(reasons, OfSpeed)
}

// isBroken reports whether r has a fault that no slow machine explains, such as a loss or a crash.
func isBroken(r *runrecord.Record) bool {
	return r.HasFault() && r.MainFinding().Cause() != finding.CauseBehind
}

// minSteal is the share of stolen time that excuses a try. Steal comes in pauses: 1 % of two CPUs for 3 s can be one of 60 ms.
const minSteal = 0.01

// Disturbance says what the machine did to a trial, or returns "". A gap of one process among several is no evidence: that is
// also how a process looks that hangs, or whose gaps are wrongly measured.
func Disturbance(r *runrecord.Record) string {
	noise := optional.OrZero(r.Host.Noise)
	steal := optional.OrZero(noise.Steal)
	switch {
	case steal >= minSteal:
		return fmt.Sprintf("other virtual machines took %.0f %% of the CPU time", 100*steal)
	case r.Host.Noisy():
		return fmt.Sprintf("other programs took %.0f %% of the CPU time", 100*optional.OrZero(noise.OthersCPU))
	case slices.ContainsFunc(r.Machines, func(m runrecord.Machine) bool { return m.Noisy() }):
		return "the machine of another rank was busy"
	case r.Has(finding.CodeThrottled):
		return "its cgroup was throttled"
	case allPaused(r.Processes):
		return "all processes paused"
	case noise.OthersCPU == nil && slices.ContainsFunc(optional.OrZero(r.OwnDelays).Processes, wasKeptWaiting):
		return "a process got no CPU" // the only evidence of a trial below 300 ms, or without Linux
	}
	return ""
}

// wasKeptWaiting reports whether p woke up late although it had no work of its own.
func wasKeptWaiting(p runrecord.ProcessDelays) bool {
	return p.NsByCause[string(pause.Waiting)]+p.NsByCause[string(pause.Stopped)] > 0
}

// allPaused reports whether each process that watches for gaps has had one that no signal has caused.
func allPaused(processes []runrecord.Process) bool {
	paused := false
	for _, p := range processes {
		if p.Gaps == nil {
			continue
		}
		if paused = slices.ContainsFunc(p.Gaps, func(g runrecord.Gap) bool { return !g.Continued }); !paused {
			break
		}
	}
	return paused
}
