package usage

import (
	"errors"
	"os"
	"slices"

	"felix/internal/machine/meters"
	"felix/internal/machine/netstat"
	"felix/internal/machine/procfs"
)

// ServerNodes finds the processes of all nodes of a server, also after one has been started again.
type ServerNodes struct {
	network string
	addrs   []string
	found   []WatchedProcess // by address; nil unless all are found, since the figures of some would pass for those of all

	// hidden says that a part of the server may run on this machine without being measured, so that its CPU time cannot be
	// told from that of other programs.
	hidden bool

	inThisProcess bool
}

// FindServer looks up the processes that listen at the addresses. network is "udp" or "tcp". clustered says that the server
// is known to have more than one node.
func FindServer(network string, addrs []string, clustered bool) *ServerNodes {
	s := &ServerNodes{network: network}
	complete, local := true, false
	for _, addr := range addrs {
		var node WatchedProcess
		node.Find(network, addr)
		if node.PID == os.Getpid() { // its CPU time is that of the bench too
			return &ServerNodes{inThisProcess: true}
		}
		complete = complete && node.PID != 0
		local = local || !errors.Is(node.lookupErr, netstat.ErrElsewhere)
		if !slices.ContainsFunc(s.found, func(other WatchedProcess) bool { return other.PID == node.PID }) { // a node may have several names
			s.addrs, s.found = append(s.addrs, addr), append(s.found, node)
		}
	}
	if !complete || clustered && len(s.found) == 1 {
		return &ServerNodes{hidden: local}
	}
	return s
}

// processes returns the living processes of each node, or nil if the server is unknown. It looks for the successor of a node
// that has none.
func (s *ServerNodes) processes() (nodes [][]int) {
	var all []int
	for i := range s.found {
		node := &s.found[i]
		pids := meters.Living(node.Family().PIDs())
		if len(pids) == 0 {
			node.Find(s.network, s.addrs[i])
			pids = meters.Living(node.Family().PIDs())
		}
		if len(pids) > 0 {
			if pids = slices.DeleteFunc(pids, func(pid int) bool { return slices.Contains(all, pid) }); len(pids) == 0 {
				continue // it is of one family with an earlier node
			}
		}
		all, nodes = append(all, pids...), append(nodes, pids)
	}
	return nodes
}

// scheduledWithUs reports whether all processes of the server are known, and in the scheduling group of this one.
func (s *ServerNodes) scheduledWithUs() bool {
	root := os.DirFS("/")
	ours, err := procfs.SchedulingGroupOf(root, os.Getpid())
	apart := func(pid int) bool {
		theirs, err := procfs.SchedulingGroupOf(root, pid)
		return err != nil || theirs != ours
	}
	pids := slices.Concat(s.processes()...)
	return s.inThisProcess || err == nil && len(pids) > 0 && !slices.ContainsFunc(pids, apart)
}
