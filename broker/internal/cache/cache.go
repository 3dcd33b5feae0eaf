// Package cache holds the values of the broker's key-value caches, within one limit on their memory.
package cache

import (
	"container/list"
	"math"
	"sync"
	"time"

	"felix/internal/felix/wire"
)

const (
	// entryBytes is the estimated overhead per entry: a list element, a map entry and four strings.
	entryBytes = 384
	// maxTTLMs caps an entry's time to live at 100 years. 300 years would overflow time.Duration.
	maxTTLMs = 100 * 365 * 24 * 3600 * 1000
	// sweepInterval is the minimum time between two scans for expired entries.
	sweepInterval = time.Second
)

// Store is the in-memory key-value store behind cache_put and cache_get requests. It holds the
// entries of all caches in broker.Config.Caches, each of which is named by a wire.Scope. It is safe for
// concurrent use.
//
// When the entries exceed maxBytes, the cache evicts the least recently used entry of the
// tenant that uses the most memory, so no tenant can empty another tenant's caches. There is no
// timer: an expired entry stays until it is looked up or its room is needed.
type Store struct {
	tenants  map[wire.Scope]*tenantCache // the tenant of each registered cache; immutable
	byName   map[string]*tenantCache     // all caches of a tenant share one tenantCache; immutable
	maxBytes int                         // of all caches together: keys, values and entryBytes for each entry

	mu        sync.Mutex            // guards the fields below, and every tenantCache
	entries   map[Key]*list.Element // the elements of tenantCache.recent
	bytes     int                   // the sum over all tenants
	evicted   uint64                // entries that had not expired
	lastSweep time.Time             // time of the last scan by dropExpired
}

// tenantCache holds the entries of one tenant, from all its caches.
type tenantCache struct {
	recent list.List // of *entry, the most recently used first
	bytes  int
}

// A Key names a value in one of the caches.
type Key struct {
	Scope wire.Scope
	Name  string
}

type entry struct {
	Key
	value   []byte
	expires time.Time // zero if the entry never expires
}

func (e *entry) bytes() int { return len(e.Name) + len(e.value) + entryBytes }

func (e *entry) expired(now time.Time) bool {
	return !e.expires.IsZero() && !now.Before(e.expires)
}

// New returns an empty store with one registered cache for each scope.
func New(scopes []wire.Scope, maxBytes int64) *Store {
	c := &Store{
		maxBytes: int(min(maxBytes, math.MaxInt)),
		tenants:  make(map[wire.Scope]*tenantCache, len(scopes)),
		byName:   make(map[string]*tenantCache),
		entries:  make(map[Key]*list.Element),
	}
	for _, s := range scopes {
		if c.byName[s.Tenant] == nil {
			c.byName[s.Tenant] = new(tenantCache)
		}
		c.tenants[s] = c.byName[s.Tenant]
	}
	return c
}

// Use returns the memory of the entries, and how many have had to make room before their time.
func (c *Store) Use() (bytes int64, evicted uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return int64(c.bytes), c.evicted
}

// Registered reports whether New was given scope.
func (c *Store) Registered(scope wire.Scope) bool { return c.tenants[scope] != nil }

// Put stores a value, which must not be nil, in a registered cache. The value expires after ttlMs
// milliseconds, or never if ttlMs is nil.
//
// Put returns false if the value is too large to store, either for maxBytes itself or for the
// space that other tenants leave. It then evicts nothing, and the key keeps its old value.
func (c *Store) Put(k Key, value []byte, ttlMs *uint64) (stored bool) {
	e := &entry{Key: k, value: value}
	if ttlMs != nil {
		ttl := time.Duration(min(*ttlMs, maxTTLMs)) * time.Millisecond
		e.expires = time.Now().Add(ttl)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bytes+e.bytes() > c.maxBytes {
		c.dropExpired()
	}
	if !c.canMakeRoom(e) {
		return false
	}
	if old := c.entries[k]; old != nil {
		c.remove(old)
	}
	c.insert(e)
	c.evictToLimit()
	return true
}

// Get returns a value, or nil if there is none. The caller must not change the bytes.
func (c *Store) Get(k Key) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	el := c.entries[k]
	if el == nil {
		return nil
	}
	e := el.Value.(*entry)
	if e.expired(time.Now()) {
		c.remove(el)
		return nil
	}
	c.tenants[k.Scope].recent.MoveToFront(el)
	return e.value
}

// insert adds an entry whose key is not in the cache, as its tenant's most recently used one. Like
// all methods below, it requires c.mu to be held.
func (c *Store) insert(e *entry) {
	t := c.tenants[e.Scope]
	c.entries[e.Key] = t.recent.PushFront(e)
	t.bytes += e.bytes()
	c.bytes += e.bytes()
}

func (c *Store) remove(el *list.Element) {
	e := el.Value.(*entry)
	t := c.tenants[e.Scope]
	t.recent.Remove(el)
	delete(c.entries, e.Key)
	t.bytes -= e.bytes()
	c.bytes -= e.bytes()
}

// canMakeRoom reports whether evictToLimit would spare e. Before e is evicted, its tenant gives up all other
// entries, and every other tenant gives up entries until it holds no more than e.
func (c *Store) canMakeRoom(e *entry) bool {
	size := e.bytes()
	if size <= c.maxBytes/len(c.byName) { // spares most puts the walk through the entries
		return true
	}
	needed := size
	for name, t := range c.byName {
		if name != e.Scope.Tenant {
			needed += t.bytesIfCutTo(size)
		}
	}
	return needed <= c.maxBytes
}

// bytesIfCutTo returns what the tenant would hold if its least recent entries were evicted down to limit.
func (t *tenantCache) bytesIfCutTo(limit int) int {
	bytes := t.bytes
	for el := t.recent.Back(); bytes > limit; el = el.Prev() {
		bytes -= el.Value.(*entry).bytes()
	}
	return bytes
}

// evictToLimit removes entries until the rest fits into maxBytes.
func (c *Store) evictToLimit() {
	for c.bytes > c.maxBytes {
		leastRecent := c.largestTenant().recent.Back()
		if !leastRecent.Value.(*entry).expired(time.Now()) {
			c.evicted++
		}
		c.remove(leastRecent)
	}
}

// dropExpired scans all entries and removes the expired ones, at most once per sweepInterval.
func (c *Store) dropExpired() {
	now := time.Now()
	if now.Sub(c.lastSweep) < sweepInterval {
		return
	}
	c.lastSweep = now
	for _, el := range c.entries {
		if el.Value.(*entry).expired(now) {
			c.remove(el)
		}
	}
}

// largestTenant returns the tenant that uses the most memory.
func (c *Store) largestTenant() (largest *tenantCache) {
	for _, t := range c.tenants {
		if largest == nil || t.bytes > largest.bytes {
			largest = t
		}
	}
	return largest
}
