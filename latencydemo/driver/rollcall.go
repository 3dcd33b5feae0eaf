package driver

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// RollCall finds the dead connections among those of the publishers, or of the subscribers. Silence alone proves nothing, because a
// server that is only paused goes on without a loss. So the benchmark calls the roll in an outage, once a new connection has worked.
// Server.Watch and Server.WatchConn enrol the connections. It is safe for concurrent use, and nil has no members.
type RollCall struct {
	mu      sync.Mutex
	members map[*Watched]struct{}
	calling bool
}

func (r *RollCall) enrol(conn Watched) (leave func()) {
	if r == nil {
		return func() {}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.members == nil {
		r.members = map[*Watched]struct{}{}
	}
	r.members[&conn] = struct{}{}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.members, &conn)
	}
}

// Calling reports whether a call is under way. A client whose ping is costly need not send one at any other time.
func (r *RollCall) Calling() bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.calling
}

func (r *RollCall) setCalling(calling bool) (members []*Watched) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calling = calling
	return slices.Collect(maps.Keys(r.members))
}

// Caller says how to call the roll.
type Caller struct {
	Patience time.Duration
	// Dial makes a new connection after that time. It must work, or the server may have paused meanwhile.
	Dial     func(context.Context) error
	TimedOut func(settings string) // see Server.TimedOut
	Others   []*Watched            // connections that are not enrolled
}

// Call pings all connections, and ends each that waits without a sign of life, unless ctx is done first. Calls must not overlap.
func (r *RollCall) Call(ctx context.Context, c Caller) {
	silent := map[*Watched]uint64{}
	defer r.setCalling(false)
	for _, conn := range append(r.setCalling(true), c.Others...) {
		if silent[conn], _ = conn.State(); conn.Ping != nil {
			go conn.Ping()
		}
	}
	for range looksPerTimeout {
		select {
		case <-time.After(c.Patience / looksPerTimeout):
		case <-ctx.Done():
			return
		}
	}
	maps.DeleteFunc(silent, hasAnswered)
	if len(silent) == 0 || c.Dial(ctx) != nil || ctx.Err() != nil {
		return
	}
	maps.DeleteFunc(silent, hasAnswered)
	expiry := &TimeoutError{Setting: fmt.Sprintf("%v of silence after a new connection had worked", c.Patience.Round(100*time.Millisecond))}
	for conn := range silent {
		c.TimedOut(expiry.Setting)
		conn.Expire(expiry)
	}
}

// hasAnswered is also true for a client that does not read, and so cannot tell.
func hasAnswered(conn *Watched, heardBefore uint64) bool {
	heard, waiting := conn.State()
	return heard != heardBefore || !waiting
}
