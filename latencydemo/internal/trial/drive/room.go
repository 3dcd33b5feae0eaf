package drive

import (
	"context"
	"time"

	"felix/internal/record/finding"
	"felix/latencydemo/internal/harm"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/target/sut"
)

// roomGate holds the publishers of a process to the room of a server in use.
type roomGate struct {
	*harm.Guard
	endPhase func()
	ofRunner bool // which closes the guard
}

// openRoomGate sets s.room if there is something to guard. Publishers outside the runner ask the server themselves.
func (s *publishers) openRoomGate(ctx context.Context, t sut.Target, a *role.Access) (err error) {
	guard := a.Guard
	if guard == nil {
		guard, err = sut.NewGuard(ctx, s.plan, t, a)
	}
	if guard != nil {
		s.room = &roomGate{Guard: guard, endPhase: s.End, ofRunner: a.Guard != nil}
		for _, g := range s.generators {
			g.room = s.room
		}
	}
	return err
}

// spare is harm.Guard.Spare. r may be nil.
func (r *roomGate) spare() int64 {
	if r == nil {
		return unlimited
	}
	return r.Spare()
}

// close returns what only the publishers know, which is that they were held back.
func (r *roomGate) close(ctx context.Context) finding.Findings {
	if r == nil || r.ofRunner {
		return nil
	}
	if held := r.Close(ctx).First(finding.CodeNoRoom); held.Found() {
		return finding.Findings{held}
	}
	return nil
}

// takeRoom reports whether the server has room for a batch. If not, it ends the phase.
func (g *generator) takeRoom(ctx context.Context, messages int64) bool {
	if g.room == nil || g.room.Take(messages) {
		return true
	}
	since := time.Now()
	g.settleAll(ctx) // what is under way counts against the room twice once it has arrived
	if g.room.Await(ctx, messages, since) {
		return true
	}
	g.room.endPhase()
	return false
}
