package driver

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	// refusalPause follows a refused login. A server that is starting may refuse everyone until it has reached its source of users.
	refusalPause = 5 * time.Second
	// refusalMemory is for how long a further refusal counts as the second. A later one belongs to another outage.
	refusalMemory = time.Minute
	// acceptanceMemory is for how long an accepted login shows that the next will be accepted too.
	acceptanceMemory = 250 * time.Millisecond
	// longestTurn keeps a login that gets no answer from holding up the others.
	longestTurn = time.Second
)

// Logins keeps any number of clients from locking their user out. They log in at a node one by one until it has accepted one. After
// a refusal they all pause, and after a second one they stop for good. It is safe for concurrent use, and nil lets everyone try.
type Logins struct {
	mu        sync.Mutex
	onPause   []func(settings string)
	queues    map[string]*loginQueue // by node
	refusal   error                  // the latest
	refusedAt time.Time
	paused    bool // no login has begun since the refusal
	doubted   bool // none has been accepted since
	final     bool
}

type loginQueue struct {
	turn       chan struct{} // of one slot
	accepted   chan struct{} // closed and replaced when a login is accepted
	acceptedAt time.Time
}

// OnPause takes a Server.TimedOut, which may be nil, and calls it whenever the clients try again after a pause.
func (l *Logins) OnPause(timedOut func(settings string)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if timedOut != nil {
		l.onPause = append(l.onPause, timedOut)
	}
}

// Err returns the second refusal, or nil if there was none.
func (l *Logins) Err() error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.final {
		return nil
	}
	return l.refusal
}

// Ready reports whether a client may try now.
func (l *Logins) Ready() bool { return l.Try(func() error { return nil }) == nil }

// Try calls connect unless the clients pause or have stopped, and counts an ErrLogin that Begin has not. connect may call Begin.
func (l *Logins) Try(connect func() error) error {
	if l == nil {
		return connect()
	}
	l.mu.Lock()
	began, err := time.Now(), l.admit()
	l.mu.Unlock()
	if err != nil {
		return err
	}
	err = connect()
	l.Note(began, err)
	return err
}

// Note takes the outcome of an attempt that Ready has allowed.
func (l *Logins) Note(began time.Time, err error) {
	if l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.count(began, err)
	}
}

// Begin waits until one client may connect to a node and log in. It fails at once if the clients pause or have stopped. Otherwise
// end must get the outcome, of which only the first counts. Server.Connect does all that.
func (l *Logins) Begin(ctx context.Context, node string) (end func(error), err error) {
	if l == nil {
		return func(error) {}, nil
	}
	q, accepted := l.queueOf(node)
	leave := func() {}
	if accepted != nil {
		select {
		case q.turn <- struct{}{}:
			leave = sync.OnceFunc(func() { <-q.turn })
		case <-accepted:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.admit(); err != nil {
		leave()
		return nil, err
	}
	began, overdue := time.Now(), time.AfterFunc(longestTurn, leave)
	var once sync.Once
	return func(err error) {
		once.Do(func() {
			l.end(q, began, err)
			overdue.Stop()
			leave()
		})
	}, nil
}

// queueOf returns the queue of a node, and a channel that is nil unless a client must wait for its turn there.
func (l *Logins) queueOf(node string) (_ *loginQueue, accepted <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.doubted {
		node = "" // one login decides for all nodes
	}
	q := l.queues[node]
	if q == nil {
		if q = (&loginQueue{turn: make(chan struct{}, 1), accepted: make(chan struct{})}); l.queues == nil {
			l.queues = map[string]*loginQueue{}
		}
		l.queues[node] = q
	}
	if time.Since(q.acceptedAt) < acceptanceMemory {
		return q, nil
	}
	return q, q.accepted
}

func (l *Logins) end(q *loginQueue, began time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.count(began, err); err != nil {
		q.acceptedAt = time.Time{}
		return
	}
	close(q.accepted)
	q.accepted, q.acceptedAt = make(chan struct{}), time.Now()
	l.doubted = l.doubted && !began.After(l.refusedAt)
}

// admit returns why no login may begin now. That is no ErrLogin, because the server has not been asked.
func (l *Logins) admit() error {
	if l.final || time.Since(l.refusedAt) < refusalPause {
		return errors.New(l.refusal.Error())
	}
	if l.paused {
		l.paused = false
		for _, timedOut := range l.onPause {
			timedOut(fmt.Sprintf("%v after a refused login", refusalPause))
		}
	}
	return nil
}

// count takes an outcome. The logins that were under way at a refusal have met the same server, and count as one.
func (l *Logins) count(began time.Time, err error) {
	if errors.Is(err, ErrLogin) && began.After(l.refusedAt) && !l.final {
		l.final = began.Sub(l.refusedAt) < refusalMemory
		l.refusal, l.refusedAt, l.paused, l.doubted = err, time.Now(), true, true
	}
}
