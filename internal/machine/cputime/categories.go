// Package cputime shows where a broker spends its CPU time, by sorting the samples of pprof
// profiles into groups such as "crypto" or "scheduling". It reads profiles but does not record them.
//
// Each sample belongs to one group, chosen by the first rule that matches its stack. "Runtime
// frames" are the consecutive frames of the Go runtime at the innermost end of the stack.
//
//  1. If a runtime frame allocates or collects garbage, the group is "allocation and GC". This
//     includes clearing new memory.
//  2. If the innermost frame copies or clears memory, the group is "memory copies", whoever
//     called it.
//  3. If a runtime frame parks, wakes or chooses goroutines, runs timers or polls the network, the
//     group is "scheduling".
//  4. Otherwise the package of the innermost frame outside the runtime decides. Helpers of the
//     standard library, such as locks, buffers and sorting, have no group of their own. Their time
//     belongs to the package that called them. System calls (syscalls.go) and quic-go (quic.go) are divided further.
//  5. All other samples are in the group "other".
//
// Another project's server, whose profile comes from its pprof endpoint or from perf, has no Felix groups: see server.go.
// The time for which a server waits is in a profile of its own: see waits.go. So is its memory: see allocations.go.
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
	Crypto      Group = "crypto"
	Sending     Group = "sending to sockets"
	Receiving   Group = "receiving from sockets"
	Sockets     Group = "other socket calls"
	Files       Group = "file system calls"
	Sleeps      Group = "sleep system calls"
	OtherCalls  Group = "other system calls"
	QUICPacking Group = "quic-go packing"           // and unpacking
	QUICAcks    Group = "quic-go acks and recovery" // with congestion control
	QUICStreams Group = "quic-go streams"           // with flow control
	QUICCrypto  Group = "quic-go encryption"
	QUICOther   Group = "quic-go connections" // the rest: their loops, timers and queues
	Broker      Group = "felix broker"
	Client      Group = "felix client"
	Transport   Group = "felix transport"
	Wire        Group = "felix wire"
	Bench       Group = "felix bench"   // the rest of this repository, which measures the broker
	Server      Group = "server's code" // of a server that is a program of its own
	Copies      Group = "memory copies"
	Memory      Group = "allocation and GC"
	Scheduling  Group = "scheduling"
	Other       Group = "other"
)

// noGroup is the result of a rule that does not match.
const noGroup Group = ""

// Groups holds the groups of Felix's processes, in the order of a report's rows.
var Groups = []Group{
	Sending, Receiving, Sockets, Files, Sleeps, OtherCalls,
	QUICPacking, QUICAcks, QUICStreams, QUICCrypto, QUICOther, Crypto,
	Broker, Client, Transport, Wire, Bench,
	Copies, Memory, Scheduling, Other,
}

// classify returns the group of a stack, and the frame that is responsible for its time.
// The frame is nil if there is none, as for the garbage collector.
func classify(stack []*profile.Location) (Group, *profile.Line) {
	frames := framesOf(stack)
	runtimeFuncs := leadingRuntimeFuncs(frames)
	callers := withoutRawCallback(frames[len(runtimeFuncs):])

	group := groupOfRuntime(runtimeFuncs)
	if group == noGroup {
		group = groupOfCallers(callers)
	}
	return group, responsibleFrame(callers)
}

// framesOf returns the frames of a stack, innermost first.
func framesOf(stack []*profile.Location) []*profile.Line {
	var frames []*profile.Line
	for _, loc := range stack {
		for i := range loc.Line { // several if functions were inlined
			if loc.Line[i].Function != nil {
				frames = append(frames, &loc.Line[i])
			}
		}
	}
	return frames
}

// leadingRuntimeFuncs returns the function names of the runtime frames, without their package.
func leadingRuntimeFuncs(frames []*profile.Line) []string {
	var names []string
	for _, f := range frames {
		pkg, name := splitFuncName(f.Function.Name)
		if !isRuntime(pkg) {
			break
		}
		names = append(names, name)
	}
	return names
}

// groupOfRuntime applies rules 1 to 3 to the runtime frames of a stack, innermost first.
func groupOfRuntime(runtimeFuncs []string) Group {
	switch {
	case anyHasPrefix(runtimeFuncs, memoryPrefixes):
		return Memory
	case len(runtimeFuncs) > 0 && hasAnyPrefix(runtimeFuncs[0], copyPrefixes):
		return Copies
	case anyHasPrefix(runtimeFuncs, schedulingPrefixes):
		return Scheduling
	}
	return noGroup
}

// groupOfCallers applies rules 4 and 5 to the frames that follow the runtime frames.
func groupOfCallers(callers []*profile.Line) Group {
	for i, f := range callers {
		switch group := groupOfFrame(f); group {
		case noGroup:
		case OtherCalls:
			return groupOfGoCall(callers)
		case Crypto, QUICOther:
			return cmp.Or(groupInQUIC(callers[i:]), group)
		default:
			return group
		}
	}
	return Other
}

// responsibleFrame returns the innermost frame whose package has a group, or nil. It skips the
// group OtherCalls, so that a system call is attributed to its caller.
func responsibleFrame(callers []*profile.Line) *profile.Line {
	for _, f := range callers {
		if group := groupOfFrame(f); group != noGroup && group != OtherCalls {
			return f
		}
	}
	return nil
}

// groupOfFrame returns the group of the package to which a frame belongs, or noGroup.
func groupOfFrame(f *profile.Line) Group {
	pkg, _ := splitFuncName(f.Function.Name)
	for _, p := range packageGroups {
		if pkg == p.path || strings.HasPrefix(pkg, p.path+"/") {
			return p.group
		}
	}
	return noGroup
}

// isRuntime reports whether pkg belongs to the runtime. That includes the runtime's raw system
// calls, whose purpose only the calling frame reveals.
func isRuntime(pkg string) bool {
	switch pkg {
	case "", "runtime", "internal/bytealg", "internal/abi":
		return true
	}
	return strings.HasPrefix(pkg, "runtime/internal/") || strings.HasPrefix(pkg, "internal/runtime/")
}

// splitFuncName splits "felix/broker.(*stream).publish" into "felix/broker" and "(*stream).publish".
// The package is "" for a function in assembly or C.
func splitFuncName(function string) (pkg, name string) {
	// The package ends at the first dot after the last slash. Type arguments can contain both.
	withoutTypeArgs, _, _ := strings.Cut(function, "[")
	afterSlash := strings.LastIndexByte(withoutTypeArgs, '/') + 1
	dot := strings.IndexByte(withoutTypeArgs[afterSlash:], '.')
	if dot < 0 {
		return "", function
	}
	pkgEnd := afterSlash + dot
	return function[:pkgEnd], function[pkgEnd+1:]
}

func anyHasPrefix(names, prefixes []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return hasAnyPrefix(name, prefixes) })
}

func hasAnyPrefix(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// packageGroups maps a package path, including its subpackages, to a group. The first match wins.
// OtherCalls stands for all system calls here, and groupOfGoCall tells them apart. Likewise for QUICOther and groupInQUIC.
var packageGroups = []struct {
	path  string
	group Group
}{
	{"crypto", Crypto},
	{"vendor/golang.org/x/crypto", Crypto},
	{"golang.org/x/crypto", Crypto},
	{"syscall", OtherCalls},
	{"internal/syscall", OtherCalls},
	{"golang.org/x/sys", OtherCalls},
	{"internal/poll", OtherCalls},
	{"net", OtherCalls},
	{"golang.org/x/net", OtherCalls},
	{"github.com/quic-go", QUICOther},
	{"felix/broker", Broker},
	{"felix/client", Client},
	{"felix/internal/felix/transport", Transport},
	{"felix/internal/felix/wire", Wire},
	{"felix/internal/felix/rawcall", noGroup}, // attributed to its caller
	{"felix/internal/felix/fifo", noGroup},    // attributed to its caller, the broker or the client
	{"felix/internal/felix/lag", noGroup},     // likewise
	{"felix/internal/felix/resend", noGroup},  // likewise
	{"felix/internal/small/enum", noGroup},
	{"felix/internal/small/optional", noGroup},
	{"felix/internal/small/phrase", noGroup},
	// Stored profiles have the former paths of these.
	{"felix/internal/transport", Transport},
	{"felix/internal/wire", Wire},
	{"felix/internal/rawcall", noGroup},
	{"felix/internal/fifo", noGroup},
	{"felix/internal/enum", noGroup},
	{"felix", Bench},
}

// Name prefixes of the functions in package runtime, by group.
var (
	memoryPrefixes = []string{
		// allocation
		"mallocgc", "newobject", "makeslice", "growslice", "rawbyteslice", "rawstring", "newarray",
		"(*mcache)", "(*mcentral)", "(*mheap)", "(*mspan)", "nextFreeFast", "profilealloc",
		// garbage collection
		"gc", "bgsweep", "bgscavenge", "sweep", "scan", "greyobject", "markroot", "wbBuf",
		"(*gcWork)", "(*gcControllerState)", "(*sweepLocked)", "deductAssistCredit", "deductSweepCredit",
	}
	copyPrefixes = []string{"memmove", "memclr", "typedmemmove", "bulkBarrierPreWrite"}

	schedulingPrefixes = []string{
		// starting, parking and preempting goroutines
		"newproc", "goexit0", "mcall", "park_m", "gopark", "goready", "ready", "dropg", "exitsyscall0",
		"goschedImpl", "gosched_m", "gopreempt_m", "asyncPreempt", "sysmon", "retake", "preempt",
		// choosing the next goroutine
		"schedule", "findRunnable", "findrunnable", "execute", "gogo", "stealWork",
		"runqgrab", "runqsteal", "runqget", "runqput", "globrunq", "checkRunqs",
		// threads and processors
		"wakep", "startm", "stopm", "mPark", "mstart", "handoffp", "acquirep", "releasep", "pidle",
		"notesleep", "notetsleep", "notewakeup", "futex", "lock2", "unlock2",
		"osyield", "procyield", "usleep", "resetspinning",
		// channels and semaphores
		"selectgo", "chansend", "chanrecv", "send", "recv", "semrelease", "semacquire", "notifyList",
		// timers and the network poller
		"(*timer", "(*timers)", "checkTimers", "goroutineReady", "netpoll",
	}
)
