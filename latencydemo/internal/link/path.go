package link

import (
	"fmt"
	"math"
	"time"
)

// A Path describes the network conditions that a simulated link applies in one direction. The zero value forwards every
// datagram immediately. For example, a 4 MB/s path with a 20 ms delay and 1 % loss is
//
//	Path{Rate: 4_000_000, Delay: 20 * time.Millisecond, Loss: 0.01}
type Path struct {
	// Delay is the one-way time from the end of transmission to arrival.
	Delay time.Duration
	// Jitter is the maximum random deviation from Delay, in either direction. It preserves the order
	// of datagrams, like the queues that cause it on real networks; only Reorder changes the order.
	Jitter time.Duration

	// Rate is the bandwidth in bytes of UDP payload per second, shared by all clients. Zero means no
	// limit.
	Rate int64
	// Queue is the maximum number of bytes waiting behind the rate limit. Zero means 100 ms worth of
	// Rate, but at least 64 KiB.
	Queue int64

	// Loss is the fraction of datagrams lost, from 0 to 1.
	Loss float64
	// Burst is the mean number of consecutive losses, unless the sender pauses. Zero means that losses are independent.
	Burst float64

	// Duplicate is the fraction of datagrams that arrive twice.
	Duplicate float64
	// Reorder is the fraction of datagrams that are held back, so that later ones overtake them.
	Reorder float64

	// MaxDatagram is the maximum UDP payload in bytes. Larger datagrams are dropped silently, as by an
	// MTU black hole. Zero means no limit.
	MaxDatagram int
}

const (
	reorderBy        = time.Millisecond // the extra delay of a datagram that is held back
	defaultQueueTime = 100 * time.Millisecond
	minDefaultQueue  = 64 << 10
	maxQueueTime     = 24 * time.Hour // far below the time at which a time.Duration overflows
)

// pathsWithDefaults fills in the defaults of both paths of a link. The error says which path is invalid.
func pathsWithDefaults(up, down Path) (Path, Path, error) {
	up, err := up.withDefaults()
	if err != nil {
		return up, down, fmt.Errorf("link to the server: %w", err)
	}
	down, err = down.withDefaults()
	if err != nil {
		return up, down, fmt.Errorf("link to the clients: %w", err)
	}
	return up, down, nil
}

// withDefaults validates p and returns a copy with the defaults filled in.
func (p Path) withDefaults() (Path, error) {
	if err := p.validate(); err != nil {
		return p, err
	}
	if p.Queue == 0 {
		queueBytes := int64(float64(p.Rate) * defaultQueueTime.Seconds())
		p.Queue = max(minDefaultQueue, queueBytes)
	}
	return p, p.checkQueueTime()
}

// validate returns an error for the first field that is out of range or contradicts another field.
func (p Path) validate() error {
	// At least one datagram must get through between two bursts, so bursts of 3 lose at most 3 in 4.
	maxBurstLoss := p.Burst / (p.Burst + 1)
	hasBursts := p.Burst != 0

	switch {
	case !isFraction(p.Loss):
		return fmt.Errorf("loss %v: want a share from 0 to 1", p.Loss)
	case !isFraction(p.Duplicate):
		return fmt.Errorf("duplicate %v: want a share from 0 to 1", p.Duplicate)
	case !isFraction(p.Reorder):
		return fmt.Errorf("reorder %v: want a share from 0 to 1", p.Reorder)

	case p.Delay < 0:
		return fmt.Errorf("delay %v: want at least 0", p.Delay)
	case p.Jitter < 0 || p.Jitter > p.Delay:
		return fmt.Errorf("jitter %v: want 0 to the delay of %v", p.Jitter, p.Delay)

	case p.Rate < 0:
		return fmt.Errorf("rate of %d bytes per second: want at least 1, or 0 for no limit", p.Rate)
	case p.Queue < 0:
		return fmt.Errorf("queue of %d bytes: want at least 0", p.Queue)
	case p.Queue > 0 && p.Rate == 0:
		return fmt.Errorf("queue of %d bytes: want a rate too, or nothing waits", p.Queue)

	case hasBursts && (p.Burst < 1 || math.IsNaN(p.Burst)):
		return fmt.Errorf("burst of %v datagrams: want at least 1", p.Burst)
	case hasBursts && p.Loss == 0:
		return fmt.Errorf("burst of %v datagrams: want a loss rate above 0 too", p.Burst)
	case hasBursts && p.Loss > maxBurstLoss:
		return fmt.Errorf("loss %v in bursts of %v datagrams: want at most %.3g, or longer bursts",
			p.Loss, p.Burst, maxBurstLoss)

	case p.MaxDatagram < 0:
		return fmt.Errorf("largest datagram of %d bytes: want at least 0", p.MaxDatagram)
	}
	return nil
}

// isFraction reports whether v is between 0 and 1, inclusive. It is false for NaN.
func isFraction(v float64) bool { return v >= 0 && v <= 1 }

// checkQueueTime returns an error if a full queue would take maxQueueTime or longer to drain.
func (p Path) checkQueueTime() error {
	if p.Rate == 0 {
		return nil
	}
	drainSeconds := p.Queue / p.Rate
	if drainSeconds >= int64(maxQueueTime.Seconds()) {
		return fmt.Errorf("queue of %d bytes: at %d bytes per second, it takes more than %v to drain",
			p.Queue, p.Rate, maxQueueTime)
	}
	return nil
}
