package netstat

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strconv"

	kernel "github.com/prometheus/procfs"

	"felix/internal/machine/procfs"
	"felix/internal/small/optional"
)

// UDP is a snapshot of the kernel's UDP counters, which reveal datagrams lost on this machine. The
// counters cover the whole network namespace, IPv4 and IPv6 combined. A counter is nil if the system
// does not report it. If the counters cannot be read at all, Unavailable gives the reason.
type UDP struct {
	InDatagrams  *uint64 `json:"in_datagrams"`
	OutDatagrams *uint64 `json:"out_datagrams"`
	InErrors     *uint64 `json:"in_errors"`
	RcvbufErrors *uint64 `json:"rcvbuf_errors"` // dropped, because a socket's receive buffer was full
	SndbufErrors *uint64 `json:"sndbuf_errors"`

	// Drops counts, per local port, the datagrams dropped because a socket's receive buffer was full.
	// Only ports with an open socket are listed.
	Drops map[int]uint64 `json:"drops,omitempty"`

	Unavailable string `json:"unavailable,omitempty"`
}

// ReadUDP takes a snapshot of the counters. Use Sub to get the change between two snapshots.
func ReadUDP() UDP {
	if runtime.GOOS != "linux" {
		return UDP{Unavailable: procfs.OnlyLinux}
	}
	return readUDP("/")
}

// Sub returns the change from the earlier snapshot, before, to u. A counter that went backwards is
// nil. Drops includes all drops of sockets opened in between, and none of sockets closed in between.
func (u UDP) Sub(before UDP) UDP {
	return UDP{
		InDatagrams:  optional.Minus(u.InDatagrams, before.InDatagrams),
		OutDatagrams: optional.Minus(u.OutDatagrams, before.OutDatagrams),
		InErrors:     optional.Minus(u.InErrors, before.InErrors),
		RcvbufErrors: optional.Minus(u.RcvbufErrors, before.RcvbufErrors),
		SndbufErrors: optional.Minus(u.SndbufErrors, before.SndbufErrors),
		Drops:        subDrops(u.Drops, before.Drops),
		Unavailable:  cmp.Or(u.Unavailable, before.Unavailable),
	}
}

// subDrops returns now - before for every port in now.
func subDrops(now, before map[int]uint64) map[int]uint64 {
	change := maps.Clone(now)
	for port, count := range now {
		if count < before[port] {
			continue // a new socket has taken over the port, so all its drops are new
		}
		change[port] = count - before[port]
	}
	return change
}

// readUDP takes a snapshot from the directory proc below root.
func readUDP(root string) UDP {
	var v4 kernel.ProcSnmp
	var self kernel.Proc
	proc, err := kernel.NewFS(filepath.Join(root, "proc"))
	if err == nil {
		self, err = proc.Self()
	}
	if err == nil {
		v4, err = self.Snmp()
	}
	if err != nil {
		return UDP{Unavailable: err.Error()}
	}
	if v4.Udp.InDatagrams == nil {
		return UDP{Unavailable: "/proc/net/snmp has no Udp lines"}
	}
	v6, _ := self.Snmp6() // without counters if IPv6 is disabled
	sum := func(ofV4, ofV6 *float64) *uint64 {
		if ofV4 == nil {
			return nil
		}
		return new(uint64(*ofV4 + optional.OrZero(ofV6)))
	}
	return UDP{
		InDatagrams:  sum(v4.Udp.InDatagrams, v6.Udp6.InDatagrams),
		OutDatagrams: sum(v4.Udp.OutDatagrams, v6.Udp6.OutDatagrams),
		InErrors:     sum(v4.Udp.InErrors, v6.Udp6.InErrors),
		RcvbufErrors: sum(v4.Udp.RcvbufErrors, v6.Udp6.RcvbufErrors),
		SndbufErrors: sum(v4.Udp.SndbufErrors, v6.Udp6.SndbufErrors),
		Drops:        dropsByPort(procfs.ReadSockets(os.DirFS(root), "udp")),
	}
}

// dropsByPort sums the drops of the sockets on each local port. It returns nil if there is no socket.
func dropsByPort(rows []procfs.SocketRow) map[int]uint64 {
	var byPort map[int]uint64
	for _, socket := range rows {
		drops, err := strconv.ParseUint(socket.Drops, 10, 64)
		if err != nil {
			continue // one malformed row does not invalidate the others
		}
		if byPort == nil {
			byPort = map[int]uint64{}
		}
		byPort[int(socket.Local.Port())] += drops
	}
	return byPort
}
