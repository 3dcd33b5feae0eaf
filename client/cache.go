package client

import (
	"context"
	"fmt"
	"time"

	"felix/internal/wire"
)

// CachePut stores a value in the cache that scope.Stream names. The value expires after ttl,
// rounded up to milliseconds. If ttl is 0, it never expires.
//
// CachePut blocks until the broker answers or ctx is done. A Client sends one cache request at a
// time. If the broker refuses the request, the error is a *BrokerError.
func (c *Client) CachePut(ctx context.Context, scope wire.Scope, key string, value []byte, ttl time.Duration) error {
	if ttl < 0 {
		return fmt.Errorf("cache put %s: ttl of %v: want 0 or more", scope, ttl)
	}
	put := wire.CachePut{Scope: scope, Key: key, Value: value}
	if ttl > 0 {
		roundedUp := uint64((ttl + time.Millisecond - 1) / time.Millisecond)
		put.TTLMs = &roundedUp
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

// CacheGet returns the value of a key. It returns false if the key does not exist or has expired.
// It blocks like CachePut.
func (c *Client) CacheGet(ctx context.Context, scope wire.Scope, key string) ([]byte, bool, error) {
	answer, err := c.cacheRequest(ctx, func(id uint64) wire.Message {
		return wire.CacheGet{Scope: scope, Key: key, RequestID: &id}
	})
	if err != nil {
		return nil, false, fmt.Errorf("cache get %s: %w", scope, err)
	}
	value := answer.(wire.CacheValue).Value
	return value, value != nil, nil
}

// cacheRequest sends one request and returns the broker's answer: a CacheOK for a CachePut, and a
// CacheValue for a CacheGet. newRequest returns the request with the given id.
func (c *Client) cacheRequest(ctx context.Context, newRequest func(id uint64) wire.Message) (wire.Message, error) {
	e, err := c.events.firstConn(ctx) // cache requests share a connection with subscriptions
	if err != nil {
		return nil, err
	}
	select {
	case e.cacheLock <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-e.cacheLock }()
	if e.cacheStream == nil {
		if e.cacheStream, err = c.openStream(ctx, e.quicConn); err != nil {
			return nil, err
		}
	}
	e.cacheID++
	request := newRequest(e.cacheID)
	answer, err := e.cacheStream.ask(ctx, request)
	if err == nil {
		if answersCacheRequest(answer, request, e.cacheID) {
			return answer, nil
		}
		err = unexpectedAnswer(answer)
	}
	// The answer may still arrive, or the broker may be closing the stream. So the next request gets
	// a new stream.
	abandon(e.cacheStream.stream)
	e.cacheStream = nil
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return nil, c.orClosed(markLost(err))
}

// answersCacheRequest reports whether the answer has the type and the id that fit the request.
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
