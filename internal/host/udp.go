package host

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"runtime"
	"strconv"
	"strings"
)

// UDP is a snapshot of the kernel's UDP counters, which reveal datagrams lost on this machine. The counters cover the
// whole network namespace, IPv4 and IPv6 combined. A counter is nil if the system does not report it. If the counters
// cannot be read at all, Unavailable gives the reason.
type UDP struct {
	InDatagrams  *uint64 `json:"in_datagrams"`
	OutDatagrams *uint64 `json:"out_datagrams"`
	InErrors     *uint64 `json:"in_errors"`
	RcvbufErrors *uint64 `json:"rcvbuf_errors"` // dropped, because a socket's receive buffer was full
	SndbufErrors *uint64 `json:"sndbuf_errors"`

	// Drops counts, per local port, the datagrams dropped because a socket's receive buffer was full. Only ports with an
	// open socket are listed.
	Drops map[int]uint64 `json:"drops,omitempty"`

	Unavailable string `json:"unavailable,omitempty"`
}

// ReadUDP takes a snapshot of the counters. Use Sub to get the change between two snapshots.
func ReadUDP() UDP {
	if runtime.GOOS != "linux" {
		return UDP{Unavailable: onlyLinux}
	}
	return readUDP(os.DirFS("/"))
}

func readUDP(root fs.FS) UDP {
	b, err := fs.ReadFile(root, "proc/net/snmp")
	if err != nil {
		return UDP{Unavailable: errorText(err)}
	}
	counters, ok := parseSNMP(b)
	if !ok {
		return UDP{Unavailable: "/proc/net/snmp has no Udp lines"}
	}
	// IPv6 counters are in a separate file, which is missing if IPv6 is disabled.
	if b, err := fs.ReadFile(root, "proc/net/snmp6"); err == nil {
		for name, n := range parseSNMP6(b) {
			if _, known := counters[name]; known {
				counters[name] += n
			}
		}
	}
	u := UDP{
		InDatagrams:  valueOrNil(counters, "InDatagrams"),
		OutDatagrams: valueOrNil(counters, "OutDatagrams"),
		InErrors:     valueOrNil(counters, "InErrors"),
		RcvbufErrors: valueOrNil(counters, "RcvbufErrors"),
		SndbufErrors: valueOrNil(counters, "SndbufErrors"),
	}
	for _, file := range []string{"proc/net/udp", "proc/net/udp6"} {
		b, err := fs.ReadFile(root, file)
		if err != nil {
			continue // without IPv6 the second file is missing
		}
		for port, n := range parseDrops(b) {
			if u.Drops == nil {
				u.Drops = map[int]uint64{}
			}
			u.Drops[port] += n
		}
	}
	return u
}

func valueOrNil(counters map[string]uint64, name string) *uint64 {
	n, ok := counters[name]
	if !ok {
		return nil
	}
	return &n
}

// Sub returns the change from the earlier snapshot, before, to u. Drops includes all drops of sockets opened in between,
// and none of sockets closed in between. A counter that went backwards is nil.
func (u UDP) Sub(before UDP) UDP {
	d := UDP{
		InDatagrams:  subCounter(u.InDatagrams, before.InDatagrams),
		OutDatagrams: subCounter(u.OutDatagrams, before.OutDatagrams),
		InErrors:     subCounter(u.InErrors, before.InErrors),
		RcvbufErrors: subCounter(u.RcvbufErrors, before.RcvbufErrors),
		SndbufErrors: subCounter(u.SndbufErrors, before.SndbufErrors),
		Drops:        maps.Clone(u.Drops),
		Unavailable:  cmp.Or(u.Unavailable, before.Unavailable),
	}
	for port, n := range d.Drops {
		// If the count has decreased, a new socket has taken over the port, and all its drops are new.
		if earlier := before.Drops[port]; earlier <= n {
			d.Drops[port] = n - earlier
		}
	}
	return d
}

// subCounter returns now - before, or nil if one of them is unknown or the counter went backwards.
func subCounter(now, before *uint64) *uint64 {
	if now == nil || before == nil || *now < *before {
		return nil
	}
	d := *now - *before
	return &d
}

// parseSNMP returns the UDP counters in /proc/net/snmp by name. They take two lines, names and then values:
//
//	Udp: InDatagrams NoPorts InErrors ...
//	Udp: 1520 3 0 ...
func parseSNMP(b []byte) (map[string]uint64, bool) {
	var names []string
	for line := range strings.Lines(string(b)) {
		rest, ok := strings.CutPrefix(line, "Udp:")
		if !ok {
			continue
		}
		f := strings.Fields(rest)
		if names == nil {
			names = f
			continue
		}
		if len(f) != len(names) {
			return nil, false
		}
		out := make(map[string]uint64, len(f))
		for i, name := range names {
			n, err := strconv.ParseUint(f[i], 10, 64)
			if err != nil {
				return nil, false
			}
			out[name] = n
		}
		return out, true
	}
	return nil, false
}

// parseSNMP6 returns the UDP counters in /proc/net/snmp6, which has lines such as "Udp6InErrors 0". The prefix "Udp6" is
// removed from the names.
func parseSNMP6(b []byte) map[string]uint64 {
	out := map[string]uint64{}
	for line := range strings.Lines(string(b)) {
		f := strings.Fields(line)
		if len(f) != 2 {
			continue
		}
		name, ok := strings.CutPrefix(f[0], "Udp6")
		if n, err := strconv.ParseUint(f[1], 10, 64); ok && err == nil {
			out[name] = n
		}
	}
	return out
}

// parseDrops returns the drops per local port from /proc/net/udp or udp6. These files have one line per socket, with the
// drops in the last column. Sockets that share a port are summed.
func parseDrops(b []byte) map[int]uint64 {
	out := map[int]uint64{}
	for line := range strings.Lines(string(b)) {
		f := strings.Fields(line)
		if len(f) < minSocketColumns {
			continue // not a socket
		}
		local, err := parseSocketAddr(f[socketAddrColumn])
		if err != nil {
			continue // the heading
		}
		drops, err := strconv.ParseUint(f[len(f)-1], 10, 64)
		if err != nil {
			continue
		}
		out[int(local.Port())] += drops
	}
	return out
}
