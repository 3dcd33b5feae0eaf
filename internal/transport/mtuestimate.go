package transport

import "sync/atomic"

// A packetSizeEstimate infers the size of a full packet from the send calls to one remote address.
//
// With segmentation offload, quic-go passes exactly that size as the segment size. Without it, the
// size is that of the largest datagram. However, path MTU discovery also sends larger probes, which
// may never arrive, so a larger size counts only once it has been sent too often to be a probe.
type packetSizeEstimate struct {
	segment atomic.Uint32 // latest UDP_SEGMENT size; 0 if never set

	// Sizes of datagrams sent without UDP_SEGMENT.
	confirmed      atomic.Uint32 // largest size that was not a probe
	candidate      atomic.Uint32 // a larger size that may still be a probe
	candidateCount atomic.Uint32 // number of datagrams sent with the candidate size
}

// mtuProbeTries is the maximum number of probes that path MTU discovery sends for one packet size. A
// size that is sent more often than that must be one that the path carries.
const mtuProbeTries = 3

// bytes returns the size of a full packet, or 0 if none has been sent.
func (e *packetSizeEstimate) bytes() int {
	if segment := e.segment.Load(); segment > 0 {
		return int(segment)
	}
	return int(e.confirmed.Load())
}

// observeSegmented records the segment size of a send call.
func (e *packetSizeEstimate) observeSegmented(segment uint32) {
	if e.segment.Load() != segment {
		e.segment.Store(segment)
	}
}

// observeUnsegmented records the size of a datagram that was sent without a segment size.
func (e *packetSizeEstimate) observeUnsegmented(size uint32) {
	confirmed := e.confirmed.Load()
	if size <= confirmed || size < minPacketSize {
		return // nothing new, or not a full packet
	}
	if confirmed == 0 { // trust the first full packet at once, because quic-go never reduces the size
		e.confirmed.Store(size)
		return
	}
	if e.candidate.Load() != size {
		e.candidate.Store(size)
		e.candidateCount.Store(1)
		return
	}
	if e.candidateCount.Add(1) > mtuProbeTries {
		e.confirmed.Store(size)
	}
}
