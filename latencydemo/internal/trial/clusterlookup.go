package trial

import (
	"slices"

	"felix/latencydemo/internal/cluster"
)

// This file tells where the processes of a trial on several machines run. A process is named after
// its role, such as "publisher", or, if it is a rank's own process, after the rank: "rank 1".
//
// The *ranks of a trial on one machine is nil. In this file, only connTo, children and remoteHost accept that.

// connTo returns the connection to the named process of another rank, or nil if rank 0 runs that process.
func (r *ranks) connTo(name string) *cluster.Conn {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.conns[name]
}

// children returns the own processes of the other ranks that are ready. It excludes the processes of their roles.
func (r *ranks) children() []*child {
	if r == nil {
		return nil
	}
	var out []*child
	for _, m := range r.others {
		if m.child != nil {
			out = append(out, m.child)
		}
	}
	return out
}

// remoteHost returns the name of the machine that runs the named process, or "" for a process of rank 0.
func (r *ranks) remoteHost(process string) string {
	if r.connTo(process) == nil {
		return ""
	}
	return r.hostOf(process).Name
}

// hostOf returns the host that runs the named process.
func (r *ranks) hostOf(process string) cluster.Host {
	for _, m := range r.others {
		if slices.Contains(r.connNames(m.rank), process) {
			return m.host
		}
	}
	return r.self.Host
}

// onlyRankOn reports whether exactly one rank runs on the hardware of h. Several hosts, such as containers, can share hardware.
func (r *ranks) onlyRankOn(h cluster.Host) bool {
	n := 0
	for rank := range r.Layout {
		if r.hostOf(rankName(rank)).Hardware() == h.Hardware() {
			n++
		}
	}
	return n == 1
}

// rolesOnSameCPUs returns the number of roles that run on the same processors as the named process,
// including that process.
func (r *ranks) rolesOnSameCPUs(process string) (n int) {
	for rank := range r.Layout {
		for _, other := range r.Layout.processes(rank) {
			if r.hostOf(other) == r.hostOf(process) { // a Host includes its set of processors
				n++
			}
		}
	}
	return n
}

// clientsShareClock reports whether the publishers and the subscribers read the same clock.
func (r *ranks) clientsShareClock() bool {
	return r.clockOf("publisher") == r.clockOf("subscriber")
}
