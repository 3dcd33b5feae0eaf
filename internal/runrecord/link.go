package runrecord

import (
	"slices"
	"strings"
)

// LinkProcess is the name of the process that carries the network of --link. The CPU time of this process is neither a
// cost of the system nor noise.
const LinkProcess = "link"

// Link is what the network between clients and broker did since the mark.
type Link struct {
	Up   LinkDirection `json:"up"`   // from the clients to the broker
	Down LinkDirection `json:"down"` // from the broker to the clients
}

// LinkDirection is what one direction of a link did.
type LinkDirection struct {
	Datagrams     int64  `json:"datagrams"`     // that came in
	Bytes         int64  `json:"bytes"`         // of UDP payload that went out
	DroppedLoss   int64  `json:"dropped_loss"`  // datagrams dropped at random, as --link asks
	DroppedQueue  int64  `json:"dropped_queue"` // datagrams dropped because the queue was full
	MaxQueueBytes int64  `json:"max_queue_bytes"`
	DelayNs       *int64 `json:"delay_ns"` // mean time that a datagram spent in the link
	LateNs        *int64 `json:"late_ns"`  // mean time by which datagrams left later than --link asks
}

// SlowLinkWarning begins the warnings of a trial whose emulated link had too little processor time.
const SlowLinkWarning = "the link could not keep up"

// LinkWasSlow reports whether the emulated link delayed or dropped more than it was told to.
func (r *Record) LinkWasSlow() bool {
	return slices.ContainsFunc(r.Warnings, func(w string) bool { return strings.HasPrefix(w, SlowLinkWarning) })
}
