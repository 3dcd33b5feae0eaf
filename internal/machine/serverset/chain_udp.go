package serverset

import (
	"maps"
	"slices"

	"felix/internal/machine/netstat"
)

// This file follows datagrams, whose bytes the kernel does not count. A server answers all clients from its port. A relay must tell
// the answers for them apart, and so opens a socket for each, which is usually connected to the server.

// followUDP adds the program of a process that listens at a port, and all to which it passes the datagrams on. pid may be 0.
func (tr *tracer) followUDP(pid int, port uint16) {
	founder := founderOf(pid)
	backs := tr.newUDPSockets(founder, port)
	byGoal := map[string]Set{}
	for _, back := range backs {
		if _, known := byGoal[back.Dialled]; !known && back.Dialled != "" {
			byGoal[back.Dialled] = Find(Query{Network: "udp", Addrs: []string{back.Dialled}})
		}
	}
	maps.DeleteFunc(byGoal, func(goal string, found Set) bool { // a program that embeds a server may be its client too
		isItself := founderOf(found.PID()) == founder
		backs = slices.DeleteFunc(backs, func(back netstat.Socket) bool { return isItself && back.Dialled == goal })
		return isItself
	})
	worksToo := func(goal int) bool { return goal != 0 && tr.sharesTheWork(goal, pid) }
	// A single socket may as well lead to a collector of metrics.
	if len(backs) == 0 || len(backs) == 1 && !isProxy(nameOf(pid)) && !worksToo(byGoal[backs[0].Dialled].PID()) {
		tr.follow(pid, nil)
		return
	}
	proxy := tr.note(Program{Role: Proxy, PID: founder})
	for _, back := range backs {
		tr.explained[back.Inode] = true
	}
	if len(byGoal) == 0 {
		tr.loseSight(proxy, unseenGoal)
	}
	for _, goal := range slices.Sorted(maps.Keys(byGoal)) {
		tr.includeBehind(proxy, byGoal[goal])
		tr.followUDP(byGoal[goal].PID(), portOf(goal))
	}
}

// newUDPSockets returns those that a program has opened beside its port since the clients began to connect.
func (tr *tracer) newUDPSockets(founder int, port uint16) (opened []netstat.Socket) {
	const dns = 53
	if founder == 0 || isOurAncestor(founder) { // which may run other clients
		return nil
	}
	programs := map[[3]uint64]int{} // by process, user and cgroup, because that of a hidden process takes long to find
	for _, s := range netstat.UDPSockets() {
		if !tr.isNew(s) || tr.explained[s.Inode] || s.Local.Port() == port || s.Remote.Port() == dns {
			continue
		}
		key := [3]uint64{uint64(tr.holderOf(s)), uint64(s.UID), s.Cgroup}
		if _, known := programs[key]; !known {
			programs[key] = tr.programOf(s)
		}
		if programs[key] == founder {
			opened = append(opened, s)
		}
	}
	return opened
}
