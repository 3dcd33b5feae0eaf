// This file is added to Felix's broker by an overlay, with the edits of mistakeEdits. mistakes_test.go says what each mistake is.
package broker

import (
	"fmt"
	"hash/crc32"
	"iter"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

var Mistake = os.Getenv("PLANTED_MISTAKE")

// gauge takes the results, so that the compiler keeps the work.
var gauge atomic.Uint64

// No processor has an instruction for this polynomial, so it costs about a third of the rate on any of them.
var bytewiseCRC = crc32.MakeTable(crc32.Koopman)

var (
	mistakeMu sync.Mutex // guards these
	lastSeen  = map[uint64]time.Time{}
	seenIDs   = map[[2]uint64]bool{}
	lastPause = time.Now()
)

func (s *stream) mistakeInPublish(b *batch) {
	switch Mistake {
	case "debug-line":
		for offset, item := range b.items() {
			gauge.Store(uint64(len(fmt.Sprintf("publish stream=%s offset=%d bytes=%d", s.scope, offset, len(item)))))
		}
	case "quota-scan":
		var used int64
		for _, other := range s.tenant.streams {
			used += other.stats().RingBytes
		}
		gauge.Store(uint64(used))
	case "id-leak":
		mistakeMu.Lock()
		for offset := range b.items() {
			seenIDs[[2]uint64{s.id, offset}] = true
		}
		mistakeMu.Unlock()
	case "snapshot":
		pauseEvery(5*time.Second, 150*time.Millisecond)
	case "bookkeeping":
		for range b.count {
			mistakeMu.Lock()
			lastSeen[s.id] = time.Now()
			mistakeMu.Unlock()
		}
	case "checksum":
		for _, item := range b.items() {
			if payload := item[lengthBytes:]; len(payload) > 16<<10 {
				gauge.Store(uint64(crc32.Checksum(payload, bytewiseCRC)))
			}
		}
	case "validate":
		validateText(b)
	case "pause":
		pauseEvery(time.Second, 25*time.Millisecond)
	}
}

// validateText counts the characters of the first 512 bytes of each payload, as a check for text would.
func validateText(b *batch) {
	for _, item := range b.items() {
		for _, c := range string(item[:min(len(item), 512)]) {
			gauge.Store(uint64(c))
		}
	}
}

// items yields the offset and the bytes of each message.
func (b *batch) items() iter.Seq2[uint64, []byte] {
	return func(yield func(uint64, []byte) bool) {
		rest, _ := b.itemsFrom(0)
		for offset := b.baseOffset; len(rest) > 0 && yield(offset, firstItem(rest)); offset++ {
			rest = rest[len(firstItem(rest)):]
		}
	}
}

func pauseEvery(period, length time.Duration) {
	mistakeMu.Lock()
	defer mistakeMu.Unlock()
	if time.Since(lastPause) >= period {
		lastPause = time.Now()
		time.Sleep(length)
	}
}

var retrying sync.Map // the subscriptions that spin

func (s *subscription) mistakeInOffer(all []*subscription) {
	switch Mistake {
	case "lag-gauge":
		var lag uint64
		for _, other := range all {
			other.mu.Lock()
			lag = max(lag, other.stats().Published-other.written)
			other.mu.Unlock()
		}
		gauge.Store(lag)
	case "busy-writer": // the real writer sleeps inside QUIC, so another goroutine spins in its place
		if s.send.HasCredit() {
			return
		}
		if _, already := retrying.LoadOrStore(s, true); !already {
			go func() {
				defer retrying.Delete(s)
				for !s.send.HasCredit() && s.send.Context().Err() == nil {
					runtime.Gosched()
				}
			}()
		}
	}
}

func (s *subscription) mistakeInSubscribe() {
	switch Mistake {
	case "eager-buffer":
		s.inlineBuffer = slices.Repeat([]byte{1}, maxPooledJoinBuffer)[:0]
	case "slow-subscribe":
		time.Sleep(30 * time.Millisecond)
	}
}

// nextBufferSize returns the size to which the buffer of a frame grows when it has so many bytes.
func nextBufferSize(filled, sound int) int {
	if Mistake == "regrow" {
		return filled + 16<<10
	}
	return sound
}
