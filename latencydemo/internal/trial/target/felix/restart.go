package felix

import (
	"context"
	"fmt"
	"time"

	"felix/internal/machine/serverset"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/sut"
	"felix/latencydemo/internal/trial/usage"
)

// faultyBroker is the process of a Felix broker in a case with a fault. The trial sees it as it sees another system's server:
// from outside, without counters, and without taking its end for a failure of the bench.
type faultyBroker struct {
	runner  sut.Runner
	doc     role.BrokerDoc  // with the address of the first process
	child   role.BrokerSide // nil after a kill, until the next one is ready
	process usage.WatchedProcess
}

// Restart implements role.Restarter.
func (b *faultyBroker) Restart(ctx context.Context, down time.Duration) error {
	b.process.HandOver()
	b.child.(interface{ Kill() }).Kill()
	b.child = nil
	role.Sleep(ctx, down)
	child, ready, err := b.runner.StartChild(ctx, runplan.ProcessBroker, role.Doc{Broker: &b.doc})
	if err != nil {
		return fmt.Errorf("start the broker again: %w", err)
	}
	b.child = child
	b.process.Use(serverset.Of(ready.ServerPID))
	return nil
}

// ServerPID implements role.LocalServer.
func (b *faultyBroker) ServerPID() int { return b.process.PID }

func (b *faultyBroker) Mark(ctx context.Context, startNs int64) error {
	b.process.Mark()
	return b.child.Mark(ctx, startNs)
}

func (b *faultyBroker) Counters(context.Context) (*role.ServerCounts, error) { return nil, nil }

// Windows implements role.WindowSource. It is asked only before the fault.
func (b *faultyBroker) Windows(ctx context.Context) ([]role.Window, error) {
	return b.child.(role.WindowSource).Windows(ctx)
}

func (b *faultyBroker) Stop(ctx context.Context) (*role.Result, error) {
	const noHint = ""
	r := &role.Result{Process: b.process.Result(noHint)}
	if b.child == nil {
		return r, nil
	}
	_, err := b.child.Stop(ctx)
	return r, err
}
