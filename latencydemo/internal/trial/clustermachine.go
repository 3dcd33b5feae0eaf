package trial

import (
	"context"
	"fmt"

	"felix/internal/host"
)

// machineKeeper reserves and monitors one machine of a trial that spans several machines. Each instance
// of this program in such a trial is called a rank. Rank 0 leads the trial, and sends the commands
// reserve, mark and stop to the machineKeeper of each other rank.
type machineKeeper struct {
	plan    *Plan
	machine *machineWatch
	release func() // unlocks the machine; nil if another rank has reserved the machine
}

// newMachineKeeper makes proc the process that monitors its machine.
func newMachineKeeper(p *Plan, proc *process) *machineKeeper {
	proc.machine = &machineWatch{result: machineResult{Facts: host.Facts()}}
	return &machineKeeper{plan: p, machine: proc.machine}
}

// reserve locks the machine against other measurements, and prepares the machine for the trial. onlyRank is true if no other
// rank shares the machine.
func (k *machineKeeper) reserve(ctx context.Context, onlyRank bool) error {
	const waitIfLocked = true
	tellUser := func(text string) { fmt.Fprintf(k.plan.Stderr, "latencydemo: %s\n", text) }
	release, err := host.Lock(ctx, waitIfLocked, tellUser)
	if err != nil {
		return err
	}
	k.release = release
	k.machine.prepare(k.plan, onlyRank)
	return nil
}

// mark does nothing, because process.mark has already started the machineWatch.
func (k *machineKeeper) mark(context.Context, int64) error { return nil }

// stop lets the processors halt again, and unlocks the machine.
func (k *machineKeeper) stop(context.Context) (*roleResult, error) {
	k.machine.release()
	if k.release != nil {
		k.release()
	}
	return &roleResult{}, nil
}
