package link

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// txQueueLen is the number of packets that the kernel queues for the device's reader. At 1 Gbit/s, the queue covers a
// pause of 100 ms.
const txQueueLen = 8192

// openTUN creates a TUN device, a virtual network interface whose packets this process reads and writes through a file.
// The device gets its own address, t.near. Packets that the kernel sends to the following address can be read from the
// file. The kernel removes the device when the file is closed.
func openTUN() (*tun, error) {
	const path = "/dev/net/tun"
	fd, err := unix.Open(path, unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	device, err := unix.NewIfreq("felix%d") // the kernel replaces %d with a free number
	if err == nil {
		device.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI) // plain IP packets, without another header
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, device)
	}
	if err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("make a network device: %w", err)
	}
	t := &tun{packets: os.NewFile(uintptr(fd), path)}
	dropCounterPath := filepath.Join("/sys/class/net", device.Name(), "statistics/tx_dropped")
	t.droppedPackets = func() uint64 { // returns 0 if the counter cannot be read
		text, _ := os.ReadFile(dropCounterPath)
		n, _ := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
		return n
	}
	if t.near, err = configure(device.Name()); err != nil {
		_ = t.packets.Close()
		return nil, fmt.Errorf("configure the network device: %w", err)
	}
	return t, nil
}

// configure sets the named device's queue length, assigns it a free address and brings it up. It returns the address.
func configure(name string) (near netip.Addr, err error) {
	if near, err = freeAddr(); err != nil {
		return near, err
	}
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0) // any socket can configure devices
	if err != nil {
		return near, err
	}
	defer func() { _ = unix.Close(socket) }()
	device, err := unix.NewIfreq(name)
	if err != nil {
		return near, err
	}
	device.SetUint32(txQueueLen)
	if err := unix.IoctlIfreq(socket, unix.SIOCSIFTXQLEN, device); err != nil {
		return near, err
	}
	_ = device.SetInet4Addr(near.AsSlice()) // fails only if it is not an IPv4 address
	if err := unix.IoctlIfreq(socket, unix.SIOCSIFADDR, device); err != nil {
		return near, err
	}
	_ = device.SetInet4Addr(net.CIDRMask(30, 32)) // a network of four addresses
	if err := unix.IoctlIfreq(socket, unix.SIOCSIFNETMASK, device); err != nil {
		return near, err
	}
	device.SetUint16(unix.IFF_UP | unix.IFF_RUNNING)
	return near, unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, device)
}

// freeAddr returns a random unused address from 198.18.0.0/15, the range reserved for benchmarks (RFC 2544). The
// address is random because the kernel caches congestion state per destination: with a fixed address, each run would
// start from the state of the previous run.
func freeAddr() (netip.Addr, error) {
	interfaceAddrs, err := net.InterfaceAddrs()
	if err != nil {
		return netip.Addr{}, err
	}
	const (
		maxAttempts = 100
		subnetSize  = 4       // addresses in a /30 subnet
		numSubnets  = 1 << 15 // /30 subnets in a /15 range
	)
	for range maxAttempts {
		// The device gets the subnet's second address. Clients dial the third.
		offset := subnetSize * rand.N(numSubnets)
		near := netip.AddrFrom4([4]byte{198, byte(18 + offset>>16), byte(offset >> 8), byte(offset + 1)})
		used := slices.ContainsFunc(interfaceAddrs, func(a net.Addr) bool {
			network, ok := a.(*net.IPNet)
			return ok && network.Contains(near.AsSlice())
		})
		if !used {
			return near, nil
		}
	}
	return netip.Addr{}, errors.New("other devices use the addresses 198.18.0.0/15")
}
