package broker

import (
	"container/list"
	"encoding/base64"
	"sync"
	"time"

	"felix/internal/wire"
)

const (
	// cacheMaxBytes limits the memory of all caches together: keys, values and cacheEntryBytes for
	// each entry. Above the limit, the broker evicts the least recently used entry of the tenant
	// that uses the most memory, so no tenant can empty another tenant's caches.
	cacheMaxBytes   = 64 << 20
	cacheEntryBytes = 384 // estimated overhead per entry: a list element, a map entry and four strings
	// cacheMaxTTLMs caps an entry's time to live at 100 years. 300 years would overflow time.Duration.
	cacheMaxTTLMs = 100 * 365 * 24 * 3600 * 1000
)

// cache is the in-memory key-value store behind cache_put and cache_get requests. It holds the
// entries of all caches in Config.Caches, each of which is named by a wire.Scope.
type cache struct {
	tenants map[wire.Scope]*tenantCache // the tenant of each registered cache; immutable

	mu      sync.Mutex
	entries map[cacheKey]*list.Element // the elements of tenantCache.recent
	bytes   int
	swept   time.Time // time of the last scan by dropExpired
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

func newCache(scopes []wire.Scope) *cache {
	c := &cache{tenants: make(map[wire.Scope]*tenantCache, len(scopes)), entries: make(map[cacheKey]*list.Element)}
	byName := make(map[string]*tenantCache)
	for _, s := range scopes {
		if byName[s.Tenant] == nil {
			byName[s.Tenant] = new(tenantCache)
		}
		c.tenants[s] = byName[s.Tenant]
	}
	return c
}

func (c *cache) registered(scope wire.Scope) bool { return c.tenants[scope] != nil }

// put stores a value, which must not be nil, in a registered cache. The value expires after ttl
// milliseconds, or never if ttl is nil.
//
// put returns false if the value is too large to store, either for cacheMaxBytes itself or for the
// space that other tenants leave. In the second case the key's old value is lost too.
func (c *cache) put(k cacheKey, value []byte, ttl *uint64) bool {
	e := &cacheEntry{cacheKey: k, value: value}
	if e.bytes() > cacheMaxBytes {
		return false
	}
	if ttl != nil {
		e.expires = time.Now().Add(time.Duration(min(*ttl, cacheMaxTTLMs)) * time.Millisecond)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.entries[k]; old != nil {
		c.remove(old)
	}
	t := c.tenants[k.scope]
	c.entries[k] = t.recent.PushFront(e)
	t.bytes += e.bytes()
	c.bytes += e.bytes()
	if c.bytes > cacheMaxBytes {
		c.dropExpired(e)
	}
	for c.bytes > cacheMaxBytes {
		c.remove(c.largestTenant().recent.Back())
	}
	return c.entries[k] != nil // the loop may have removed the new entry itself
}

// dropExpired scans all entries and removes the expired ones, at most once per second. It spares
// justAdded even if its TTL is 0, because put would otherwise report that entry as too large.
func (c *cache) dropExpired(justAdded *cacheEntry) {
	now := time.Now()
	if now.Sub(c.swept) < time.Second {
		return
	}
	c.swept = now
	for _, el := range c.entries {
		if e := el.Value.(*cacheEntry); e != justAdded && e.expired(now) {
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

func (c *cache) remove(el *list.Element) {
	e := el.Value.(*cacheEntry)
	t := c.tenants[e.scope]
	t.recent.Remove(el)
	delete(c.entries, e.cacheKey)
	t.bytes -= e.bytes()
	c.bytes -= e.bytes()
}

// cachePut executes a cache_put request. A request without an id must be the last on its stream, so
// cachePut returns errFinished to end the stream after the reply.
func (s *clientStream) cachePut(m wire.CachePut) error {
	if r := s.allowed(ActionCacheWrite, m.Scope); r != nil {
		return r
	}
	cache := s.conn.broker.cache
	if !cache.registered(m.Scope) {
		s.replies.add(cacheNotFound(m.Scope))
		return nil
	}
	value := m.Value
	if value == nil {
		value = []byte{}
	}
	if !cache.put(cacheKey{m.Scope, m.Key}, value, m.TTLMs) {
		s.replies.add(wire.Error{Message: "cache value too large"})
		return nil
	}
	if m.RequestID == nil {
		s.replies.add(wire.OK{})
		return errFinished
	}
	s.replies.add(wire.CacheOK{RequestID: *m.RequestID})
	return nil
}

// cacheGet executes a cache_get request. See cachePut for errFinished.
func (s *clientStream) cacheGet(m wire.CacheGet) error {
	if r := s.allowed(ActionCacheRead, m.Scope); r != nil {
		return r
	}
	cache := s.conn.broker.cache
	if !cache.registered(m.Scope) {
		s.replies.add(cacheNotFound(m.Scope))
		return nil
	}
	value := cache.get(cacheKey{m.Scope, m.Key})
	if size := base64.StdEncoding.EncodedLen(len(value)); size > smallBody {
		// A large reply counts against Config.UnfinishedMaxBytes until it is written.
		if err := s.takeBytes(size); err != nil {
			return err
		}
	}
	s.replies.add(wire.CacheValue{Scope: m.Scope, Key: m.Key, Value: value, RequestID: m.RequestID})
	if m.RequestID == nil {
		return errFinished
	}
	return nil
}

func cacheNotFound(scope wire.Scope) wire.Error {
	return wire.Error{Message: "cache scope not found: " + scope.String()}
}
