package service

import (
	"net/http"

	"felix/internal/machine/threads"
)

// ThreadUse tells for how long a process has run on one thread and on all, and how often it has switched.
type ThreadUse = threads.Use

// AdaptThreads runs the whole process on one thread while the broker has few clients and more threads would not help, as brokerd does.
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
	return threads.Size{Clients: c.Connections + c.Subscriptions, Messages: s.broker.ReceivedMsgs()}
}

// onAllThreads keeps a page from holding up the messages. It is made in one go, and lists every stream and thousands of ended
// subscriptions. The figures of the process alone are short.
func onAllThreads(page http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("process") {
			defer threads.Borrow()()
		}
		page.ServeHTTP(w, r)
	})
}
