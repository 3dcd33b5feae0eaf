package broker

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"felix/internal/felix/wire"
)

// Whoever names a series can end its stream, and learn what the broker has kept for it. So that takes a token with the right to
// all that the series has done.

// mayTakeOver reports whether a client may go on with a series, or end it.
func (b *Broker) mayTakeOver(g *Grant, name string) bool {
	tenant := b.tenantsByName[g.Tenant()]
	return b.turns.Allows(seriesKey{Tenant: g.Tenant(), Name: name}, g) && (tenant == nil || tenant.ledgers.allows(name, g))
}

// A reach is the set of streams to which a series has published. The zero value is ready, and safe for concurrent use.
type reach struct {
	mu     sync.Mutex
	scopes map[wire.Scope]struct{}
	bytes  int64 // of memory
}

const (
	reachEntryBytes = 128 // besides the names
	// maxUnknownReach limits the memory for streams that do not exist, whose names a client can make up.
	maxUnknownReach = 1 << 10
)

// add enters a stream to which the client has the right to publish. r may be nil.
func (r *reach) add(scope wire.Scope, exists bool) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	size := int64(reachEntryBytes + len(scope.Tenant) + len(scope.Namespace) + len(scope.Stream))
	if _, known := r.scopes[scope]; known || !exists && r.bytes+size > maxUnknownReach {
		return
	}
	if r.scopes == nil {
		r.scopes = map[wire.Scope]struct{}{}
	}
	r.scopes[scope] = struct{}{}
	r.bytes += size
}

// inherit adds the streams of an earlier reach.
func (r *reach) inherit(earlier *reach) {
	for _, scope := range earlier.list() {
		r.add(scope, true)
	}
}

func (r *reach) list() []wire.Scope {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.scopes))
}

func (r *reach) size() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.bytes
}

// allows reports whether g may publish at all, and to each of the streams.
func (r *reach) allows(g *Grant) bool {
	publishes := slices.ContainsFunc(g.perms, func(perm string) bool { return strings.HasPrefix(perm, actionPrefixes[ActionPublish]) })
	return publishes && !slices.ContainsFunc(r.list(), func(scope wire.Scope) bool { return !g.Allows(ActionPublish, scope) })
}
