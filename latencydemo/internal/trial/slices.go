package trial

import (
	"context"
	"os"

	"felix/internal/cli"
	"felix/internal/machine/baton"
	"felix/internal/machine/host"
	"felix/latencydemo/internal/trial/drive"
	"felix/latencydemo/internal/trial/role"
)

// slicing lets a trial share the machine with others in slices of time.
var slicing = &companion{
	setUp: map[setUpMoment]setUpStep{beforeProcesses: (*trial).openSlicer, afterClients: (*trial).attachSlicer},
	at:    map[moment]step{afterSetUp: (*trial).showServerToSlicer},
}

// openSlicer sets t.slicer if the trial runs in slices. A trial that fails keeps its turn until its process ends, so that its
// shutdown disturbs no other.
func (t *trial) openSlicer(context.Context) error {
	if !t.Sizes.Turn.Sliced {
		return nil
	}
	line, err := baton.Inherited()
	if err != nil {
		return cli.Usagef("leave it out: it is for matrix ab", "--slices: %w", err)
	}
	clients := func() (int64, bool) { return host.ExactCPUNs(os.Getpid()) }
	t.slicer = &drive.Slicer{Turns: baton.NewSeat(line), Clients: clients}
	return nil
}

// attachSlicer puts the publishers under the slicer, before the subscribers begin to report to them.
func (t *trial) attachSlicer(context.Context) error {
	if pubs, here := t.pubs.(drive.Sliceable); here && t.slicer != nil {
		pubs.Attach(t.slicer)
	}
	return nil
}

// showServerToSlicer gives it the CPU clock of all processes of the server. The clients must have connected.
func (t *trial) showServerToSlicer(context.Context) {
	if t.slicer == nil {
		return
	}
	if local, ok := t.broker.(role.LocalServer); ok && local.ServerPID() != 0 { // it is 0 for a part of a path
		t.slicer.Server = t.serverSet.Family().ExactCPUNs
	} else {
		t.slicer.Server = func() (int64, bool) { return 0, false }
	}
}

// restPolls counts the polls at which a trial waited for its turn. Added to the trial's progress, it keeps an IdleWatch from
// blaming the trial for the time that others take.
type restPolls struct {
	slicer *drive.Slicer
	n      int64
}

func (r *restPolls) poll() int64 {
	if r.slicer.Resting() {
		r.n++
	}
	return r.n
}
