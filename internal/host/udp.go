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

// UDP holds the kernel's UDP counters for the whole machine (its network namespace), with IPv4 and IPv6 added up. A
// counter is null if the system does not report it. Unavailable then says why.
type UDP struct {
	InDatagrams  *uint64 `json:"in_datagrams"`
	OutDatagrams *uint64 `json:"out_datagrams"`
	InErrors     *uint64 `json:"in_errors"`
	RcvbufErrors *uint64 `json:"rcvbuf_errors"` // dropped, because a socket's receive buffer was full
	SndbufErrors *uint64 `json:"sndbuf_errors"`

	// Drops counts datagrams that were dropped because a socket's receive buffer was full, by local port. It has only
	// ports with a socket.
	Drops map[int]uint64 `json:"drops,omitempty"`

	Unavailable string `json:"unavailable,omitempty"`
}

// ReadUDP reads the counters, and the drops of all local ports.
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
	// The counters of IPv6 are in a file of their own. Without IPv6 it is missing.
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

// Sub returns what was counted between before and u. It includes all drops of a socket that was opened in between,
// and none of a socket that was closed. A counter that went backwards is null.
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
		if was := before.Drops[port]; was <= n { // otherwise a new socket has the port now, and all its drops are new
			d.Drops[port] = n - was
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

// parseSNMP reads the two lines of /proc/net/snmp that begin with "Udp:". The first has the names of the counters, the
// second their values.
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

// parseSNMP6 reads the lines "Udp6Name value" of /proc/net/snmp6.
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

// parseDrops reads /proc/net/udp or udp6, which have a line for each socket. It returns the drops, which are the last
// column, by local port. Sockets that share a port are added up.
func parseDrops(b []byte) map[int]uint64 {
	out := map[int]uint64{}
	for line := range strings.Lines(string(b)) {
		f := strings.Fields(line)
		if len(f) < 13 {
			continue // not a socket
		}
		local, err := parseSocketAddr(f[1])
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
