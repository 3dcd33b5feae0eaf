package service

import "felix/internal/machine/threads"

// ThreadUse tells for how long a process has run on one thread and on all, and how often it has switched.
type ThreadUse = threads.Use

// AdaptThreads runs the whole process on one thread while the broker is small and more threads would not help, as brokerd does.
// That shortens the latency under a light load. Call stop to restore Go's default GOMAXPROCS.
//
// It does nothing if the variable GOMAXPROCS or the setting core_shards is set.
func (s *Service) AdaptThreads() (stop func()) {
	if s.opts.Broker.CoreShards > 0 {
		return func() {}
	}
	return threads.Adapt(s.size)
}

func (s *Service) size() threads.Size {
	c := s.broker.Clients()
	return threads.Size{
		Clients:  c.Connections + c.Subscriptions,
		Entries:  c.EndedSubscriptions + len(s.opts.Broker.Streams),
		Messages: s.broker.ReceivedMsgs(),
	}
}
