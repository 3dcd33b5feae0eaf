// Package cputime sorts the CPU time in profiles into groups that help to tune a broker. It reads profiles, but does
// not record them.
//
// Each sample belongs to one group. Its stack decides, and the runtime's frames at the inner end of the stack come first:
//
//  1. If one of them allocates or collects garbage, the group is "allocation and GC". This includes clearing new memory.
//  2. If the innermost frame copies or clears memory, the group is "memory copies", whoever called it.
//  3. If one of them parks, wakes or chooses goroutines, runs timers or polls the network, the group is "scheduling".
//  4. Otherwise the package of the innermost frame outside the runtime decides. Helpers of the standard library, such
//     as locks, buffers and sorting, have no group of their own. Their time belongs to the package that called them.
//  5. All other samples are in the group "other".
package cputime

import (
	"cmp"
	"slices"
	"strings"

	"github.com/google/pprof/profile"
)

// Group is a purpose on which CPU time was spent.
type Group string

const (
	Crypto     Group = "crypto"
	Sockets    Group = "socket system calls"
	QUIC       Group = "quic-go"
	Broker     Group = "felix broker"
	Client     Group = "felix client"
	Transport  Group = "felix transport"
	Wire       Group = "felix wire"
	Bench      Group = "felix bench" // the rest of this repository, which measures the broker
	Copies     Group = "memory copies"
	Memory     Group = "allocation and GC"
	Scheduling Group = "scheduling"
	Other      Group = "other"
)

// Groups holds all groups in the order of a report's rows.
var Groups = []Group{Crypto, Sockets, QUIC, Broker, Client, Transport, Wire, Bench, Copies, Memory, Scheduling, Other}

// GroupOf returns the group of a sample with this stack.
func GroupOf(stack []*profile.Location) Group {
	group, _ := classify(stack)
	return group
}

// classify returns the group of a stack, and the frame of the function that spent the time: the innermost one in a package
// with a group, apart from system calls. The frame is nil if there is none, as for the garbage collector.
func classify(stack []*profile.Location) (group Group, spender *profile.Line) {
	var frames []*profile.Line // innermost first
	for _, loc := range stack {
		for i := range loc.Line { // several if functions were inlined
			if loc.Line[i].Function != nil {
				frames = append(frames, &loc.Line[i])
			}
		}
	}
	var inner []string // names of the runtime's functions at the inner end
	for _, f := range frames {
		pkg, name := split(f.Function.Name)
		if !isRuntime(pkg) {
			break
		}
		inner = append(inner, name)
	}
	group = groupOfRuntime(inner)
	for _, f := range frames[len(inner):] {
		pkg, _ := split(f.Function.Name)
		g := groupOfPackage(pkg)
		group = cmp.Or(group, g) // the innermost one decides
		if g != "" && g != Sockets {
			return group, f
		}
	}
	return cmp.Or(group, Other), nil
}

// These are the beginnings of the names of functions in package runtime.
var (
	memoryFunctions = []string{
		"mallocgc", "newobject", "makeslice", "growslice", "rawbyteslice", "rawstring", "newarray", "gc", "bgsweep", "bgscavenge",
		"sweep", "scan", "greyobject", "markroot", "wbBuf", "(*mcache)", "(*mcentral)", "(*mheap)", "(*mspan)", "(*gcWork)",
		"(*gcControllerState)", "(*sweepLocked)", "deductAssistCredit", "deductSweepCredit", "nextFreeFast", "profilealloc",
	}
	copyFunctions       = []string{"memmove", "memclr", "typedmemmove", "bulkBarrierPreWrite"}
	schedulingFunctions = []string{
		"mcall", "park_m", "gopark", "goready", "ready", "schedule", "findRunnable", "findrunnable", "execute", "gogo",
		"stealWork", "runqgrab", "runqsteal", "runqget", "runqput", "globrunq", "wakep", "startm", "stopm", "mPark",
		"handoffp", "acquirep", "releasep", "notesleep", "notetsleep", "notewakeup", "futex", "lock2", "unlock2", "osyield",
		"procyield", "usleep", "resetspinning", "netpoll", "goschedImpl", "gosched_m", "gopreempt_m", "asyncPreempt",
		"goexit0", "newproc", "mstart", "sysmon", "retake", "preempt", "selectgo", "chansend", "chanrecv", "send", "recv",
		"semrelease", "semacquire", "notifyList", "(*timer", "(*timers)", "checkTimers", "goroutineReady", "gcstopm",
		"checkRunqs", "pidle", "dropg", "exitsyscall0",
	}
)

// groupOfRuntime returns the group that the runtime's functions at the inner end of a stack decide, or "".
func groupOfRuntime(inner []string) Group {
	switch {
	case anyBegins(inner, memoryFunctions):
		return Memory
	case len(inner) > 0 && begins(inner[0], copyFunctions):
		return Copies
	case anyBegins(inner, schedulingFunctions):
		return Scheduling
	}
	return ""
}

func anyBegins(names, beginnings []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return begins(name, beginnings) })
}

func begins(name string, beginnings []string) bool {
	return slices.ContainsFunc(beginnings, func(b string) bool { return strings.HasPrefix(name, b) })
}

// packageGroups gives packages, with all packages below them, their group. The first entry that matches decides.
var packageGroups = []struct {
	path  string
	group Group
}{
	{"crypto", Crypto}, {"vendor/golang.org/x/crypto", Crypto}, {"golang.org/x/crypto", Crypto},
	{"syscall", Sockets}, {"internal/syscall", Sockets}, {"golang.org/x/sys", Sockets}, {"internal/poll", Sockets},
	{"net", Sockets}, {"golang.org/x/net", Sockets},
	{"github.com/quic-go", QUIC},
	{"felix/broker", Broker}, {"felix/client", Client}, {"felix/internal/transport", Transport}, {"felix/internal/wire", Wire},
	{"felix/internal/fifo", ""}, // counts for its caller, the broker or the client
	{"felix", Bench},
}

// groupOfPackage returns the group of a package, or "" if it has none.
func groupOfPackage(pkg string) Group {
	for _, p := range packageGroups {
		if pkg == p.path || strings.HasPrefix(pkg, p.path+"/") {
			return p.group
		}
	}
	return ""
}

// isRuntime reports whether a package belongs to the runtime. Its raw system calls count too, because the frame that
// called them shows their purpose.
func isRuntime(pkg string) bool {
	switch pkg {
	case "", "runtime", "internal/bytealg", "internal/abi":
		return true
	}
	return strings.HasPrefix(pkg, "runtime/internal/") || strings.HasPrefix(pkg, "internal/runtime/")
}

// split separates the name of a function, such as felix/broker.(*stream).publish, into its package and the rest. The package
// is "" for a function in assembly or C.
func split(function string) (pkg, name string) {
	path := function
	if i := strings.IndexByte(path, '['); i >= 0 {
		path = path[:i] // type arguments can contain slashes and dots
	}
	lastElement := strings.LastIndexByte(path, '/') + 1
	dot := strings.IndexByte(path[lastElement:], '.')
	if dot < 0 {
		return "", function
	}
	return function[:lastElement+dot], function[lastElement+dot+1:]
}
