package trial

import (
	"os"

	"felix/internal/cli"
	"felix/internal/machine/baton"
	"felix/internal/machine/host"
	"felix/latencydemo/internal/trial/drive"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// newSlicer returns what lets a trial share the machine with others in slices of time, or nil if it does not. A trial that fails keeps
// its turn until its process ends, so that its shutdown disturbs no other.
func newSlicer(turn runplan.Turn) (*drive.Slicer, error) {
	if !turn.Sliced {
		return nil, nil
	}
	line, err := baton.Inherited()
	if err != nil {
		return nil, cli.Usagef("leave it out: it is for matrix ab", "--slices: %w", err)
	}
	clients := func() (int64, bool) { return host.ExactCPUNs(os.Getpid()) }
	return &drive.Slicer{Turns: baton.NewSeat(line), Clients: clients}, nil
}

// showTo gives a slicer, if there is one, the CPU clock of all processes that are known to be the server. The clients must have connected.
func (w *serverWatch) showTo(slicer *drive.Slicer) {
	switch local, ok := w.sides.broker.(role.LocalServer); {
	case slicer == nil:
	case w.widened != nil && w.plan.Path == nil:
		slicer.Server = w.widened.ExactCPUNs
	case slicer.Server != nil:
	case ok && local.ServerPID() != 0: // it is 0 for a part of a path
		slicer.Server = w.set.Family().ExactCPUNs
	default:
		slicer.Server = func() (int64, bool) { return 0, false }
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
