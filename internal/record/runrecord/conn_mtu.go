package runrecord

import (
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
)

// IsMTU reports whether a packet size that c has recorded, at its end or in a sample, is the MTU. Otherwise it is a lower bound.
//
// quic-go tells its packet size only as the segment size of a send call. Without segmentation offload, the size is that of the
// largest packets that were sent, and small messages never fill one.
func (r *Record) IsMTU(c *Conn, bytes int64) bool {
	const endOfDiscovery = 1452 - 21 // quic-go sends no more than the first, and stops probing within the second
	if c.TCP != nil || bytes >= endOfDiscovery || optional.OrZero(r.SocketOf(c).GSO) {
		return true
	}
	fixedSize := r.Config.Transport["mtu_discovery"].Value == false
	return fixedSize && r.HasSettingsOf(c)
}

// KnownMTU returns the MTU at the end of c, or nil if the record has no more than a lower bound.
func (r *Record) KnownMTU(c *Conn) *int {
	if c.MTUBytes == nil || !r.IsMTU(c, int64(*c.MTUBytes)) {
		return nil
	}
	return c.MTUBytes
}

// SocketOf describes the UDP socket of c. It is the zero value if the record does not.
func (r *Record) SocketOf(c *Conn) Socket {
	for _, s := range r.Config.Sockets {
		if s.Process == c.Process && s.Role == c.Role {
			return s
		}
	}
	return Socket{}
}

// HasSettingsOf reports whether r.Config and r.Env apply to c. They do not to a broker that the user has started.
func (r *Record) HasSettingsOf(c *Conn) bool {
	return c.Role != RoleBroker || r.Case.Topology != workload.TopologyExternal
}
