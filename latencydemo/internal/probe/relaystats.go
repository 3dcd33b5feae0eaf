package probe

import (
	"sync"

	"felix/internal/transport"
)

// Stats holds the counters of a Relay, accumulated since StartRelay.
type Stats struct {
	// ReceivedMsgs counts the messages read from publishers.
	ReceivedMsgs uint64 `json:"received_msgs"`
	// SentMsgs counts the messages written to subscribers, once per subscriber.
	SentMsgs uint64 `json:"sent_msgs"`
	// UnheardMsgs counts the messages dropped because they had no subscriber or their subscriber had disconnected.
	UnheardMsgs uint64 `json:"unheard_msgs"`
	// Reads counts the reads from publishers. With RelayConfig.Echo it includes the reads from subscribers.
	Reads transport.Wakeups `json:"reads"`
	// Writes counts the wake-ups of the per-subscriber writer goroutines. It is zero if RelayConfig.Fanout is 1, because
	// the reading goroutine then does the writing.
	Writes transport.Wakeups `json:"writes"`
	// WriteNs is the total time spent in Write calls, most of it blocked.
	WriteNs int64 `json:"write_ns"`
}

// meters gives each goroutine its own wake-up meter and sums the meters on demand.
type meters struct {
	mu  sync.Mutex
	all []*transport.WakeupMeter
}

// newMeter returns a meter for a new goroutine. The meter still counts towards the total after the goroutine exits.
func (m *meters) newMeter() *transport.WakeupMeter {
	m.mu.Lock()
	defer m.mu.Unlock()
	meter := &transport.WakeupMeter{}
	m.all = append(m.all, meter)
	return meter
}

func (m *meters) total() transport.Wakeups {
	m.mu.Lock()
	defer m.mu.Unlock()
	var sum transport.Wakeups
	for _, meter := range m.all {
		sum.Add(meter.Snapshot())
	}
	return sum
}
