package model_test

import (
	"cmp"
	"hash/crc32"
	"math"
	"net"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"felix/client/endpoint"
)

// A path gives a world full packets, the default times, a delay and MTU black holes.
type path struct {
	delay      time.Duration
	packetSize int
	// Full packets are lost in that direction for the clients' sockets up to this port. Later sockets get
	// another route, because nothing discovers the MTU of a simulated network.
	narrowUp, narrowDown atomic.Int64
	shortfall            atomic.Int64 // how far below a full packet the hole begins, if not at narrowPacket
	lossPercent          atomic.Int64
}

const (
	fullPacket   = 1400
	narrowPacket = 1250
	everyPort    = math.MaxInt64
)

func (p *path) transport(w *world, addr func() *net.UDPAddr) endpoint.Config {
	return endpoint.Config{PacketSize: p.packetSize, PacketSizeAnywhere: true,
		ListenPacket: func(string, string) (net.PacketConn, error) {
			return pathEnd{w.net.NewEndpoint(addr(), simnet.NodeBiDiLinkSettings{LatencyFunc: p.latency}), p}, nil
		}}
}

// latency wanders a little, so that no two round trips are equal, but keeps the packets in order.
func (p *path) latency(simnet.Packet) time.Duration {
	const cycle = time.Minute
	return p.delay + time.Duration(time.Now().UnixNano())%cycle/1_000_000
}

type pathEnd struct {
	net.PacketConn
	path *path
}

func (e pathEnd) WriteTo(packet []byte, to net.Addr) (int, error) {
	client, narrow := to.(*net.UDPAddr), &e.path.narrowDown
	if client.IP.Equal(brokerAddr.IP) {
		client, narrow = e.LocalAddr().(*net.UDPAddr), &e.path.narrowUp
	}
	most := fullPacket - cmp.Or(e.path.shortfall.Load(), fullPacket-narrowPacket)
	unlucky := int64(crc32.ChecksumIEEE(packet)%100) < e.path.lossPercent.Load() // the bytes are encrypted
	inHole := int64(client.Port) <= narrow.Load()
	if unlucky || inHole && int64(len(packet)) > most {
		return len(packet), nil
	}
	return e.PacketConn.WriteTo(packet, to)
}

// narrow opens a black hole for the sockets that exist now.
func (w *world) narrow(directions ...*atomic.Int64) {
	w.router.mu.Lock()
	defer w.router.mu.Unlock()
	for _, d := range directions {
		d.Store(int64(len(w.router.sockets)))
	}
}
