package service

import "felix/internal/machine/threads"

// ThreadUse tells for how long a process has run on one thread and on all, and how often it has switched.
type ThreadUse = threads.Use

// AdaptThreads runs the whole process on one thread while that has time to spare, and on all as soon as it has not, as brokerd does.
// That shortens the latency under a light load. Call stop to restore Go's default GOMAXPROCS.
//
// It does nothing if the variable GOMAXPROCS or the setting core_shards is set.
func (s *Service) AdaptThreads() (stop func()) {
	if s.opts.Broker.CoreShards > 0 {
		return func() {}
	}
	return threads.Adapt()
}
