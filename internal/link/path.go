package link

import (
	"fmt"
	"time"
)

// Path is what a link does to the datagrams of one direction. The zero value forwards every datagram at once.
type Path struct {
	// Delay is the time from the end of sending to the arrival. Jitter is the most by which a delay is longer or shorter,
	// at random. Datagrams still keep their order, as in the queues that cause jitter on real paths. Only Reorder changes
	// the order.
	Delay, Jitter time.Duration
	// Rate is how fast the path sends, in bytes of UDP payload a second, over all clients; 0 = no limit.
	Rate int64
	// Queue is how many bytes may wait because of Rate. 0 means what the path sends in 100 ms, but at least 64 KiB.
	Queue int64
	// Loss is the share of datagrams that get lost, 0 to 1. Burst is the mean number of datagrams that get lost in a
	// row. If Burst is 0, the losses are independent of each other.
	Loss, Burst float64
	// Duplicate is the share of datagrams that arrive twice.
	Duplicate float64
	// Reorder is the share of datagrams that arrive later by ReorderBy, so that the next ones overtake them. If
	// ReorderBy is 0, it is 1 ms.
	Reorder   float64
	ReorderBy time.Duration
	// MaxDatagram is the largest UDP payload that gets through, in bytes; 0 = no limit. Larger datagrams vanish
	// without an error: the path is an MTU black hole.
	MaxDatagram int
}

const (
	defaultReorderBy = time.Millisecond
	defaultQueueTime = 100 * time.Millisecond
	minDefaultQueue  = 64 << 10
	maxQueueTime     = 24 * time.Hour // far below the time at which a time.Duration overflows
)

// withDefaults fills in the defaults. It fails if the path is invalid.
func (p Path) withDefaults() (Path, error) {
	for _, share := range []struct {
		name  string
		value float64
	}{{"loss", p.Loss}, {"duplicate", p.Duplicate}, {"reorder", p.Reorder}} {
		if !(share.value >= 0 && share.value <= 1) { // refuses NaN too
			return p, fmt.Errorf("%s %v: want a share from 0 to 1", share.name, share.value)
		}
	}
	mostLoss := p.Burst / (p.Burst + 1) // with bursts: at least one datagram must arrive between two of them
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
	case p.Burst != 0 && p.Loss > mostLoss:
		return p, fmt.Errorf("loss %v in bursts of %v datagrams: want at most %.3g, or longer bursts",
			p.Loss, p.Burst, mostLoss)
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
		return p, fmt.Errorf("queue of %d bytes: a rate of %d bytes a second takes more than %v for it", p.Queue, p.Rate, maxQueueTime)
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

// Counts is what one direction of a link has done. Received + Duplicated = Forwarded + Dropped() + Held.
type Counts struct {
	Received  uint64 `json:"received"`  // datagrams that came in
	Forwarded uint64 `json:"forwarded"` // datagrams that went out, copies included
	Bytes     uint64 `json:"bytes"`     // of UDP payload that went out

	Lost      uint64 `json:"lost"`       // dropped by Path.Loss
	TooLarge  uint64 `json:"too_large"`  // dropped by Path.MaxDatagram
	QueueFull uint64 `json:"queue_full"` // dropped by Path.Queue, or because the link held 256 MiB
	Cut       uint64 `json:"cut"`        // dropped while the link was cut
	Unsent    uint64 `json:"unsent"`     // the system refused to send them, or had no socket for a new client

	Duplicated uint64 `json:"duplicated"` // copies made
	Reordered  uint64 `json:"reordered"`  // datagrams that another one overtook

	Held         uint64 `json:"held"`            // datagrams on their way now
	MaxQueue     int64  `json:"max_queue_bytes"` // most bytes that waited because of Path.Rate
	DelayNanos   int64  `json:"delay_ns"`        // sum of the times between coming in and going out
	LateNanos    int64  `json:"late_ns"`         // sum of the times by which datagrams left too late
	MaxLateNanos int64  `json:"max_late_ns"`     // the longest of these times
}

// Dropped returns how many datagrams came in and will never go out.
func (c Counts) Dropped() uint64 { return c.Lost + c.TooLarge + c.QueueFull + c.Cut + c.Unsent }
