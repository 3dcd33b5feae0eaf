package client

import (
	"context"
	"fmt"
	"time"

	"felix/internal/felix/wire"
)

// CachePut stores value under key in one of the broker's key-value caches. scope.Stream is the name of
// the cache. The value expires after ttl, rounded up to milliseconds, or never if ttl is 0.
//
// CachePut blocks until the broker answers or ctx is done. A Client sends one cache request at a
// time. If the broker refuses the request, the error is a *BrokerError.
func (c *Client) CachePut(
	ctx context.Context, scope Scope, key string, value []byte, ttl time.Duration,
) error {
	if ttl < 0 {
		return fmt.Errorf("cache put %s: ttl of %v: want 0 or more", scope, ttl)
	}
	put := wire.CachePut{Scope: scope, Key: key, Value: value}
	if ttl > 0 {
		ttlMs := ceilMilliseconds(ttl)
		put.TTLMs = &ttlMs
	}
	_, err := c.cacheRequest(ctx, func(id uint64) wire.Message {
		put.RequestID = &id
		return put
	})
	if err != nil {
		return fmt.Errorf("cache put %s: %w", scope, err)
	}
	return nil
}

// ceilMilliseconds returns d in milliseconds, rounded up.
func ceilMilliseconds(d time.Duration) uint64 {
	const ms = uint64(time.Millisecond) // unsigned, so that the sum cannot overflow
	return (uint64(d) + ms - 1) / ms
}

// CacheGet returns the value stored under key. The boolean is false if the key does not exist or has
// expired. CacheGet blocks like CachePut.
func (c *Client) CacheGet(ctx context.Context, scope Scope, key string) ([]byte, bool, error) {
	get := func(id uint64) wire.Message { return wire.CacheGet{Scope: scope, Key: key, RequestID: &id} }
	answer, err := c.cacheRequest(ctx, get)
	for isReplaced(err) { // unlike a put, it can be repeated without harm
		answer, err = c.cacheRequest(ctx, get)
	}
	if err != nil {
		return nil, false, fmt.Errorf("cache get %s: %w", scope, err)
	}
	value := answer.(wire.CacheValue).Value // cacheRequest has checked the type
	return value, value != nil, nil
}

// cacheState is the state of the cache requests on one connection.
type cacheState struct {
	mu     ctxMutex    // held for a whole request; guards the fields below
	stream *authStream // nil before the first request and after an error
	lastID uint64      // id of the last request
}

// cacheRequest sends one request and returns the broker's answer: a CacheOK for a CachePut, and a
// CacheValue for a CacheGet. newRequest returns the request with the given id.
func (c *Client) cacheRequest(
	ctx context.Context, newRequest func(id uint64) wire.Message,
) (wire.Message, error) {
	conn, err := c.events.firstConn(ctx) // cache requests share a connection with subscriptions
	if err != nil {
		return nil, err
	}
	cache := &conn.cache
	if err := cache.mu.lock(ctx); err != nil {
		return nil, err
	}
	defer cache.mu.unlock()

	if cache.stream != nil && cache.stream.expired() {
		cache.discardStream()
	}
	if cache.stream == nil {
		cache.stream, err = c.openStream(ctx, conn.quicConn)
		if err != nil {
			return nil, err
		}
	}
	cache.lastID++
	answer, err := cache.roundTrip(ctx, newRequest(cache.lastID), cache.lastID)
	if err != nil {
		cache.discardStream()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, c.orClosed(markLost(err))
	}
	return answer, nil
}

// roundTrip sends the request with the given id. It fails unless the next message answers it.
func (s *cacheState) roundTrip(ctx context.Context, request wire.Message, id uint64) (wire.Message, error) {
	answer, err := s.stream.ask(ctx, request)
	if err != nil {
		return nil, err
	}
	if !answersCacheRequest(answer, request, id) {
		return nil, unexpectedAnswer(answer)
	}
	return answer, nil
}

// discardStream makes the next request open a new stream. After an error the old one is unusable:
// a late answer may still arrive on it, or the broker may be closing it.
func (s *cacheState) discardStream() {
	abandon(s.stream.stream)
	s.stream = nil
}

// answersCacheRequest reports whether answer has the right type for request and carries the given id.
func answersCacheRequest(answer, request wire.Message, id uint64) bool {
	switch a := answer.(type) {
	case wire.CacheOK:
		_, isPut := request.(wire.CachePut)
		return isPut && a.RequestID == id
	case wire.CacheValue:
		_, isGet := request.(wire.CacheGet)
		return isGet && a.RequestID != nil && *a.RequestID == id
	}
	return false
}
