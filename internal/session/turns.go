package session

import (
	"context"
	"fmt"
	"sync"

	"felix/internal/host"
	"felix/internal/runrecord"
)

// CanTakeTurns reports whether the arms (the sides of a comparison) can run their trials of one cell (workload)
// concurrently, taking turns to publish.
//
// Taking turns exposes all arms to the same machine speed. A machine can become half as fast from one second to the next,
// for example because another virtual machine uses the same core. Comparing a build with itself, the p50 latency of single
// messages differed with a standard deviation of:
//
//   - 15 % over 12 pairs of trials that ran one after the other,
//   - 11 % over 20 pairs that took turns, and
//   - 0.7 % if, in addition, broker and clients each had their own CPU.
func CanTakeTurns(ctx context.Context, cell int, arms ...*Arm) bool {
	for _, a := range arms {
		if !a.Grid.Cells[cell].Case.CanTakeTurns() || !a.Knows(ctx, "--turn", "1/2") {
			return false
		}
	}
	return true
}

// runTogether runs the trials concurrently. Each trial publishes for a while and then waits for the other trials to take
// their turns. A single trial runs normally, without turns.
func (s *Session) runTogether(trials []Trial) ([]endedTrial, error) {
	ended, errs := make([]endedTrial, len(trials)), make([]error, len(trials))
	if len(trials) == 1 {
		ended[0], errs[0] = s.runProcess(trials[0])
		return ended, errs[0]
	}
	watch, cpuBeforeNs := host.StartNoise(), host.FamilyCPUNs()
	var wg sync.WaitGroup
	for i, t := range trials {
		wg.Go(func() { ended[i], errs[i] = s.runProcess(t, "--turn", fmt.Sprintf("%d/%d", i+1, len(trials))) })
	}
	wg.Wait()
	// Measure the background noise here, because each trial would count the CPU time of its sibling trials as noise.
	noise := watch.Stop().Without(host.FamilyCPUNs() - cpuBeforeNs)
	for i := range ended {
		if errs[i] != nil {
			return nil, errs[i]
		}
		if r, first := ended[i].Record, ended[0].Record; r != nil && first != nil {
			r.Host.AwakeBy = first.Host.AwakeBy // the first trial keeps the CPUs from halting on behalf of all trials
		}
		if noise.Grade != nil {
			ended[i].noise = &runrecord.Noise{
				Grade: string(*noise.Grade), OthersCPU: noise.OthersCPU, Steal: noise.Steal, Load: noise.Load,
			}
		}
	}
	return ended, nil
}
