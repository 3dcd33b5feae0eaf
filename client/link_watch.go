package client

import (
	"context"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// QUIC alone is slow to find that a connection is dead. A ping can be too short to draw a stateless reset, and a broker with
// a new key has none that counts. Silence proves nothing either: a broker that was only frozen goes on without a loss. So a
// connection is given up only if it is silent while another one is answered.
//
// QUIC is also slow to go on after a cut, because a sender whose congestion window is full doubles its pauses. In an MTU black
// hole it never goes on. So the client moves the connection to a new path, which loses nothing, and replaces it only if that fails.

const (
	// sentinelPing is as long as it can be if a client is to be back within 2 s, because every ping costs the broker CPU time.
	// The rest of those 2 s goes to the longest wait for the answer, the knock that follows it, and the handshakes.
	sentinelPing = 1440 * time.Millisecond
	// pingPhases is the number of moments in that time, by the wall clock, at which clients ping. Waking up costs a broker
	// more than answering, so pings should come together, but not so many that they fill its socket buffer.
	pingPhases = 6
	// pingsPerRound says how often all connections are called, to find one that is stuck by itself.
	pingsPerRound = 4
	// watchPeriod is the time between two pings or knocks during an outage. It is short, because the broker's queue for a
	// subscriber may be overflowing.
	watchPeriod = 200 * time.Millisecond
	// leastAnswerTime is how long an answer may take, apart from its round trips.
	leastAnswerTime = 80 * time.Millisecond
	// maxUnanswered is how many calls in a row a connection may leave unanswered while others answer.
	maxUnanswered = 7
	// maxUnsent is the same after a long silence, for a connection that can neither send them nor move. Its next probe is far away.
	maxUnsent = 2
	// dialPatience is how long a dial runs alone. By then it repeats its packets too seldom, but it may just be slow.
	dialPatience = 2200 * time.Millisecond
	// callPeriod is the time for the answer to a first knock on a silent sentinel. That of a restarted broker is a reset.
	callPeriod = 600 * time.Millisecond
	// silentDialPeriod is the least time before each dial while the sentinel is only silent. Such a dial finds a broker whose
	// resets do not count. It must be rare, or a broker that is slow for a moment drowns in the handshakes of all its clients.
	silentDialPeriod = 5 * time.Second
)

// watch runs a check whenever one is asked for, or the sentinel has ended or is silent.
func (l *link) watch(ctx context.Context) {
	for hopeless := false; ; {
		stuck := l.awaitSuspicion(ctx, hopeless)
		if ctx.Err() != nil {
			return
		}
		l.mu.Lock()
		current := l.nextCheck
		l.nextCheck = &check{done: make(chan struct{})}
		select {
		case <-l.asked:
		default:
		}
		l.mu.Unlock()

		answers, err := l.findBroker(ctx, stuck)
		if hopeless = l.client.isFinal(err); hopeless && !answers {
			current.err = err
		}
		close(current.done)
	}
}

// awaitSuspicion blocks until a check is due or ctx is done. It reports whether the reason is a connection that is stuck by
// itself. If a dial is hopeless, the end of the sentinel is no reason.
func (l *link) awaitSuspicion(ctx context.Context, hopeless bool) (stuck bool) {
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
	// Unlike pings, knocks must not come together: quic-go sends only a few resets at a time.
	spread := rand.N(2 * leastAnswerTime)
	var round []*ear // called at the last ping
	for pings := 1; ; pings++ {
		begin := time.Now()
		pause := begin.Add(-l.phase).Truncate(sentinelPing).Add(sentinelPing + l.phase).Sub(begin)
		hurried := l.inOutage() && !hopeless
		if hurried {
			pause = min(pause, watchPeriod)
		}
		if !undisturbedFor(pause) {
			break
		}
		if slices.ContainsFunc(round, (*ear).waits) {
			return true
		}
		pulse, patience := conn.Pulse(), leastAnswerTime+answerTime(conn)+spread
		silent := func() bool { return !hasEnded(conn) && conn.Pulse() == pulse }
		if round = nil; pings%pingsPerRound == 0 && !hurried {
			round = l.listenToAll()
			for _, e := range round {
				e.call()
			}
		} else {
			conn.Ping() // if it cannot, the check does the asking
		}
		if !undisturbedFor(patience) {
			break
		}
		late := silent() // perhaps for a cut, after which the broker's next probe may be far away
		if late {
			if conn.Knock(); !undisturbedFor(callPeriod) {
				break
			}
		}
		overslept := time.Since(begin) > pause+patience+sentinelPing // this process was frozen, and has heard old packets
		if silent() || overslept {
			l.doubt()
		}
		if late || overslept {
			break
		}
		l.noteIfBack()
	}
	return false
}

// findBroker blocks until the broker answers, a dial meets a final error or ctx is done. err is that of the last dial.
func (l *link) findBroker(ctx context.Context, stuck bool) (answers bool, err error) {
	if l.callRoll(ctx, maxUnanswered, stuck) && l.sentinel.Load().alive() {
		return true, nil
	}
	for !answers && ctx.Err() == nil && !l.client.isFinal(err) {
		var scout *authStream
		scout, err = l.scout(ctx)
		answers = l.callRoll(ctx, maxUnsent, false)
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
	ticker := time.NewTicker(leastAnswerTime)
	defer ticker.Stop()
	farewell := time.After(l.timeToFarewell())
	calls := time.NewTicker(watchPeriod)
	defer calls.Stop()
	sentinelEnded := sentinel.conn.Context().Done() // nil once that is known
	holdOff := func() <-chan time.Time {
		if sentinelEnded == nil {
			return time.After(dialPatience)
		}
		return time.After(silentDialPeriod + rand.N(silentDialPeriod/2))
	}
	pending := holdOff() // while it is not nil, no dial begins
	sentinel.knock()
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
			if sentinel.mute() && sentinelEnded != nil { // so only a dial can find the broker
				pending = nil
			}
			sentinel.knock()
		case <-pending:
			pending = nil
		case s := <-found:
			return s, nil
		case err := <-failed:
			l.logFailure(err)
			if l.client.isFinal(err) || slices.ContainsFunc(ears, (*ear).heard) {
				return nil, err
			}
			if sentinelEnded == nil {
				pending = nil
			}
		case <-farewell:
			giveUp(ears, func(e *ear) bool { return !e.heard() })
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

// callRoll reports whether the broker answers. If so, every connection has been answered or has ended. One that can
// neither send nor move gets only so many calls.
func (l *link) callRoll(ctx context.Context, unsent int, stuck bool) bool {
	waiting := l.listenToAll()
	called := waiting
	for n := 1; ; n++ {
		// A connection whose packets leave and draw nothing stays, because the broker has probably forgotten it. So does one that
		// is stuck again, because each move lets a few small packets through a black hole, and so hides it.
		callAll(ctx, called, func(e *ear) bool {
			return n > 1 && !e.witness && (e.heard() || e.mute()) && (!stuck || !e.conn.MovedWithLargePackets())
		})
		witness := slices.IndexFunc(called, (*ear).heard)
		if witness < 0 || ctx.Err() != nil {
			return false
		}
		giveUp(waiting, func(e *ear) bool { return e.waits() && (n >= maxUnanswered || n >= unsent && e.blocked()) })
		fresh := listenTo(called[witness].conn)
		if waiting = slices.DeleteFunc(waiting, func(e *ear) bool { return !e.waits() }); len(waiting) == 0 {
			return true
		}
		fresh.witness = true
		called = append([]*ear{fresh}, waiting...)
	}
}

// giveUp closes the connections that are lost.
func giveUp(ears []*ear, lost func(*ear) bool) {
	for _, e := range ears {
		if lost(e) {
			e.conn.CloseWithError(transport.CodeShutdown, "no answer on this connection")
		}
	}
}

// callAll calls on each connection, and gives the broker time to answer. It also tries to move some.
func callAll(ctx context.Context, ears []*ear, moves func(*ear) bool) {
	var limit time.Duration
	for _, e := range ears {
		limit = max(limit, answerTime(e.conn))
	}
	probing, cancel := context.WithTimeout(ctx, limit)
	var moving sync.WaitGroup
	defer moving.Wait()
	defer cancel()
	for _, e := range ears {
		move := moves(e) && !e.moved // the broker needs two round trips to follow
		e.moved, e.stranded = false, false
		e.knock() // a call is too short to draw a stateless reset
		if e.call(); move {
			moving.Go(func() {
				err := e.conn.Move(probing)
				e.moved, e.stranded = err == nil, err != nil
			})
		}
	}
	awaitCondition(ctx, limit, func() bool { return !slices.ContainsFunc(ears, (*ear).waits) })
}

// answerTime returns how long an answer may take. A freeze of the broker inflates the smoothed round trip for a long time.
func answerTime(conn *transport.Conn) time.Duration {
	stats := conn.ConnectionStats()
	return leastAnswerTime + 2*min(stats.SmoothedRTT, 4*stats.MinRTT)
}

// An ear notices whether a connection shows a sign of life.
type ear struct {
	conn     *transport.Conn
	before   quic.ConnectionStats
	answered atomic.Bool
	witness  bool // it is called only to show that the broker is still there

	sent            [2]uint64 // packets before each of the last two knocks
	moved, stranded bool      // whether a move at the last call has succeeded or failed
}

func listenTo(conn *transport.Conn) *ear {
	now := conn.ConnectionStats()
	return &ear{conn: conn, before: now, sent: [2]uint64{now.PacketsSent, now.PacketsSent}}
}

// call resets a new stream, upon which the broker ends its half. Unlike an ack, that needs room in its congestion window.
func (e *ear) call() {
	if s, err := e.conn.OpenStream(); err == nil {
		s.CancelWrite(quic.StreamErrorCode(transport.CodeDone))
		go func() {
			_, _ = io.Copy(io.Discard, s) // any end will do
			e.answered.Store(true)
		}()
	}
}

// heard reports whether any packet has come, and waits whether no answer has. An answer can wait behind data, so that counts
// too. Both are false for a connection that has ended.
func (e *ear) heard() bool {
	return !hasEnded(e.conn) && e.conn.ConnectionStats().PacketsReceived != e.before.PacketsReceived
}
func (e *ear) waits() bool {
	return !hasEnded(e.conn) && !e.answered.Load() && !e.conn.Carried(e.before)
}

func (e *ear) knock() {
	e.noteKnock()
	e.conn.Knock()
}

func (e *ear) noteKnock() { e.sent = [2]uint64{e.sent[1], e.conn.ConnectionStats().PacketsSent} }

// mute reports whether not even the last two knocks have left, as when the congestion window is full. In a busy process, one
// may just be late.
func (e *ear) mute() bool { return e.conn.ConnectionStats().PacketsSent == e.sent[0] }

// blocked reports whether the connection can neither send nor move. One that has been heard may only be waiting for a CPU.
func (e *ear) blocked() bool { return e.stranded && e.mute() && !e.heard() }

func hasEnded(conn *transport.Conn) bool { return conn.Context().Err() != nil }

func (l *link) listenToAll() (ears []*ear) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = slices.DeleteFunc(l.conns, hasEnded)
	for _, conn := range l.conns {
		ears = append(ears, listenTo(conn))
	}
	return ears
}

// willSend readies a connection that can fill its congestion window. l may be nil.
func (l *link) willSend(conn *transport.Conn) {
	if l != nil {
		_ = conn.PrepareMove() // without a second path, the connection is replaced after a cut
	}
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
