package link

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"

	"felix/internal/alarm"
)

// A Device is a virtual (TUN) network device that imposes the delay, rate limit and loss of a simulated link on TCP
// connections from this machine to itself. The kernel's own TCP runs at both ends.
//
// A server listens on the address Near, and its clients dial the address Far. The kernel routes packets for Far to the
// device, which delays them and hands them back with source and destination swapped:
//
//	kernel --(Near to Far)--> Device --(Far to Near)--> kernel
//
// The device disappears when it is closed or its process exits for any reason.
type Device struct {
	tun            *tun
	up, down       *line          // delay queues towards the server and towards the clients
	reader         sync.WaitGroup // the goroutine that runs read
	droppedAtReset atomic.Uint64  // value of tun.droppedPackets at the last Reset
}

// tun is the kernel's side of a Device.
type tun struct {
	near           netip.Addr    // address of the device
	packets        *os.File      // a read returns one packet sent to Far; a write delivers one packet to Near
	droppedPackets func() uint64 // counts packets that the kernel dropped because they were not read in time
}

// udpHeaderBytes is the combined length of the IPv4 and UDP headers. Path.Rate counts only UDP payload, so the same number
// of bytes is exempted from every TCP packet. TCP and UDP packets of equal length then take equally long.
const udpHeaderBytes = 28

// CheckDevice returns an error if this process cannot open a Device. Opening one requires Linux, and usually root.
func CheckDevice() error {
	t, err := openTUN()
	if err != nil {
		return err
	}
	return t.packets.Close()
}

// OpenDevice creates a Device. The path up leads from the clients to the server, and the path down leads back. The seed
// determines all random decisions.
func OpenDevice(up, down Path, seed uint64) (*Device, error) {
	up, down, err := pathsWithDefaults(up, down)
	if err != nil {
		return nil, err
	}
	t, err := openTUN()
	if err != nil {
		return nil, err
	}
	d := &Device{tun: t}
	d.up = startLine(newModel(up, seed, upDirection), alarm.New(), wakeLatency, d.deliver)
	d.down = startLine(newModel(down, seed, downDirection), alarm.New(), wakeLatency, d.deliver)
	d.up.headerBytes, d.down.headerBytes = udpHeaderBytes, udpHeaderBytes
	d.reader.Go(d.read)
	return d, nil
}

// Near returns the address at which a server must listen.
func (d *Device) Near() netip.Addr { return d.tun.near }

// Far returns the address that clients must dial in place of Near.
func (d *Device) Far() netip.Addr { return d.tun.near.Next() }

// read feeds packets from the kernel into the delay queues until the device is gone. It discards everything except TCP
// over IPv4.
func (d *Device) read() {
	buf := make([]byte, maxUDP)
	serverPorts := map[uint16]bool{} // ports that clients have dialled; packets for other ports are for clients
	for {
		n, err := d.tun.packets.Read(buf)
		if err != nil {
			return // the device was closed, or somebody deleted it
		}
		packet := buf[:n]
		port, opensConn, ok := swapAddresses(packet)
		if !ok {
			continue
		}
		if opensConn {
			serverPorts[port] = true
		}
		direction := d.down
		if serverPorts[port] {
			direction = d.up
		}
		direction.take(packet, 0, 0, nil) // one unsegmented packet, received just now
	}
}

// swapAddresses swaps the source and destination IP addresses of a TCP packet in place. The checksums stay valid,
// because they are order-independent sums. It returns the destination port and whether the packet opens a connection.
// If the packet is not TCP over IPv4, ok is false and the packet is unchanged.
func swapAddresses(packet []byte) (port uint16, opensConn, ok bool) {
	const (
		version4, protocolTCP = 4, 6
		syn, ack              = 0x02, 0x10 // TCP flags; SYN without ACK opens a connection
		minHeader             = 20         // minimum length of both the IPv4 and the TCP header
		addrLen               = 4

		protocolOffset, srcAddrOffset, dstAddrOffset = 9, 12, 16 // in the IPv4 header
		dstPortOffset, flagsOffset                   = 2, 13     // in the TCP header
	)
	if len(packet) < minHeader || packet[0]>>4 != version4 || packet[protocolOffset] != protocolTCP {
		return 0, false, false
	}
	ipHeader := int(packet[0]&0x0f) * 4 // the header length is given in 32-bit words
	if ipHeader < minHeader || len(packet) < ipHeader+minHeader {
		return 0, false, false
	}
	src, dst := packet[srcAddrOffset:], packet[dstAddrOffset:]
	for i := range addrLen {
		src[i], dst[i] = dst[i], src[i]
	}
	segment := packet[ipHeader:]
	port = binary.BigEndian.Uint16(segment[dstPortOffset:])
	opensConn = segment[flagsOffset]&(syn|ack) == syn
	return port, opensConn, true
}

// deliver writes packets back to the kernel and returns the number that the kernel accepted.
func (d *Device) deliver(packets []datagram) (accepted int) {
	for _, p := range packets {
		if _, err := d.tun.packets.Write(p.data); err == nil {
			accepted++
		}
	}
	return accepted
}

// Stats returns the counters since the device was opened or last reset.
func (d *Device) Stats() Stats {
	return Stats{Up: d.up.stats(), Down: d.down.stats(), Unread: d.tun.droppedPackets() - d.droppedAtReset.Load()}
}

// Reset zeroes the counters. Packets still in flight are counted as received.
func (d *Device) Reset() {
	d.up.reset()
	d.down.reset()
	d.droppedAtReset.Store(d.tun.droppedPackets())
}

// Close removes the device. Packets in flight are discarded.
func (d *Device) Close() error {
	d.up.close()
	d.down.close()
	err := d.tun.packets.Close()
	d.reader.Wait()
	if err != nil {
		return fmt.Errorf("link: %w", err)
	}
	return nil
}
