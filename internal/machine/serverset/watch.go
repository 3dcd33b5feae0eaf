package serverset

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"felix/internal/machine/host"
	"felix/internal/machine/meters"
	"felix/internal/machine/netstat"
	"felix/internal/machine/procfs"
)

// A Watch follows a Set through a trial, in which nodes may end and come back. It reads only the kernel's files, and asks no
// engine. It is not safe for concurrent use.
type Watch struct {
	set     Set
	nodes   []watchedNode
	started *host.Family
	first   []int // the processes of each node when the watch of it began
	helpers []int // nil if they must be looked for

	older       map[int]int   // the processes of the machine at the start
	cpuNsBefore map[int]int64 // of those that the trial has not started
	killsBefore int64         // on the whole machine
}

type watchedNode struct {
	Node
	family      *host.Family
	command     string // of its first process
	killCounter procfs.KillCounter
	counterFile fs.FileInfo // tells it from the counter of a later cgroup of the same name
	killsBefore int64
	hasEnded    bool // at some time
}

// Watch begins to follow s.
func (s Set) Watch() *Watch {
	w := &Watch{set: s, started: familyOf(s.Keeper), older: host.Parents(), cpuNsBefore: map[int]int64{}}
	w.killsBefore, _ = procfs.MachineKills.Read(os.DirFS("/")) // 0 if the kernel does not count them
	for _, n := range s.Nodes {
		w.follow(n)
	}
	if !descendsFromUs(w.older, s.Keeper) {
		for _, pid := range w.all() {
			w.cpuNsBefore[pid] = withChildrenNs(pid)
		}
	}
	return w
}

func (w *Watch) follow(n Node) {
	root := os.DirFS("/")
	node := watchedNode{Node: n, family: familyOf(n.PIDs...), command: read(n.PIDs[0], "cmdline")}
	node.killCounter = procfs.KillCounterOf([]byte(read(n.PIDs[0], "cgroup")))
	node.killsBefore, _ = node.killCounter.Read(root)
	node.counterFile, _ = fs.Stat(root, string(node.killCounter)) // nil if there is none
	if room, _ := procfs.MemoryRoomOf(root, n.PIDs[0]); room.ByCgroup {
		node.MemoryBytes = room.Size
	}
	w.nodes, w.first = append(w.nodes, node), append(w.first, meters.Living(node.family.PIDs())...)
}

// Unchanged reports whether every process with which the nodes began still runs. A node outlives a worker that it starts again.
func (w *Watch) Unchanged() bool {
	return len(w.first) > 0 && len(meters.Living(slices.Clone(w.first))) == len(w.first)
}

// Widen makes w follow a further part of the server too, which has been running all along.
func (w *Watch) Widen(part Set) {
	known := w.all()
	w.set, w.helpers = w.set.Join(part), nil
	for _, n := range part.Nodes {
		w.follow(n)
	}
	for _, pid := range w.all() {
		if !slices.Contains(known, pid) {
			w.cpuNsBefore[pid] = withChildrenNs(pid)
		}
	}
}

// Nodes returns the living processes of each node. It looks for the successor of a node that has none.
func (w *Watch) Nodes() (nodes [][]int) {
	var all []int
	unseen := func(pids []int) []int {
		pids = slices.DeleteFunc(pids, func(pid int) bool { return slices.Contains(all, pid) })
		all = append(all, pids...)
		return pids
	}
	for i := range w.nodes {
		n := &w.nodes[i]
		pids := meters.Living(n.family.PIDs())
		if len(pids) == 0 {
			n.PIDs, n.hasEnded, w.helpers = w.successorOf(n), true, nil
			n.family = familyOf(n.PIDs...)
			pids = meters.Living(n.family.PIDs())
		}
		if len(pids) > 0 {
			if pids = unseen(pids); len(pids) == 0 {
				continue // it is of one family with an earlier node
			}
		}
		nodes = append(nodes, pids)
	}
	if len(nodes) > 0 && len(nodes[0]) > 0 { // what the command runs beside its containers
		nodes[0] = append(nodes[0], unseen(meters.Living(w.started.PIDs()))...)
	}
	return nodes
}

// successorOf returns the processes that listen in the place of n. For a container and for a node without an address, it returns
// a new process with the same command.
func (w *Watch) successorOf(n *watchedNode) []int {
	if n.Addr != "" && n.Container == "" {
		ends, _ := resolve(w.set.Network, n.Addr) // none after an error
		for _, end := range ends {
			pids, err := netstat.SocketOwners(w.set.Network, end)
			if errors.Is(err, netstat.ErrOtherUser) {
				pids, err = foreignOwner(w.set.Network, end)
			}
			if err == nil {
				return pids
			}
		}
		return nil
	}
	pids := processes(func(pid int) bool {
		_, old := w.older[pid]
		taken := slices.ContainsFunc(w.nodes, func(other watchedNode) bool { return slices.Contains(other.PIDs, pid) })
		return !old && !taken && n.command != "" && read(pid, "cmdline") == n.command
	})
	return pids[:min(1, len(pids))]
}

// Helpers returns the processes of an engine that work for the containers of the server: their proxies and parents, and the
// engine's commands.
func (w *Watch) Helpers() []int {
	if w.helpers != nil || len(w.set.Containers) == 0 {
		return w.helpers
	}
	pids, parents := append([]int{}, w.started.Excepted()...), host.Parents()
	for _, c := range w.set.Containers {
		pids = append(pids, proxiesOf(c)...)
	}
	for _, n := range w.nodes {
		if len(n.PIDs) > 0 && isHelper(nameOf(parents[n.PIDs[0]])) {
			pids = append(pids, parents[n.PIDs[0]])
		}
	}
	slices.Sort(pids)
	w.helpers = slices.Compact(pids)
	return w.helpers
}

// PIDs returns the living processes of all nodes.
func (w *Watch) PIDs() []int { return slices.Concat(w.Nodes()...) }

func (w *Watch) all() []int { return append(w.PIDs(), w.Helpers()...) }

// DetachedCPUNs returns what the nodes and helpers that do not descend from this process have used during the watch, or since
// their start if that was our doing. The kernel will not add it to our children's time.
func (w *Watch) DetachedCPUNs() (sum int64) {
	parents := host.Parents()
	for _, pid := range w.all() {
		if !descendsFromUs(parents, pid) {
			sum += max(0, withChildrenNs(pid)-w.cpuNsBefore[pid])
		}
	}
	return sum
}

func descendsFromUs(parents map[int]int, pid int) bool {
	for range len(parents) { // ids that were reused during the reading could form a loop
		if pid == os.Getpid() || pid == 0 {
			break
		}
		pid = parents[pid]
	}
	return pid == os.Getpid()
}

// OutOfMemory returns a node in which the kernel has killed a process for lack of memory, if there is one.
//
// The cgroup of a container counts its kills, but goes when the container ends, and only the machine's count is left. Any other
// node may share its cgroup, so a kill there is the node's only if that has ended. After a planned outage, an end
// proves nothing.
func (w *Watch) OutOfMemory(plannedOutage bool) (victim Node, found bool) {
	root := os.DirFS("/")
	if kills, _ := procfs.MachineKills.Read(root); kills == w.killsBefore {
		return Node{}, false
	}
	for _, n := range w.nodes {
		kills, counted := n.killCounter.Read(root)
		if file, err := fs.Stat(root, string(n.killCounter)); err == nil && !os.SameFile(file, n.counterFile) {
			counted = false // a service gets a new cgroup when it is restarted
		}
		inCgroup := kills > n.killsBefore
		ended := !plannedOutage && (n.hasEnded || len(meters.Living(slices.Clone(n.PIDs))) == 0)
		if n.Container != "" && (inCgroup || ended) || ended && (inCgroup || !counted) {
			return n.Node, true
		}
	}
	return Node{}, false
}
