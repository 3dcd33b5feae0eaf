package broker

import (
	"cmp"
	"maps"
	"slices"

	"felix/internal/transport"
)

// Flow control limits the bytes that QUIC keeps for the broker to read, but not the memory that they
// take. quic-go stores each piece of a stream by itself. A piece of 128 bytes takes a buffer of 1,452,
// and a piece of one byte takes an entry in a map. The broker cannot see the pieces. It can only
// notice that the process has too much memory, and close the connections that may be the cause.

const (
	// maxUnreadCost is the most memory that one unread byte takes, rounded up.
	maxUnreadCost = 128
	// packetOverhead is what a packet carries besides stream data, rounded up: headers, acks and the
	// tag of its encryption.
	packetOverhead = 64
)

// CloseMostUnread frees the memory that QUIC holds for unread data. Call it when the process uses more
// memory than the limits in Config explain.
//
// It finds the connections that pile up unread data, and closes those of the tenant with the most.
// Connections that have not authenticated count as one tenant.
//
// A closed connection still counts until it has ended, so that a second call does not blame another
// tenant for its memory.
func (b *Broker) CloseMostUnread() {
	suspects := make(map[string][]*conn) // by tenant
	unread := make(map[string]int64)     // by tenant
	for _, c := range b.openConns() {
		if n := c.estimateUnread(); c.pilesUp(n) {
			tenant := c.tenantName()
			suspects[tenant] = append(suspects[tenant], c)
			unread[tenant] += n
		}
	}
	if len(suspects) == 0 {
		return
	}
	worst := slices.MaxFunc(slices.Collect(maps.Keys(suspects)), func(x, y string) int {
		return cmp.Compare(unread[x], unread[y])
	})
	for _, c := range suspects[worst] {
		c.closeOverLimit(transport.CodeLimit, "max memory for unread data exceeded")
	}
}

// pilesUp reports whether the connection may be closed for its unread bytes. In doubt it is not: ordinary
// publishers have unread data too, and a hostile client must not be able to get them closed.
func (c *conn) pilesUp(unread int64) bool {
	if c.waitingPublishes.Load() > 0 {
		return false // the broker itself has stopped reading, to slow the publisher down
	}
	if unread <= c.bytesRead.Load() {
		return false // most of its data was read, so the client is only ahead of the broker
	}
	return unread*maxUnreadCost > c.quic.ReceiveWindow()
}

// estimateUnread returns roughly how many bytes of stream data have arrived but have not been read. The
// error grows with the number of packets, and the result can be negative.
func (c *conn) estimateUnread() int64 {
	stats := c.quic.ConnectionStats()
	arrived := int64(stats.BytesReceived) - packetOverhead*int64(stats.PacketsReceived)
	return arrived - c.bytesRead.Load()
}
