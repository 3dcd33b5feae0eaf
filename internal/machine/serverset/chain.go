package serverset

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"felix/internal/machine/host"
	"felix/internal/machine/meters"
	"felix/internal/machine/netstat"
	"felix/internal/small/phrase"
)

// This file follows the clients' bytes from the owner of the port to the programs behind it.

// Role is what a program does with the messages.
type Role uint8

const (
	Server Role = iota
	Proxy       // it passes the bytes of the clients on
	Middle      // it reads the near end of a path, and writes the far end
)

// Program is one of several programs through which the messages pass.
type Program struct {
	Role Role
	PID  int    // its first process; 0 if it is hidden
	Name string // of that process
	// Passages lists the connections of a proxy that changes no byte and speaks TCP on both sides, unless they are many.
	Passages []meters.Passage
}

// Chain is what the traffic tells of a server beyond the owners of its ports. It serves only to measure: what it adds is inferred,
// so no signal and no profiler may be aimed at it.
type Chain struct {
	Programs []Program // in the order of the messages; empty if they pass through one program
	// Further has the nodes that the set lacks. Its Missing says where the traffic goes out of sight.
	Further Set
}

// Traffic knows the connections of the machine from before the clients of a run have connected.
type Traffic struct {
	set    Set
	ports  []uint16
	before map[uint32]netstat.Socket // of all kinds
	cpu    meters.Census
}

// WatchTraffic must be called before the clients connect to the addresses of s.
func (s Set) WatchTraffic(addrs []string) *Traffic {
	t := &Traffic{set: s, before: netstat.Sockets(), cpu: meters.TakeCensus()}
	maps.Copy(t.before, netstat.UDPSockets())
	for _, addr := range addrs {
		if port := portOf(addr); !slices.Contains(t.ports, port) {
			t.ports = append(t.ports, port)
		}
	}
	return t
}

// portOf returns 0 if addr has none.
func portOf(addr string) uint16 {
	_, service, _ := net.SplitHostPort(addr)
	port, _ := strconv.ParseUint(service, 10, 16)
	return uint16(port)
}

// Chain must be called when the processes of the clients have sent some messages, and all have arrived. It looks for a service in
// the middle only if asked to. It may ask the engines of containers, so it does not belong in a measurement.
// elsewhere has the addresses of those connections of the clients that come from another machine.
func (t *Traffic) Chain(clients []int, withMiddle bool, elsewhere ...netip.AddrPort) Chain {
	tr := &tracer{Traffic: t, sockets: netstat.Sockets(), explained: map[uint32]bool{}, serverPorts: slices.Clone(t.ports)}
	for _, pid := range clients {
		for _, inode := range netstat.OpenSockets(pid) {
			s := tr.sockets[inode]
			if tr.explained[inode] = true; tr.isNew(s) && s.Dialled != "" && slices.Contains(t.ports, s.Remote.Port()) {
				tr.ours = append(tr.ours, s)
			}
		}
	}
	for _, port := range t.ports {
		var flows []flow
		for _, s := range tr.ours {
			if front, local := tr.sockets[s.Peer]; local && s.Remote.Port() == port {
				flows = append(flows, flow{front: front, up: front.Received, down: front.Sent})
			}
		}
		for _, front := range tr.sockets {
			if front.Peer == 0 && front.Local.Port() == port && slices.Contains(elsewhere, front.Remote) {
				tr.explained[front.Inode], flows = true, append(flows, flow{front: front, up: front.Received, down: front.Sent})
			}
		}
		owner := 0
		if i := slices.IndexFunc(t.set.Nodes, func(n Node) bool { return n.Addr != "" && portOf(n.Addr) == port }); i >= 0 {
			owner = t.set.Nodes[i].PIDs[0]
		}
		switch {
		case t.set.Proxy != "": // the connections end at an engine's proxy, and what lies behind that is known
			tr.follow(owner, nil)
		case len(flows) == 0 && t.set.Network == "udp":
			tr.followUDP(owner, port)
		default:
			tr.follow(owner, busiest(flows))
		}
	}
	if withMiddle {
		tr.findMiddle()
	}
	if !slices.ContainsFunc(tr.chain.Programs, func(p Program) bool { return p.Role != Server }) {
		return Chain{}
	}
	return tr.chain
}

type tracer struct {
	*Traffic
	sockets     map[uint32]netstat.Socket
	ours        []netstat.Socket // of the clients, to the server's ports
	explained   map[uint32]bool  // the sockets of the clients, and those that pass their bytes on
	serverPorts []uint16         // also those behind a proxy
	holders     map[uint32]int   // see holderOf
	chain       Chain
}

func (tr *tracer) isNew(s netstat.Socket) bool { return tr.before[s.Inode].Inode == 0 }

// holderOf returns the youngest process that has a socket open, or 0 if none can be read. The first call reads all processes.
func (tr *tracer) holderOf(s netstat.Socket) int {
	if tr.holders == nil {
		tr.holders = map[uint32]int{}
		for _, pid := range processes(func(int) bool { return true }) {
			for _, inode := range netstat.OpenSockets(pid) {
				tr.holders[inode] = pid
			}
		}
	}
	return tr.holders[s.Inode]
}

// programOf returns the first process of the program that holds a socket, or 0.
func (tr *tracer) programOf(s netstat.Socket) int {
	if pid := tr.holderOf(s); pid != 0 || s.Inode == 0 {
		return founderOf(pid)
	}
	if pids, err := foreignProgram(s.UID, netstat.CgroupDir(s.Cgroup)); err == nil {
		return pids[0]
	}
	return 0
}

// dialled returns the outgoing connections that are not explained yet and match, in the order of their inodes.
func (tr *tracer) dialled(matches func(netstat.Socket) bool) (all []netstat.Socket) {
	for _, s := range tr.sockets {
		if s.Dialled != "" && !tr.explained[s.Inode] && matches(s) {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b netstat.Socket) int { return cmp.Compare(a.Inode, b.Inode) })
	return all
}

// follow adds the program at which some flows arrive, and all to which it passes them on. pid is one of its processes, or 0.
func (tr *tracer) follow(pid int, flows []flow) {
	byName := isProxy(nameOf(pid))
	step := tr.onward(flows, byName)
	if len(step.backs) == 0 && !step.unclear && !byName {
		if pid != 0 {
			tr.note(Program{Role: Server, PID: founderOf(pid)})
		}
		return
	}
	if len(step.backs) > 0 {
		pid = cmp.Or(tr.holderOf(flows[0].front), pid)
	}
	proxy := tr.note(Program{Role: Proxy, PID: founderOf(pid), Passages: step.passages(flows)})
	if len(step.backs) == 0 {
		tr.loseSight(proxy, unseenGoal)
	}
	byGoal, toGoal := map[string][]flow{}, map[string]netstat.Socket{}
	for i, back := range step.backs {
		next := flows[i]
		if next.front = tr.sockets[back.Peer]; back.IsTCP() {
			next.up, next.down = back.Sent, back.Received
			tr.serverPorts = append(tr.serverPorts, back.Remote.Port())
		}
		tr.explained[back.Inode], byGoal[back.Dialled], toGoal[back.Dialled] = true, append(byGoal[back.Dialled], next), back
	}
	for _, goal := range slices.Sorted(maps.Keys(byGoal)) {
		found := tr.findBehind(toGoal[goal])
		tr.includeBehind(proxy, found)
		if found.Proxy != "" || toGoal[goal].Peer == 0 {
			byGoal[goal] = nil // what happens within a container or on another machine is out of sight
		}
		tr.follow(found.PID(), byGoal[goal])
	}
}

const unseenGoal = "something that cannot be seen"

// loseSight notes where a proxy passes the traffic on to, if that is not among the known processes.
func (tr *tracer) loseSight(proxy Program, where string) {
	why := fmt.Sprintf("%s passes the traffic on to %s", cmp.Or(proxy.Name, "a hidden process"), where)
	tr.chain.Further.Missing = cmp.Or(tr.chain.Further.Missing, why)
}

// includeBehind adds what was found at a goal of a proxy.
func (tr *tracer) includeBehind(proxy Program, found Set) {
	if !found.Whole() {
		tr.loseSight(proxy, phrase.Either(found.Local, "a process that cannot be seen", "another machine"))
	}
	tr.include(found)
}

// findBehind returns the processes at the far end of a connection.
func (tr *tracer) findBehind(back netstat.Socket) Set {
	if back.IsTCP() {
		return Find(Query{Network: "tcp", Addrs: []string{back.Dialled}})
	}
	if pid := tr.programOf(tr.sockets[back.Peer]); pid != 0 {
		return Of(pid)
	}
	return Set{Local: true}
}

// note adds a program to the chain, unless it is there already.
func (tr *tracer) note(p Program) Program {
	p.Name = ProgramName(p.PID)
	programs := tr.chain.Programs
	i := slices.IndexFunc(programs, func(known Program) bool { return known.PID == p.PID })
	switch {
	case i < 0:
		tr.chain.Programs = append(programs, p)
	case programs[i].Role == Proxy: // bytes that pass it twice, or by several ports, have no single time of stay
		programs[i].Passages = nil
	}
	return p
}

// include adds those nodes to the chain that no known one covers.
func (tr *tracer) include(found Set) {
	known := tr.set.Join(tr.chain.Further).Family().PIDs()
	found.Nodes = slices.DeleteFunc(slices.Clone(found.Nodes), func(n Node) bool { return n.PIDs[0] == os.Getpid() || slices.Contains(known, n.PIDs[0]) })
	found.Missing = ""
	tr.chain.Further = tr.chain.Further.Join(found)
}

// founderOf returns the oldest ancestor of a process in an unbroken line of the same name, such as the master of a worker. It stops
// below the ancestors of this process.
func founderOf(pid int) int {
	for {
		parent := parentOf(pid)
		if parent == 0 || nameOf(parent) != nameOf(pid) || isOurAncestor(parent) {
			return pid
		}
		pid = parent
	}
}

// isOurAncestor also holds for this process.
func isOurAncestor(pid int) bool {
	ours := os.Getpid()
	for ours != 0 && ours != pid {
		ours = parentOf(ours)
	}
	return ours != 0
}

// parentOf returns 0 for a process that has ended.
func parentOf(pid int) (parent int) {
	_, rest, _ := strings.Cut(read(pid, "status"), "\nPPid:")
	_, _ = fmt.Sscan(rest, &parent)
	return parent
}

// ProgramName returns the kernel's name of a process, which has none of its arguments, in a form that is safe to print. It is ""
// for one that has ended.
func ProgramName(pid int) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, nameOf(pid))
}

// Split returns the processes of each of the programs, given those of the whole server. A process belongs to the nearest of its
// ancestors that begins a program.
func Split(programs []Program, pids []int) [][]int {
	parents, members := host.Parents(), make([][]int, len(programs))
	for _, pid := range pids {
		ancestor := pid
		for range len(parents) { // ids that were reused during the reading could form a loop
			i := slices.IndexFunc(programs, func(p Program) bool { return p.PID == ancestor })
			if i >= 0 {
				members[i] = append(members[i], pid)
			}
			if ancestor = parents[ancestor]; i >= 0 || ancestor == 0 {
				break
			}
		}
	}
	return members
}
