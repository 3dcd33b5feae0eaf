package trial

import (
	"net/netip"
	"time"

	"felix/internal/link"
	"felix/internal/optional"
	"felix/internal/runrecord"
)

// This file records what the link, the simulated network of --link, did during the measurement.

// recordLink adds the link's statistics since the warm-up to r, and warns if the link could not keep up with the load.
func (j *judgement) recordLink(r *runrecord.Record) {
	if j.results.link == nil || !j.reachedMeasuring() {
		return
	}
	stats := j.results.link.Link
	r.Link = &runrecord.Link{Up: linkDirection(stats.Up), Down: linkDirection(stats.Down)}
	j.warnIfLinkLate("the broker", r.Link.Up)
	j.warnIfLinkLate("the clients", r.Link.Down)
	quicDrops := j.linkSocketDrops()
	tcpDrops := stats.Unread
	if n := quicDrops + tcpDrops; n > 0 {
		j.warn(runrecord.SlowLinkWarning+": the kernel dropped %d datagrams before the link could read them", n)
	}
}

// linkDirection converts the counters of one direction of the link to the record format.
func linkDirection(c link.Counts) runrecord.LinkDirection {
	d := runrecord.LinkDirection{
		Datagrams:     int64(c.Received),
		Bytes:         int64(c.Bytes),
		DroppedLoss:   int64(c.Lost),
		DroppedQueue:  int64(c.QueueFull),
		MaxQueueBytes: c.MaxQueue,
	}
	if forwarded := int64(c.Forwarded); forwarded > 0 { // the times are means per datagram
		d.DelayNs = new(c.DelayNanos / forwarded)
		d.LateNs = new(c.LateNanos / forwarded)
	}
	return d
}

// warnIfLinkLate warns if a busy machine made the link send datagrams much later than it should.
func (j *judgement) warnIfLinkLate(receiver string, d runrecord.LinkDirection) {
	const (
		minTolerance   = 500 * time.Microsecond
		toleratedShare = 0.1 // of the one-way delay
	)
	oneWayDelay := j.Case.Link.RTT / 2
	tolerance := max(minTolerance, time.Duration(toleratedShare*float64(oneWayDelay)))
	if late := time.Duration(optional.OrZero(d.LateNs)); late > tolerance {
		j.warn(runrecord.SlowLinkWarning+
			": on average it sent datagrams to %s %v too late, so delays are longer than --link says",
			receiver, late.Round(10*time.Microsecond))
	}
}

// linkSocketDrops returns how many datagrams the kernel dropped because a socket of the QUIC link was full. The link's sockets
// are found as the remote addresses of the clients' and the broker's connections.
func (j *judgement) linkSocketDrops() (n uint64) {
	ports := map[uint16]bool{}
	for _, e := range j.ends() {
		if remote, err := netip.ParseAddrPort(e.Final.Remote); err == nil {
			ports[remote.Port()] = true
		}
	}
	for port := range ports {
		n += j.machine.UDP.Drops[int(port)]
	}
	return n
}

// linkDropped returns how many packets sent by the connection end e were dropped by the link, or nil if that is unknown. The
// link counts per client socket, so connections that share a socket also share a count.
func (j *judgement) linkDropped(e *connEnd) *int64 {
	if j.results.link == nil {
		return nil
	}
	byClient := j.results.link.Link.Dropped
	if dropped, ok := byClient[addrOf(e)]; ok { // this end is the client
		return new(int64(dropped.Up))
	}
	if e.peer != nil {
		if dropped, ok := byClient[addrOf(e.peer)]; ok {
			return new(int64(dropped.Down))
		}
	}
	return nil
}

// addrOf returns the local address of e, or the zero value if the address is unknown.
func addrOf(e *connEnd) netip.AddrPort {
	addr, _ := netip.ParseAddrPort(e.Final.Local)
	return addr
}
