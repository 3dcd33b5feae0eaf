package broker

import (
	"fmt"
	"sync/atomic"
	"time"
)

// minFrameRate is the minimum average rate, in bytes per second, at which a client must send a
// frame. It stops a client from keeping a frame unfinished by trickling a byte now and then. At
// this rate a frame of 16 MiB takes 17 minutes.
const minFrameRate = 16 << 10

// progress shows how a partly received frame is advancing. The goroutine that reads the client
// stream updates it around each Read inside a frame, and Broker.watch samples it.
type progress struct {
	frame atomic.Uint64 // number of the frame being waited for, or 0 if none
	bytes atomic.Uint64 // total bytes returned by Reads inside a frame
}

// A frameWatch detects a client that stalls in the middle of a frame. Broker.watch checks each client
// stream periodically. The time between two checks counts only if the reader was waiting for the same frame
// at both. A client may therefore be idle between frames, and a publish may wait for room, indefinitely.
type frameWatch struct {
	frame    uint64        // progress.frame at the last check
	bytes    uint64        // progress.bytes at the last check
	quiet    time.Duration // time since the last byte arrived
	waited   time.Duration // time spent waiting for this frame
	received uint64        // bytes received during waited
}

// look performs one check; elapsed is the time since the previous check. If the client is too slow,
// look returns the reason for ending its stream. Otherwise it returns "".
func (w *frameWatch) look(p *progress, elapsed, timeout time.Duration) string {
	frame, bytes := p.frame.Load(), p.bytes.Load()
	if frame == 0 || frame != w.frame {
		*w = frameWatch{frame: frame, bytes: bytes}
		return ""
	}
	w.waited += elapsed
	w.quiet += elapsed
	if bytes != w.bytes {
		w.received += bytes - w.bytes
		w.bytes, w.quiet = bytes, 0
	}
	allowed := timeout + time.Duration(w.received)*time.Second/minFrameRate
	switch {
	case w.quiet >= timeout:
		return fmt.Sprintf("unfinished frame: nothing came for %v", timeout)
	case w.waited >= allowed:
		return fmt.Sprintf("unfinished frame: %d bytes in %v, want at least %d a second", w.received, w.waited, minFrameRate)
	}
	return ""
}
