package broker

import (
	"encoding/binary"
)

// A packer copies the small batches of a ring into larger ones, called packs. Kept by itself, a message of 256 B takes three times
// its size, and its buffer has left the processor's cache when the pool hands it out again.
//
// A pack is an ordinary batch, except that it grows while only the ring refers to it. It stays within the limits of a frame that
// a subscription could have joined.
type packer struct {
	maxEvents int    // of a pack; 0 if the limits leave no room for packs
	run       int    // small batches in a row, up to packAfter
	open      *batch // the ring's newest batch, if that is a pack
}

const (
	packBytes     = 8 << 10
	maxPackedTail = packBytes / 7
	// packAfter is the number of small batches in a row after which packing begins. They have taken more than a pack does, so a
	// stream that is quiet or mixes sizes cannot waste much on packs that stay empty.
	packAfter = 32
)

func newPacker(cfg *Config) packer {
	const leastPacks = 16 // in a full ring, because it evicts whole packs
	framesFit := cfg.EventBatchMaxEvents >= packAfter && min(cfg.EventBatchMaxBytes, cfg.MaxFrameBytes) >= packBytes
	if !framesFit || cfg.LogCapacity <= packAfter || min(cfg.RingMaxBytes, cfg.RingMaxBytesTotal) < leastPacks*packBytes {
		return packer{}
	}
	return packer{maxEvents: cfg.EventBatchMaxEvents}
}

// keep takes the next batch of the ring. It returns a reference that the ring must add, to b or to a new pack, or nil if the open
// pack has taken the messages.
func (p *packer) keep(b *batch) (kept *batch) {
	const leastBatches = 8 // in a pack that has maxEvents
	small := len(b.tail) <= maxPackedTail && b.count*leastBatches <= p.maxEvents
	if inReplay := p.open != nil && p.open.refs.Load() > 1; inReplay || !small {
		p.restart()
	}
	if p.run < packAfter {
		p.run++
		b.retain()
		return b
	}
	const room = packBytes - eventHeadBytes
	items := b.tail[countBytes:]
	if p.open == nil || len(p.open.tail)+len(items) > room || p.open.count+b.count > p.maxEvents {
		kept = b.pool.get(room)
		kept.setTail(countBytes, countBytes, 0, 0)
		kept.baseOffset = b.baseOffset
		p.open = kept
	}
	pack := p.open
	size := len(append(pack.tail, items...)) // within pack.buf
	pack.setTail(size, size, pack.count+b.count, pack.payloadSize+b.payloadSize)
	binary.BigEndian.PutUint32(pack.tail, uint32(pack.count))
	pack.seal(pack.baseOffset, b.hasOffset)
	return kept
}

// restart closes the open pack.
func (p *packer) restart() { p.run, p.open = 0, nil }
