package frames

import (
	"fmt"
	"sync/atomic"
	"time"
)

// A Watch detects a client that stalls in the middle of a frame. A client is too slow if it
// sends nothing for a whole timeout, or if it falls a whole timeout behind minFrameRate.
//
// The broker calls Look periodically for each client stream. The time between two calls counts
// only if the reader was waiting for the same frame at both. A client may therefore be idle between
// frames, and a publish may wait for room, indefinitely.
type Watch struct {
	lastFrame uint64 // progress.frame at the last check
	lastBytes uint64 // progress.bytes at the last check

	waited   time.Duration // time spent waiting for this frame
	received uint64        // bytes received during waited
	silence  time.Duration // time since the last byte arrived
}

// minFrameRate is the minimum average rate, in bytes per second, at which a client must send a
// frame. It stops a client from keeping a frame unfinished by trickling a byte now and then. At
// this rate a frame of 16 MiB takes 17 minutes.
const minFrameRate = 16 << 10

// progress shows how a partly received frame is advancing. The goroutine that reads the client
// stream updates it around each Read inside a frame, and a Watch samples it.
type progress struct {
	frame atomic.Uint64 // number of the frame being waited for, or noFrame
	bytes atomic.Uint64 // total bytes returned by Reads inside a frame
}

// noFrame means that the reader is not waiting inside a frame. Frames are numbered from 1.
const noFrame = 0

// Look checks r once; elapsed is the time since the previous check. If the client is too slow,
// Look returns the reason for ending its stream. Otherwise it returns "".
func (w *Watch) Look(r *Reader, elapsed, timeout time.Duration) (whyTooSlow string) {
	frame := r.progress.frame.Load()
	bytes := r.progress.bytes.Load()
	stillWaiting := frame != noFrame && frame == w.lastFrame
	if !stillWaiting {
		*w = Watch{lastFrame: frame, lastBytes: bytes}
		return ""
	}

	w.waited += elapsed
	if bytes == w.lastBytes {
		w.silence += elapsed
	} else {
		w.silence = 0
		w.received += bytes - w.lastBytes
		w.lastBytes = bytes
	}

	if w.silence >= timeout {
		return fmt.Sprintf("unfinished frame: nothing came for %v", timeout)
	}
	// Received bytes earn time: with a timeout of 20 s, the first 160 KiB may take 20 s + 10 s.
	earned := time.Duration(w.received) * time.Second / minFrameRate
	if w.waited >= timeout+earned {
		return fmt.Sprintf("unfinished frame: %d bytes in %v, want at least %d a second",
			w.received, w.waited, minFrameRate)
	}
	return ""
}
