package link

import (
	"fmt"
	"time"
)

// A Path describes the network conditions that a simulated link applies in one direction. The zero value forwards every
// datagram immediately. For example, a 4 MB/s path with a 20 ms delay and 1 % loss is
//
//	Path{Rate: 4_000_000, Delay: 20 * time.Millisecond, Loss: 0.01}
type Path struct {
	// Delay is the one-way time from the end of transmission to arrival. Jitter is the maximum random deviation from
	// Delay, in either direction. Jitter preserves the order of datagrams, like the queues that cause it on real
	// networks; only Reorder changes the order.
	Delay, Jitter time.Duration
	// Rate is the bandwidth in bytes of UDP payload per second, shared by all clients. Zero means no limit.
	Rate int64
	// Queue is the maximum number of bytes waiting behind the rate limit. Zero means 100 ms worth of Rate, but at least
	// 64 KiB.
	Queue int64
	// Loss is the fraction of datagrams lost, from 0 to 1. Burst is the mean number of consecutive losses. If Burst is
	// zero, losses are independent.
	Loss, Burst float64
	// Duplicate is the fraction of datagrams that arrive twice.
	Duplicate float64
	// Reorder is the fraction of datagrams that are delayed by an extra ReorderBy, so that later datagrams overtake
	// them. A zero ReorderBy means 1 ms.
	Reorder   float64
	ReorderBy time.Duration
	// MaxDatagram is the maximum UDP payload in bytes. Larger datagrams are dropped silently, as by an MTU black hole.
	// Zero means no limit.
	MaxDatagram int
}

const (
	defaultReorderBy = time.Millisecond
	defaultQueueTime = 100 * time.Millisecond
	minDefaultQueue  = 64 << 10
	maxQueueTime     = 24 * time.Hour // far below the time at which a time.Duration overflows
)

// withDefaults validates p and returns a copy with the defaults filled in.
func (p Path) withDefaults() (Path, error) {
	for _, share := range []struct {
		name  string
		value float64
	}{{"loss", p.Loss}, {"duplicate", p.Duplicate}, {"reorder", p.Reorder}} {
		if !(share.value >= 0 && share.value <= 1) { // refuses NaN too
			return p, fmt.Errorf("%s %v: want a share from 0 to 1", share.name, share.value)
		}
	}
	// At least one datagram must get through between two bursts, which limits the loss rate.
	maxLoss := p.Burst / (p.Burst + 1)
	switch {
	case p.Delay < 0:
		return p, fmt.Errorf("delay %v: want at least 0", p.Delay)
	case p.Jitter < 0 || p.Jitter > p.Delay:
		return p, fmt.Errorf("jitter %v: want 0 to the delay of %v", p.Jitter, p.Delay)
	case p.Rate < 0:
		return p, fmt.Errorf("rate of %d bytes a second: want at least 1, or 0 for no limit", p.Rate)
	case p.Queue < 0:
		return p, fmt.Errorf("queue of %d bytes: want at least 0", p.Queue)
	case p.Queue > 0 && p.Rate == 0:
		return p, fmt.Errorf("queue of %d bytes: want a rate too, or nothing waits", p.Queue)
	case p.Burst != 0 && !(p.Burst >= 1): // refuses NaN too
		return p, fmt.Errorf("burst of %v datagrams: want at least 1", p.Burst)
	case p.Burst != 0 && p.Loss == 0:
		return p, fmt.Errorf("burst of %v datagrams: want a loss rate above 0 too", p.Burst)
	case p.Burst != 0 && p.Loss > maxLoss:
		return p, fmt.Errorf("loss %v in bursts of %v datagrams: want at most %.3g, or longer bursts",
			p.Loss, p.Burst, maxLoss)
	case p.ReorderBy < 0:
		return p, fmt.Errorf("reordering by %v: want at least 0", p.ReorderBy)
	case p.MaxDatagram < 0:
		return p, fmt.Errorf("largest datagram of %d bytes: want at least 0", p.MaxDatagram)
	}
	if p.ReorderBy == 0 {
		p.ReorderBy = defaultReorderBy
	}
	if p.Queue == 0 {
		p.Queue = max(minDefaultQueue, int64(float64(p.Rate)*defaultQueueTime.Seconds()))
	}
	if p.Rate > 0 && p.Queue/p.Rate >= int64(maxQueueTime.Seconds()) {
		return p, fmt.Errorf("queue of %d bytes: a rate of %d bytes a second takes more than %v for it",
			p.Queue, p.Rate, maxQueueTime)
	}
	return p, nil
}

// pathsWithDefaults fills in the defaults of both paths of a link. The error says which path is invalid.
func pathsWithDefaults(up, down Path) (Path, Path, error) {
	up, err := up.withDefaults()
	if err != nil {
		return up, down, fmt.Errorf("link to the server: %w", err)
	}
	if down, err = down.withDefaults(); err != nil {
		return up, down, fmt.Errorf("link to the clients: %w", err)
	}
	return up, down, nil
}

// Counts holds the counters for one direction of a link. They always satisfy
//
//	Received + Duplicated == Forwarded + Dropped() + Held
type Counts struct {
	Received  uint64 `json:"received"`  // datagrams received
	Forwarded uint64 `json:"forwarded"` // datagrams sent on, including duplicates
	Bytes     uint64 `json:"bytes"`     // UDP payload bytes sent on

	Lost      uint64 `json:"lost"`       // dropped by Path.Loss
	TooLarge  uint64 `json:"too_large"`  // dropped by Path.MaxDatagram
	QueueFull uint64 `json:"queue_full"` // dropped by Path.Queue, or because the link held 256 MiB
	Cut       uint64 `json:"cut"`        // dropped during an outage; see Link.Cut
	Unsent    uint64 `json:"unsent"`     // the send failed, or no socket could be opened for a new client

	Duplicated uint64 `json:"duplicated"` // copies made
	Reordered  uint64 `json:"reordered"`  // datagrams overtaken by a later datagram

	Held         uint64 `json:"held"`            // datagrams currently in flight
	MaxQueue     int64  `json:"max_queue_bytes"` // peak number of bytes waiting behind Path.Rate
	DelayNanos   int64  `json:"delay_ns"`        // total time from receiving to sending
	LateNanos    int64  `json:"late_ns"`         // total time by which datagrams were sent behind schedule
	MaxLateNanos int64  `json:"max_late_ns"`     // maximum lateness of one datagram
}

// Dropped returns the number of datagrams that were received but will never be forwarded.
func (c Counts) Dropped() uint64 { return c.Lost + c.TooLarge + c.QueueFull + c.Cut + c.Unsent }
