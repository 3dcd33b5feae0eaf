package judge

import (
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/role"
)

// partitionRound notices that one partition of a subscriber stands still while others flow. Messages are then skipped. So a round
// ends when no more are skipped than can be excused, or when every partition has delivered since its start. What was skipped
// at that start and is still missing then is no sign of a standstill, and is excused from then on.
type partitionRound struct {
	start   int64
	skipped int64 // at the start
	excused int64
}

// update returns for how long the round has lasted, if it goes on.
func (r *partitionRound) update(now int64, s role.SubscriberProgress) (waited int64) {
	skipped := s.Passed - s.Measured
	r.excused = min(r.excused, skipped)
	switch {
	case r.start == 0:
	case s.AllPartitionsAt > r.start:
		r.excused = min(r.skipped, skipped)
	case skipped > r.excused:
		return now - r.start
	}
	r.start, r.skipped = now, skipped
	return 0
}

// heldRound notices that the server holds messages back while later ones flow, as a queue does with those that it has sent to a
// consumer that it does not yet know to be lost. A round ends when all has arrived that the subscriber was owed at its start.
type heldRound struct {
	start   int64
	awaited measure.Seqs
}

// update takes the messages that were published with success and skipped. It returns for how long the round has lasted, if it goes on.
func (r *heldRound) update(now int64, owed measure.Seqs) (waited int64) {
	if r.awaited = r.awaited.Among(owed); len(r.awaited) == 0 {
		r.start, r.awaited = now, owed
	}
	return now - r.start
}
