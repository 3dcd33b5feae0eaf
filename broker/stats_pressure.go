package broker

import "time"

// Pressure counts what the checkpoints have held up since the start of the broker. It is indexed by the number of the
// checkpoint, so only the elements 3 to 6 are used.
type Pressure [7]struct {
	// Blocked is Checkpoint.BlockedNs. At checkpoints 3 and 4 a wait counts when it has ended.
	Blocked time.Duration
	// TurnedAway counts the messages that were dropped or rejected for lack of room.
	TurnedAway uint64
}

// Pressure returns the present counts. Unlike Stats, it allocates nothing. It briefly locks each subscription in turn.
func (b *Broker) Pressure() (p Pressure) {
	const subscriberQueue, writerQueue = 5, 6
	b.ingress.addPressure(&p)
	queue, writer := &p[subscriberQueue], &p[writerQueue]

	b.mu.Lock()
	defer b.mu.Unlock()
	queue.Blocked, queue.TurnedAway = time.Duration(b.past.queue.BlockedNs), b.past.queue.Dropped
	writer.Blocked, writer.TurnedAway = time.Duration(b.past.writer.BlockedNs), b.past.writer.Dropped
	for s := range b.liveSubs {
		s.mu.Lock()
		inQueue, inWriter := s.blockedTimes()
		queue.Blocked += inQueue
		queue.TurnedAway += s.queue.dropped
		writer.Blocked += inWriter
		writer.TurnedAway += s.outbox.dropped
		s.mu.Unlock()
	}
	return p
}

func (in *ingress) addPressure(p *Pressure) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for checkpoint := inflightBytesCheckpoint; checkpoint <= publishQueueCheckpoint; checkpoint++ {
		p[checkpoint].Blocked = time.Duration(in.counts.blocked[checkpoint].SumNs)
	}
	for _, t := range in.tenants {
		for r := reasonConnBytes; r < numReasons; r++ {
			p[r.checkpoint()].TurnedAway += t.dropped[r] + t.rejected[r]
		}
	}
}
