package model_test

import (
	"net"
	"sync"
	"sync/atomic"

	"github.com/quic-go/quic-go/testutils/simnet"
)

// router is a simulated network that can be cut, in whole or in part.
type router struct {
	simnet.PerfectRouter
	cut atomic.Bool

	mu       sync.Mutex
	sockets  []socket // of the clients; the port is the index plus 1
	isolated string   // an owner
	frozen   bool
	unread   []simnet.Packet // the socket buffer of the frozen broker
}

type socket struct {
	owner     string
	unplugged bool
}

func (r *router) newAddr(owner string) *net.UDPAddr {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sockets = append(r.sockets, socket{owner: owner})
	return &net.UDPAddr{IP: net.IPv4(192, 0, 2, 2), Port: len(r.sockets)}
}

func (r *router) SendPacket(p simnet.Packet) error {
	const socketBuffer = 100 // packets
	clientAddr := p.To.(*net.UDPAddr)
	toBroker := clientAddr.IP.Equal(brokerAddr.IP)
	if toBroker {
		clientAddr = p.From.(*net.UDPAddr)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch s := r.sockets[clientAddr.Port-1]; {
	case r.cut.Load() || s.unplugged || r.isolated != "" && s.owner == r.isolated:
	case !r.frozen:
		return r.PerfectRouter.SendPacket(p)
	case toBroker && len(r.unread) < socketBuffer:
		r.unread = append(r.unread, p)
	}
	return nil
}

// isolate cuts off all sockets of an owner, also those that it opens meanwhile. The next call ends that.
func (r *router) isolate(owner string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isolated = owner
}

// unplug cuts off for good the sockets that an owner has now, as when a NAT forgets them.
func (r *router) unplug(owner string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.sockets {
		if r.sockets[i].owner == owner {
			r.sockets[i].unplugged = true
		}
	}
}

func (r *router) unplugPort(port int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sockets[port-1].unplugged = true
}

func (r *router) freeze() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.frozen = true
}

func (r *router) thaw() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.unread {
		_ = r.PerfectRouter.SendPacket(p) // a packet may be lost
	}
	r.frozen, r.unread = false, nil
}
