package probe

import (
	"slices"
	"sync"
	"sync/atomic"
)

// group holds the clients that a Relay serves on one logical stream (topic). It is safe for
// concurrent use.
type group struct {
	mu        sync.Mutex                         // serialises updates of subs
	subs      atomic.Pointer[[]*relaySubscriber] // copy-on-write, so readers need no lock
	publisher atomic.Pointer[stream]             // used only with Echo, where each logical stream has one publisher
}

// subscribers returns the current subscribers. The caller must not modify the slice.
func (g *group) subscribers() []*relaySubscriber {
	if subs := g.subs.Load(); subs != nil {
		return *subs
	}
	return nil
}

func (g *group) add(s *relaySubscriber) {
	g.mu.Lock()
	defer g.mu.Unlock()
	subs := append(slices.Clone(g.subscribers()), s)
	g.subs.Store(&subs)
}

func (g *group) remove(s *relaySubscriber) {
	g.mu.Lock()
	defer g.mu.Unlock()
	subs := slices.Clone(g.subscribers())
	subs = slices.DeleteFunc(subs, func(other *relaySubscriber) bool { return other == s })
	g.subs.Store(&subs)
}

// echoToPublisher writes frames to the group's publisher, if it has one.
func (g *group) echoToPublisher(frames []byte) {
	if p := g.publisher.Load(); p != nil {
		_, _ = (*p).Write(frames) // a publisher that has disconnected is no longer waiting for echoes
	}
}
