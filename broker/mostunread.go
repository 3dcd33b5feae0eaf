package broker

import (
	"cmp"
	"maps"
	"slices"

	"felix/internal/transport"
)

// UnreadAllowance returns how much memory the unread data of a connection may take. It is what a receive
// window takes when it is filled with full packets.
func UnreadAllowance(receiveWindow int64) int64 { return receiveWindow * 3 / 2 }

// CloseMostUnread frees the memory that QUIC holds for unread data. Call it when memory is short. Data
// that came in small pieces takes more than the limits in Config explain; see transport.Conn.UnreadMemory.
//
// It finds the connections that are over their UnreadAllowance. If together they are over by more than
// tolerated bytes, it closes those of the tenant that is furthest over. Connections that have not
// authenticated count as one tenant.
//
// A closed connection still counts until it has ended, so that a second call does not blame another
// tenant for its memory.
func (b *Broker) CloseMostUnread(tolerated int64) {
	over := make(map[string][]*conn) // by tenant
	excess := make(map[string]int64) // by tenant, in bytes
	var total int64
	for _, c := range b.openConns() {
		if n := c.quic.UnreadMemory() - UnreadAllowance(c.quic.ReceiveWindow()); n > 0 {
			tenant := c.tenantName()
			over[tenant] = append(over[tenant], c)
			excess[tenant] += n
			total += n
		}
	}
	if len(over) == 0 || total <= tolerated {
		return
	}
	worst := slices.MaxFunc(slices.Collect(maps.Keys(over)), func(x, y string) int {
		return cmp.Compare(excess[x], excess[y])
	})
	for _, c := range over[worst] {
		c.closeOverLimit(transport.CodeLimit, "max memory for unread data exceeded")
	}
}
