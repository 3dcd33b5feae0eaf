package client

import "time"

// replayPace suspends a dropping policy while a subscription replays. The broker sends a replay as fast as it can, so a full
// queue does not mean that the application is too slow for its stream.
//
// What was published meanwhile follows just as fast. To catch up with that, the application may keep the stream waiting once
// more for as long as it did for the replay. A replayPace belongs to readLoop.
type replayPace struct {
	active    bool
	end       uint64        // the offset after the replay
	lastFrame uint64        // frameQueue.popped when the application has taken the replay's frames so far
	credit    time.Duration // for catching up
}

// replayPatience is how long a replay waits for a call of Next if other subscriptions need the window of its connection.
const replayPatience = 5 * time.Second

func (r *replayPace) begin(source *eventStream) {
	r.active = r.active || source.replayed > 0
	r.end = source.first.Offset + source.replayed
}

// paceReplay waits until the queue has room for ev, or else ends the replay's protection. A broker that stops or is gone sends
// little more, which the queue takes beyond its capacity.
func (s *Subscription) paceReplay(ev *Events) {
	q, r := s.queue, &s.replay
	for r.active && q.policy != PolicyBlock {
		s.mu.Lock()
		popped, queued, bytes := q.popped, q.frames.Len(), q.bytes
		s.mu.Unlock()
		if ev.BaseOffset < r.end {
			r.lastFrame = popped + uint64(queued) + 1
		}
		conn, catchingUp := s.source.Load().conn, popped >= r.lastFrame
		switch {
		case s.closed.Load(), catchingUp && (queued == 0 || r.credit <= 0):
			*r = replayPace{}
		case queued < q.capacity:
			return
		case conn.brokerRunning.Err() != nil || conn.quicConn.Context().Err() != nil:
			r.active = bytes < maxBytesAhead
			return
		case catchingUp:
			r.credit -= s.awaitNext(conn, min(r.credit, replayPatience))
		default:
			r.credit += s.awaitNext(conn, replayPatience)
		}
	}
}

// awaitNext waits for at most limit until Next takes a frame or anything ends, and returns how long that took.
func (s *Subscription) awaitNext(conn *eventConn, limit time.Duration) time.Duration {
	began := time.Now()
	select {
	case <-s.queue.taken:
	case <-conn.brokerRunning.Done():
	case <-conn.quicConn.Context().Done():
	case <-s.unclosed.Done():
	case <-time.After(limit):
		s.replay.active = !s.client.events.sharesConn(s)
	}
	return time.Since(began)
}
