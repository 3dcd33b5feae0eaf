package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"syscall"
)

// resolveAddr resolves "host:port" to a UDP address. Like net.Dial, it prefers IPv4.
func resolveAddr(ctx context.Context, addr string) (*net.UDPAddr, error) {
	if ap, err := netip.ParseAddrPort(addr); err == nil {
		return udpAddr(ap.Addr(), ap.Port()), nil
	}
	host, service, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil || port == 0 {
		return nil, fmt.Errorf("port %q: want 1 to 65535", service)
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	chosen := ips[0] // LookupNetIP returns at least one
	for _, ip := range ips {
		if ip.Unmap().Is4() {
			chosen = ip
			break
		}
	}
	return udpAddr(chosen, uint16(port)), nil
}

// udpAddr builds a net.UDPAddr. IPv4 addresses use the 16-byte form, as with net.ParseIP, because
// simulated networks compare addresses byte by byte.
func udpAddr(ip netip.Addr, port uint16) *net.UDPAddr {
	ip = ip.Unmap()
	return &net.UDPAddr{IP: net.IP(ip.AsSlice()).To16(), Port: int(port), Zone: ip.Zone()}
}

// localFor returns the local address that the kernel would use to reach remote, with port 0. With the
// socket bound to that address, a connection knows its own address as the peer sees it, and the kernel
// need not report the address with every packet.
//
// If there is no route, localFor returns the wildcard address. It fails only if too many files are
// open.
func localFor(remote *net.UDPAddr, cfg Config) (string, error) {
	if cfg.ListenPacket != nil {
		return ":0", nil // simulated networks have their own routes
	}
	// Connecting a UDP socket sends no packet; the kernel only looks up the route.
	route, err := net.DialUDP("udp", nil, remote)
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		return "", fmt.Errorf("open udp socket: %w", err)
	}
	if err == nil {
		defer func() { _ = route.Close() }()
		if local, ok := route.LocalAddr().(*net.UDPAddr); ok {
			return (&net.UDPAddr{IP: local.IP, Zone: local.Zone}).String(), nil
		}
	}
	if remote.IP.To4() != nil {
		return "0.0.0.0:0", nil
	}
	return "[::]:0", nil
}

// addrPort converts an address to a comparable key. An IPv4 address and its IPv4-mapped IPv6 form have the
// same key.
func addrPort(addr net.Addr) netip.AddrPort {
	udp, ok := addr.(*net.UDPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	ap := udp.AddrPort()
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
}
