package meters

import (
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strings"

	"felix/internal/machine/netstat"
	"felix/internal/machine/procfs"
)

const (
	// maxMeteredEnds bounds the cost of a reading.
	maxMeteredEnds = 32
	// With more ends than this, the machine's total is cheaper to read, and they are asked only if that has grown.
	fewEnds = 8
)

// A RetransmitMeter counts the segments that the TCP connections of some processes have sent again, in both directions. Of a
// peer on another machine it sees only whether segments have arrived out of order, which counts as one. Read makes no
// garbage, and only calls that do not block. It is not safe for concurrent use.
type RetransmitMeter struct {
	diag     *netstat.Diag
	ends     []meteredEnd
	complete bool // no end is left out

	snmp     *kernelFile // nil unless it saves work
	snmpBuf  []byte
	machines int64 // the count in snmp at the previous reading
	closed   int   // of the ends, at the latest look
}

type meteredEnd struct {
	local, remote netip.AddrPort
	peerUnseen    bool
	counted       tcpCounts
}

// tcpCounts are the counts of one end since it was opened.
type tcpCounts struct {
	retransmitted int64 // less those that the peer has reported as needless, as after a late ack
	outOfOrder    int64 // received
}

// OpenRetransmitMeter finds the connections that the processes have now. served are ends of a server here, whose clients have
// a meter on their own machine. Each stands for all ends between its local port and its remote host. The caller must call Close.
func OpenRetransmitMeter(pids []int, served ...Route) *RetransmitMeter {
	m := &RetransmitMeter{diag: netstat.OpenDiag()}
	if m.diag == nil {
		return m
	}
	ends := endsOf(os.DirFS("/"), pids, served)
	m.ends, m.complete = ends[:min(len(ends), maxMeteredEnds)], len(ends) <= maxMeteredEnds
	allLocal := true
	for _, e := range ends {
		allLocal = allLocal && !e.peerUnseen
	}
	if allLocal && len(ends) > fewEnds {
		const snmpBytes = 4 << 10
		m.snmp, m.snmpBuf = openKernelFile("/proc/net/snmp"), make([]byte, snmpBytes)
	}
	m.machines = Unknown
	m.Read(&Reading{})
	if len(m.ends) > 0 && m.closed == len(m.ends) { // the kernel was built without TCP diagnostics
		m.Close()
		return &RetransmitMeter{}
	}
	return m
}

// endsOf returns the ends of the connections that the processes have open, each followed by its peer if that is on this
// machine, and the ends for which served stands.
func endsOf(root fs.FS, pids []int, served []Route) (ends []meteredEnd) {
	open := map[string]bool{}
	for _, pid := range pids {
		dir := fmt.Sprintf("proc/%d/fd", pid)
		links, _ := fs.ReadDir(root, dir) // none if it has ended
		for _, link := range links {
			file, _ := fs.ReadLink(root, dir+"/"+link.Name()) // fails if it has been closed
			open[file] = true
		}
	}
	rows := procfs.ReadSockets(root, "tcp")
	established, listed := map[meteredEnd]bool{}, map[meteredEnd]bool{}
	for _, s := range rows {
		established[meteredEnd{local: s.Local, remote: s.Remote}] = s.State == procfs.TCPEstablished
	}
	for _, s := range rows {
		own := meteredEnd{local: s.Local, remote: s.Remote}
		if !established[own] || listed[own] {
			continue
		}
		if !open["socket:["+s.Inode+"]"] {
			if slices.ContainsFunc(served, func(r Route) bool { return r.Local == s.Local && r.Remote.Addr() == s.Remote.Addr() }) {
				listed[own], ends = true, append(ends, own)
			}
			continue
		}
		var peer meteredEnd
		for _, r := range (Route{s.Local, s.Remote}).peers() {
			if peer = (meteredEnd{local: r.Local, remote: r.Remote}); established[peer] {
				break
			}
		}
		listed[own], listed[peer] = true, true
		own.peerUnseen = !established[peer]
		if ends = append(ends, own); !own.peerUnseen {
			ends = append(ends, peer)
		}
	}
	return ends
}

// machineRetransmits returns RetransSegs from the text of /proc/net/snmp, or Unknown.
func machineRetransmits(snmp string) int64 {
	const key, retransSegsField = "\nTcp: ", 11
	_, afterHeading, _ := strings.Cut(snmp, key)
	_, numbers, _ := strings.Cut(afterHeading, key)
	return procfs.NumberAt(numbers, retransSegsField)
}

// Read fills in r.Retransmitted. If ends are left out or closed, that is unknown unless the others or the whole machine tell.
func (m *RetransmitMeter) Read(r *Reading) {
	before := m.machines
	if m.machines = machineRetransmits(m.snmp.read(m.snmpBuf)); m.machines != Unknown && m.machines == before {
		r.Retransmitted = 0
		return
	}
	var n int64
	m.closed = 0
	for i := range m.ends {
		e := &m.ends[i]
		s, ok := readState(m.diag, Route{e.local, e.remote})
		if !ok {
			m.closed++
			continue
		}
		now := tcpCounts{int64(s.retransmitted) - int64(s.needless), int64(s.outOfOrder)}
		n += max(0, now.retransmitted-e.counted.retransmitted)
		if e.peerUnseen && now.outOfOrder > e.counted.outOfOrder {
			n++
		}
		e.counted = tcpCounts{max(now.retransmitted, e.counted.retransmitted), now.outOfOrder}
	}
	if n > 0 || m.complete && m.closed == 0 && len(m.ends) > 0 {
		r.Retransmitted = n
	}
}

// Stale reports whether connections have closed, or none was found. A new meter would find their successors.
func (m *RetransmitMeter) Stale() bool { return m.diag != nil && (m.closed > 0 || len(m.ends) == 0) }

// Close releases the socket and the file.
func (m *RetransmitMeter) Close() {
	m.diag.Close()
	m.snmp.close()
}
