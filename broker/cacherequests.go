package broker

import (
	"encoding/base64"

	"felix/broker/internal/cache"
	"felix/internal/wire"
)

// cachePut executes a cache_put request. A request without an id must be the last on its stream, so
// cachePut returns errFinished to end the stream after the reply.
func (s *clientStream) cachePut(m wire.CachePut) error {
	if r := s.allowed(ActionCacheWrite, m.Scope); r != nil {
		return r
	}
	store := s.conn.broker.cache
	if !store.Registered(m.Scope) {
		s.replies.add(cacheNotFound(m.Scope))
		return nil
	}
	value := m.Value
	if value == nil {
		value = []byte{}
	}
	if !store.Put(cache.Key{Scope: m.Scope, Name: m.Key}, value, m.TTLMs) {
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
	store := s.conn.broker.cache
	if !store.Registered(m.Scope) {
		s.replies.add(cacheNotFound(m.Scope))
		return nil
	}
	value := store.Get(cache.Key{Scope: m.Scope, Name: m.Key})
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
