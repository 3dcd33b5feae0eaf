// Package cputime shows where a broker spends its CPU time, by sorting the samples of pprof profiles into groups such
// as "crypto" or "scheduling". It reads profiles but does not record them.
//
// Each sample belongs to one group, chosen by the first rule that matches its stack. "Runtime frames" are the
// consecutive frames of the Go runtime at the innermost end of the stack.
//
//  1. If a runtime frame allocates or collects garbage, the group is "allocation and GC". This includes clearing new memory.
//  2. If the innermost frame copies or clears memory, the group is "memory copies", whoever called it.
//  3. If a runtime frame parks, wakes or chooses goroutines, runs timers or polls the network, the group is "scheduling".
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

// classify returns the group of a stack, and the frame to which its time is attributed. That frame is the innermost one
// whose package has a group other than Sockets, so a system call is attributed to its caller. spender is nil if there is
// no such frame, as for the garbage collector.
func classify(stack []*profile.Location) (group Group, spender *profile.Line) {
	var frames []*profile.Line // innermost first
	for _, loc := range stack {
		for i := range loc.Line { // several if functions were inlined
			if loc.Line[i].Function != nil {
				frames = append(frames, &loc.Line[i])
			}
		}
	}
	var runtimeFuncs []string // function names of the runtime frames
	for _, f := range frames {
		pkg, name := split(f.Function.Name)
		if !isRuntime(pkg) {
			break
		}
		runtimeFuncs = append(runtimeFuncs, name)
	}
	group = groupOfRuntime(runtimeFuncs)
	for _, f := range frames[len(runtimeFuncs):] {
		pkg, _ := split(f.Function.Name)
		g := groupOfPackage(pkg)
		group = cmp.Or(group, g) // keep the first group found
		if g != "" && g != Sockets {
			return group, f
		}
	}
	return cmp.Or(group, Other), nil
}

// Name prefixes of the functions in package runtime, by group.
var (
	memoryPrefixes = []string{
		"mallocgc", "newobject", "makeslice", "growslice", "rawbyteslice", "rawstring", "newarray", "gc", "bgsweep", "bgscavenge",
		"sweep", "scan", "greyobject", "markroot", "wbBuf", "(*mcache)", "(*mcentral)", "(*mheap)", "(*mspan)", "(*gcWork)",
		"(*gcControllerState)", "(*sweepLocked)", "deductAssistCredit", "deductSweepCredit", "nextFreeFast", "profilealloc",
	}
	copyPrefixes       = []string{"memmove", "memclr", "typedmemmove", "bulkBarrierPreWrite"}
	schedulingPrefixes = []string{
		"mcall", "park_m", "gopark", "goready", "ready", "schedule", "findRunnable", "findrunnable", "execute", "gogo",
		"stealWork", "runqgrab", "runqsteal", "runqget", "runqput", "globrunq", "wakep", "startm", "stopm", "mPark",
		"handoffp", "acquirep", "releasep", "notesleep", "notetsleep", "notewakeup", "futex", "lock2", "unlock2", "osyield",
		"procyield", "usleep", "resetspinning", "netpoll", "goschedImpl", "gosched_m", "gopreempt_m", "asyncPreempt",
		"goexit0", "newproc", "mstart", "sysmon", "retake", "preempt", "selectgo", "chansend", "chanrecv", "send", "recv",
		"semrelease", "semacquire", "notifyList", "(*timer", "(*timers)", "checkTimers", "goroutineReady",
		"checkRunqs", "pidle", "dropg", "exitsyscall0",
	}
)

// groupOfRuntime applies rules 1 to 3 to the runtime frames of a stack, innermost first. It returns "" if none matches.
func groupOfRuntime(runtimeFuncs []string) Group {
	switch {
	case anyHasPrefix(runtimeFuncs, memoryPrefixes):
		return Memory
	case len(runtimeFuncs) > 0 && hasAnyPrefix(runtimeFuncs[0], copyPrefixes):
		return Copies
	case anyHasPrefix(runtimeFuncs, schedulingPrefixes):
		return Scheduling
	}
	return ""
}

func anyHasPrefix(names, prefixes []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return hasAnyPrefix(name, prefixes) })
}

func hasAnyPrefix(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// packageGroups maps a package path, including its subpackages, to a group. The first match wins.
var packageGroups = []struct {
	path  string
	group Group
}{
	{"crypto", Crypto}, {"vendor/golang.org/x/crypto", Crypto}, {"golang.org/x/crypto", Crypto},
	{"syscall", Sockets}, {"internal/syscall", Sockets}, {"golang.org/x/sys", Sockets}, {"internal/poll", Sockets},
	{"net", Sockets}, {"golang.org/x/net", Sockets},
	{"github.com/quic-go", QUIC},
	{"felix/broker", Broker}, {"felix/client", Client}, {"felix/internal/transport", Transport}, {"felix/internal/wire", Wire},
	{"felix/internal/fifo", ""}, // attributed to its caller, the broker or the client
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

// isRuntime reports whether pkg belongs to the runtime. That includes the runtime's raw system calls, whose purpose only
// the calling frame reveals.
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
