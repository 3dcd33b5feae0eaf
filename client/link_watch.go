package client

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// QUIC alone is slow to find that a connection is dead. A ping can be too short to draw a stateless reset, and a broker with
// a new key has none that counts. Silence proves nothing either: a broker that was only frozen goes on without a loss. So a
// connection is given up only if it is silent while another one is answered. transport.Conn.Pulse says what counts as an
// answer, and the transport itself closes a connection that is answered while its data is stuck.

const (
	// sentinelPing is as long as it can be if a client is to be back within 2 s, because every ping costs the broker CPU time.
	// The rest of those 2 s goes to the longest wait for the answer, the call that follows it, and the handshakes.
	sentinelPing = 1440 * time.Millisecond
	// pingPhases is the number of moments in that time, by the wall clock, at which clients ping. Waking up costs a broker
	// more than answering, so pings should come together, but not so many that they fill its socket buffer.
	pingPhases = 6
	// watchPeriod is the time between two looks at the connections during an outage.
	watchPeriod = 200 * time.Millisecond
	// leastAnswerTime is how long an answer may take, apart from its round trips.
	leastAnswerTime = 80 * time.Millisecond
	// maxUnanswered is how many calls in a row a connection may leave unanswered while others answer.
	maxUnanswered = 7
	// dialPatience is how long a dial runs alone. By then it repeats its packets too seldom, but it may just be slow.
	dialPatience = 2200 * time.Millisecond
	// callPeriod is the time between two calls on a silent sentinel, which a restarted broker answers with a reset.
	callPeriod = 800 * time.Millisecond
	// silentDialPeriod is the least time before each dial while the sentinel is only silent. Such a dial finds a broker whose
	// resets do not count. It must be rare, or a broker that is slow for a moment drowns in the handshakes of all its clients.
	silentDialPeriod = 5 * time.Second
)

// watch runs a check whenever one is asked for, or the sentinel has ended or is silent.
func (l *link) watch(ctx context.Context) {
	for hopeless := false; l.awaitSuspicion(ctx, hopeless); {
		l.mu.Lock()
		current := l.nextCheck
		l.nextCheck = &check{done: make(chan struct{})}
		select {
		case <-l.asked:
		default:
		}
		l.mu.Unlock()

		answers, err := l.findBroker(ctx)
		if hopeless = l.client.isFinal(err); hopeless && !answers {
			current.err = err
		}
		close(current.done)
	}
}

// awaitSuspicion blocks until a check is due, and returns false if ctx is done. If a dial is hopeless, the end of the
// sentinel is no reason for one.
func (l *link) awaitSuspicion(ctx context.Context, hopeless bool) bool {
	conn := l.sentinel.Load().quicConn
	ended := conn.Context().Done()
	if hopeless {
		ended = nil
	}
	undisturbedFor := func(d time.Duration) bool {
		select {
		case <-time.After(d):
			return true
		case <-ctx.Done():
		case <-l.asked:
		case <-ended:
		}
		return false
	}
	// Unlike pings, calls must not come together: quic-go sends only a few resets at a time.
	patience := leastAnswerTime + answerTime(conn) + rand.N(2*leastAnswerTime)
	for {
		begin := time.Now()
		pause := begin.Add(-l.phase).Truncate(sentinelPing).Add(sentinelPing + l.phase).Sub(begin)
		if l.inOutage() && !hopeless {
			pause = min(pause, watchPeriod)
		}
		if !undisturbedFor(pause) {
			break
		}
		ear := listenTo(conn)
		conn.Ping() // if it cannot, the call below does the asking
		if !undisturbedFor(patience) {
			break
		}
		if ear.waits() {
			if call(conn); !undisturbedFor(callPeriod) {
				break
			}
		}
		overslept := time.Since(begin) > pause+patience+sentinelPing // this process was frozen, and has heard old packets
		if ear.waits() || overslept {
			l.doubt()
			break
		}
		l.noteIfBack()
	}
	return ctx.Err() == nil
}

// findBroker blocks until the broker answers, a dial meets a final error or ctx is done. err is that of the last dial.
func (l *link) findBroker(ctx context.Context) (answers bool, err error) {
	if l.callRoll(ctx) && l.sentinel.Load().alive() {
		return true, nil
	}
	for !answers && ctx.Err() == nil && !l.client.isFinal(err) {
		var scout *authStream
		scout, err = l.scout(ctx)
		answers = l.callRoll(ctx)
		switch {
		case scout == nil:
		case l.sentinel.Load().alive():
			scout.conn.Close(transport.CodeDone, "")
		default:
			l.loops.Go(l.sentinel.Swap(newEventConn(l.client, scout)).close)
		}
	}
	if err == nil {
		l.backoff.reset()
	}
	return answers, err
}

// scout dials until it has a new connection. It returns without one after a final error, or if an old connection shows that
// the broker is there.
func (l *link) scout(ctx context.Context) (*authStream, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found, failed := make(chan *authStream), make(chan error)
	ears := l.listenToAll()
	sentinel := listenTo(l.sentinel.Load().quicConn)
	ticker := time.NewTicker(watchPeriod)
	defer ticker.Stop()
	farewell := time.After(l.timeToFarewell())
	calls := time.NewTicker(callPeriod)
	defer calls.Stop()
	sentinelEnded := sentinel.conn.Context().Done() // nil once that is known
	holdOff := func() <-chan time.Time {
		if sentinelEnded == nil {
			return time.After(dialPatience)
		}
		return time.After(silentDialPeriod + rand.N(silentDialPeriod/2))
	}
	pending := holdOff() // while it is not nil, no dial begins
	for pause := l.backoff.pause(); ; {
		due := pause
		if pending != nil {
			due = nil
		}
		select {
		case <-due:
			l.loops.Go(func() { l.dialFor(ctx, found, failed) })
			pause, pending = l.backoff.pause(), holdOff()
		case <-sentinelEnded:
			sentinelEnded, pending = nil, nil
		case <-calls.C:
			call(sentinel.conn)
		case <-pending:
			pending = nil
		case s := <-found:
			return s, nil
		case err := <-failed:
			l.logFailure(err)
			if l.client.isFinal(err) || slices.ContainsFunc(ears, ear.heard) {
				return nil, err
			}
			if sentinelEnded == nil {
				pending = nil
			}
		case <-farewell:
			giveUp(ears)
		case <-ticker.C:
			if sentinel.heard() {
				return nil, nil
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// timeToFarewell returns how long scout keeps silent connections: until just before their idle timeout, which would end them
// without a word. A frozen broker would wake up to their last packets, take them for alive, and wait for their subscriptions.
func (l *link) timeToFarewell() time.Duration {
	const silentAlready = sentinelPing + callPeriod + time.Second // at most
	cfg, _ := l.client.cfg.Transport.Resolve()                    // Dial has checked it
	if cfg.IdleTimeout < 0 {
		return math.MaxInt64
	}
	return max(cfg.IdleTimeout-silentAlready, cfg.IdleTimeout/2)
}

// dialFor dials, and hands the outcome to scout if that still waits.
func (l *link) dialFor(ctx context.Context, found chan<- *authStream, failed chan<- error) {
	s, err := l.dialSentinel(ctx)
	if err == nil && s.conn.ConnectionStats().SmoothedRTT > callPeriod+answerTime(s.conn) {
		// The handshake has waited for a frozen broker, and QUIC would pace this connection like a very long one.
		slow := s.conn
		l.loops.Go(func() { slow.Close(transport.CodeDone, "") })
		s, err = l.dialSentinel(ctx)
	}
	if err != nil {
		select {
		case failed <- err:
		case <-ctx.Done():
		}
		return
	}
	select {
	case found <- s:
	case <-ctx.Done():
		s.conn.Close(transport.CodeDone, "")
	}
}

func (l *link) dialSentinel(ctx context.Context) (*authStream, error) {
	return l.client.dialConn(ctx, "client", wire.Series{})
}

// callRoll reports whether the broker answers. If so, every connection has been answered or has ended.
func (l *link) callRoll(ctx context.Context) bool {
	all := l.listenToAll()
	called := all
	for range maxUnanswered {
		callAll(ctx, called)
		witness := slices.IndexFunc(called, ear.heard)
		if witness < 0 || ctx.Err() != nil {
			return false
		}
		called = []ear{listenTo(called[witness].conn)}
		for _, e := range all {
			if e.waits() {
				called = append(called, e)
			}
		}
		if len(called) == 1 {
			return true
		}
	}
	giveUp(called[1:])
	return true
}

// giveUp closes the connections that are still silent.
func giveUp(ears []ear) {
	for _, e := range ears {
		if e.waits() {
			e.conn.CloseWithError(transport.CodeShutdown, "no answer on this connection")
		}
	}
}

// callBytes are the beginning of an auth frame, which is long enough to draw a stateless reset.
var callBytes = wire.AppendMessage(nil, wire.Auth{Token: string(make([]byte, 64))})[:64]

// call makes the broker answer on conn. It begins a stream with callBytes, and resets it once they should have left. The
// reset passes even a closed flow control window, and the ping a full congestion window.
func call(conn *transport.Conn) {
	defer conn.Ping()
	if s, err := conn.OpenStream(); err == nil {
		_ = s.TryWriteAll(callBytes)
		time.AfterFunc(leastAnswerTime/2, func() { abandon(s) })
	}
}

// callAll calls on each connection, and gives the broker time to answer.
func callAll(ctx context.Context, ears []ear) {
	var limit time.Duration
	for _, e := range ears {
		limit = max(limit, answerTime(e.conn))
		call(e.conn)
	}
	awaitCondition(ctx, limit, func() bool { return !slices.ContainsFunc(ears, ear.waits) })
}

// answerTime returns how long an answer may take. A freeze of the broker inflates the smoothed round trip for a long time.
func answerTime(conn *transport.Conn) time.Duration {
	stats := conn.ConnectionStats()
	return leastAnswerTime + 2*min(stats.SmoothedRTT, 4*stats.MinRTT)
}

// An ear notices whether a connection shows a sign of life.
type ear struct {
	conn   *transport.Conn
	before uint64
}

func listenTo(conn *transport.Conn) ear { return ear{conn, conn.Pulse()} }

// Both heard and waits are false for a connection that has ended.
func (e ear) heard() bool { return !hasEnded(e.conn) && listenTo(e.conn) != e }
func (e ear) waits() bool { return !hasEnded(e.conn) && listenTo(e.conn) == e }

func hasEnded(conn *transport.Conn) bool { return conn.Context().Err() != nil }

func (l *link) listenToAll() []ear {
	l.mu.Lock()
	l.conns = slices.DeleteFunc(l.conns, hasEnded)
	conns := slices.Clone(l.conns)
	l.mu.Unlock() // Pulse can sleep
	ears := make([]ear, len(conns))
	for i, conn := range conns {
		ears[i] = listenTo(conn)
	}
	return ears
}

// enrol makes a new connection known. l may be nil.
func (l *link) enrol(conn *transport.Conn) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = append(slices.DeleteFunc(l.conns, hasEnded), conn)
}
