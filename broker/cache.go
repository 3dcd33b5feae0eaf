package broker

import (
	"container/list"
	"sync"
	"time"

	"felix/internal/wire"
)

const (
	// cacheMaxBytes limits the memory of all caches together: keys, values and cacheEntryBytes for
	// each entry.
	cacheMaxBytes = 64 << 20
	// cacheEntryBytes is the estimated overhead per entry: a list element, a map entry and four strings.
	cacheEntryBytes = 384
	// cacheMaxTTLMs caps an entry's time to live at 100 years. 300 years would overflow time.Duration.
	cacheMaxTTLMs = 100 * 365 * 24 * 3600 * 1000
	// cacheSweepInterval is the minimum time between two scans for expired entries.
	cacheSweepInterval = time.Second
)

// cache is the in-memory key-value store behind cache_put and cache_get requests. It holds the
// entries of all caches in Config.Caches, each of which is named by a wire.Scope. It is safe for
// concurrent use.
//
// When the entries exceed cacheMaxBytes, the cache evicts the least recently used entry of the
// tenant that uses the most memory, so no tenant can empty another tenant's caches. There is no
// timer: an expired entry stays until it is looked up or its room is needed.
type cache struct {
	tenants map[wire.Scope]*tenantCache // the tenant of each registered cache; immutable

	mu        sync.Mutex                 // guards the fields below, and every tenantCache
	entries   map[cacheKey]*list.Element // the elements of tenantCache.recent
	bytes     int                        // the sum over all tenants
	lastSweep time.Time                  // time of the last scan by dropExpired
}

// tenantCache holds the entries of one tenant, from all its caches.
type tenantCache struct {
	recent list.List // of *cacheEntry, the most recently used first
	bytes  int
}

type cacheKey struct {
	scope wire.Scope
	key   string
}

type cacheEntry struct {
	cacheKey
	value   []byte
	expires time.Time // zero if the entry never expires
}

func (e *cacheEntry) bytes() int { return len(e.key) + len(e.value) + cacheEntryBytes }

func (e *cacheEntry) expired(now time.Time) bool {
	return !e.expires.IsZero() && !now.Before(e.expires)
}

// newCache returns an empty store with one registered cache for each scope.
func newCache(scopes []wire.Scope) *cache {
	c := &cache{
		tenants: make(map[wire.Scope]*tenantCache, len(scopes)),
		entries: make(map[cacheKey]*list.Element),
	}
	byName := make(map[string]*tenantCache) // all caches of a tenant share one tenantCache
	for _, s := range scopes {
		if byName[s.Tenant] == nil {
			byName[s.Tenant] = new(tenantCache)
		}
		c.tenants[s] = byName[s.Tenant]
	}
	return c
}

func (c *cache) registered(scope wire.Scope) bool { return c.tenants[scope] != nil }

// put stores a value, which must not be nil, in a registered cache. The value expires after ttlMs
// milliseconds, or never if ttlMs is nil.
//
// put returns false if the value is too large to store, either for cacheMaxBytes itself or for the
// space that other tenants leave. In the second case the key's old value is lost too.
func (c *cache) put(k cacheKey, value []byte, ttlMs *uint64) (stored bool) {
	e := &cacheEntry{cacheKey: k, value: value}
	if e.bytes() > cacheMaxBytes {
		return false
	}
	if ttlMs != nil {
		ttl := time.Duration(min(*ttlMs, cacheMaxTTLMs)) * time.Millisecond
		e.expires = time.Now().Add(ttl)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.entries[k]; old != nil {
		c.remove(old)
	}
	c.insert(e)
	c.evictToLimit(e)
	return c.entries[k] != nil // the new entry may itself have been evicted
}

// get returns a value, or nil if there is none. The caller must not change the bytes.
func (c *cache) get(k cacheKey) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	el := c.entries[k]
	if el == nil {
		return nil
	}
	e := el.Value.(*cacheEntry)
	if e.expired(time.Now()) {
		c.remove(el)
		return nil
	}
	c.tenants[k.scope].recent.MoveToFront(el)
	return e.value
}

// insert adds an entry whose key is not in the cache, as its tenant's most recently used one. Like
// all methods below, it requires c.mu to be held.
func (c *cache) insert(e *cacheEntry) {
	t := c.tenants[e.scope]
	c.entries[e.cacheKey] = t.recent.PushFront(e)
	t.bytes += e.bytes()
	c.bytes += e.bytes()
}

func (c *cache) remove(el *list.Element) {
	e := el.Value.(*cacheEntry)
	t := c.tenants[e.scope]
	t.recent.Remove(el)
	delete(c.entries, e.cacheKey)
	t.bytes -= e.bytes()
	c.bytes -= e.bytes()
}

// evictToLimit removes entries until the rest fits into cacheMaxBytes. It tries expired ones first.
func (c *cache) evictToLimit(justAdded *cacheEntry) {
	if c.bytes > cacheMaxBytes {
		c.dropExpired(justAdded)
	}
	for c.bytes > cacheMaxBytes {
		leastRecent := c.largestTenant().recent.Back()
		c.remove(leastRecent)
	}
}

// dropExpired scans all entries and removes the expired ones, at most once per cacheSweepInterval.
// It spares justAdded even if its TTL is 0, because put would otherwise report it as too large.
func (c *cache) dropExpired(justAdded *cacheEntry) {
	now := time.Now()
	if now.Sub(c.lastSweep) < cacheSweepInterval {
		return
	}
	c.lastSweep = now
	for _, el := range c.entries {
		e := el.Value.(*cacheEntry)
		if e != justAdded && e.expired(now) {
			c.remove(el)
		}
	}
}

// largestTenant returns the tenant that uses the most memory.
func (c *cache) largestTenant() (largest *tenantCache) {
	for _, t := range c.tenants {
		if largest == nil || t.bytes > largest.bytes {
			largest = t
		}
	}
	return largest
}
