package client

import (
	"context"
	"fmt"
	"time"

	"felix/internal/wire"
)

// CachePut stores value under key in one of the broker's key-value caches. scope.Stream is the name of
// the cache. The value expires after ttl, rounded up to milliseconds, or never if ttl is 0.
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

// CacheGet returns the value stored under key. The boolean is false if the key does not exist or has
// expired. CacheGet blocks like CachePut.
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
	conn, err := c.events.firstConn(ctx) // cache requests share a connection with subscriptions
	if err != nil {
		return nil, err
	}
	select {
	case conn.cacheLock <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-conn.cacheLock }()
	if conn.cacheStream == nil {
		if conn.cacheStream, err = c.openStream(ctx, conn.quicConn); err != nil {
			return nil, err
		}
	}
	conn.cacheID++
	request := newRequest(conn.cacheID)
	answer, err := conn.cacheStream.ask(ctx, request)
	if err == nil {
		if answersCacheRequest(answer, request, conn.cacheID) {
			return answer, nil
		}
		err = unexpectedAnswer(answer)
	}
	// Discard the stream: a late answer may still arrive on it, or the broker may be closing it. The
	// next request opens a new stream.
	abandon(conn.cacheStream.stream)
	conn.cacheStream = nil
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return nil, c.orClosed(markLost(err))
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
