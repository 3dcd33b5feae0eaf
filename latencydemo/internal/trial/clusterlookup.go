package trial

import (
	"slices"

	"felix/latencydemo/internal/cluster"
)

// This file tells where the processes of a trial on several machines run. A process is named after
// its role, such as "publisher", or, if it is a rank's own process, after the rank: "rank 1".
//
// In a trial on one machine, *ranks and *machineMap are nil. Only methods that check for it accept that.

// machineMap says on which machine each rank runs, and how its clock differs from that of rank 0. It is plain data.
type machineMap struct {
	*Cluster
	self   cluster.Hello // the identity of rank 0
	others []*member     // ranks 1 and up, in order
}

// member is what is known about a rank other than rank 0.
type member struct {
	rank    int
	host    cluster.Host // known once the rank has opened a connection
	offsets clockOffsets
	result  *roleResult // what the rank's own process reported at the end; nil if it has reported nothing
}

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
	for _, m := range r.peers {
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
func (r *machineMap) hostOf(process string) cluster.Host {
	for _, m := range r.others {
		if slices.Contains(r.connNames(m.rank), process) {
			return m.host
		}
	}
	return r.self.Host
}

// onlyRankOn reports whether exactly one rank runs on the hardware of h. Several hosts, such as containers, can share hardware.
func (r *machineMap) onlyRankOn(h cluster.Host) bool {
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
func (r *machineMap) rolesOnSameCPUs(process string) (n int) {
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
func (r *machineMap) clientsShareClock() bool {
	return r.sameClock("publisher", "subscriber")
}

// sameClock reports whether the processes named a and b read the same clock.
func (r *machineMap) sameClock(a, b string) bool { return r.clockOf(a) == r.clockOf(b) }

// sharesLeadersClock reports whether the named process runs on the machine of rank 0.
func (r *machineMap) sharesLeadersClock(process string) bool { return r.clockOf(process) == nil }
