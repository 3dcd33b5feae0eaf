package measure

import (
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/judge/causes"
)

// Pulse notes when messages reach their end, at any of the clients of a process. It is safe for concurrent use, and nil notes nothing.
type Pulse struct {
	lastAt atomic.Int64 // a copy, which spares most calls the lock

	mu    sync.Mutex
	beats Beats
}

// Beats is what a Pulse has noted so far, to the millisecond.
type Beats struct {
	LastAt int64 `json:"last_at"` // 0 before the first
	// Gap is the latest time between two of them, unless a longer one has ended within gapMemory before.
	Gap causes.Span `json:"gap"`
}

// gapMemory gives those who poll a Pulse the time to see a gap.
const gapMemory = int64(250 * time.Millisecond)

// Beat notes that a new message has reached its end at the given time.
func (p *Pulse) Beat(at int64) {
	const resolution = int64(time.Millisecond)
	if p == nil || at-p.lastAt.Load() < resolution {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	b := &p.beats
	if gap := (causes.Span{From: b.LastAt, To: at}); b.LastAt != 0 && (gap.Length() >= b.Gap.Length() || at-b.Gap.To > gapMemory) {
		b.Gap = gap
	}
	b.LastAt = max(b.LastAt, at)
	p.lastAt.Store(b.LastAt)
}

// Beats returns what has been noted so far.
func (p *Pulse) Beats() Beats {
	if p == nil {
		return Beats{}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.beats
}
