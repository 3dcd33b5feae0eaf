package cputime

import (
	"slices"
	"strings"

	"github.com/google/pprof/profile"
)

// How the names of system calls begin, in lower case. read and write are missing, because they serve sockets and files alike.
var (
	socketCalls = []string{"send", "recv", "readmsg", "writemsg", "accept", "connect", "epoll", "poll", "ppoll", "getsockopt", "setsockopt"}
	syncCalls   = []string{"fsync", "fdatasync", "msync", "sync_file_range", "syncfilerange", "syncfs"}
	fileCalls   = slices.Concat(syncCalls, []string{"pread", "pwrite", "open", "fallocate", "ftruncate", "rename", "unlink", "fstat", "flock"})
	sleepCalls  = []string{"nanosleep", "clock_nanosleep", "clocknanosleep", "usleep"}
)

// groupOfCall returns the group of a system call or its wrapper, or noGroup if the name does not show it.
func groupOfCall(name string) Group {
	switch name = strings.ToLower(name); {
	case hasAnyPrefix(name, socketCalls):
		return Sockets
	case hasAnyPrefix(name, fileCalls):
		return Files
	case hasAnyPrefix(name, sleepCalls):
		return Sleeps
	}
	return noGroup
}

// groupOfGoCall returns the group of a system call in a Go program, from its frames, innermost first.
func groupOfGoCall(frames []*profile.Line) Group {
	group := kindOfGoCall(frames)
	if group != Sockets {
		return group
	}
	for _, f := range frames {
		if _, name := splitFuncName(f.Function.Name); groupOfFrame(f) == OtherCalls {
			if direction := directionOf(withoutReceiver(name)); direction != noGroup {
				return direction
			}
		}
	}
	return Sockets
}

// directionOf returns Sending or Receiving for a call on a socket or its wrapper, or noGroup if it does neither.
func directionOf(name string) Group {
	switch name = strings.TrimPrefix(strings.ToLower(name), "raw"); {
	case hasAnyPrefix(name, []string{"send", "write"}):
		return Sending
	case hasAnyPrefix(name, []string{"recv", "read"}):
		return Receiving
	}
	return noGroup
}

// withoutRawCallback cuts off the function that a syscall.RawConn has called back to make a system call. One such wrapper often
// serves both directions, so the time belongs to whoever has asked for the read or the write. frames are innermost first.
func withoutRawCallback(frames []*profile.Line) []*profile.Line {
	known := slices.IndexFunc(frames, func(f *profile.Line) bool { return groupOfFrame(f) != noGroup })
	if known < 0 || groupOfFrame(frames[known]) != OtherCalls {
		return frames
	}
	return frames[max(0, slices.IndexFunc(frames, func(f *profile.Line) bool {
		return f.Function.Name == "internal/poll.(*FD).RawRead" || f.Function.Name == "internal/poll.(*FD).RawWrite"
	})):]
}

// kindOfGoCall is groupOfGoCall without the direction.
func kindOfGoCall(frames []*profile.Line) Group {
	for _, f := range frames {
		pkg, name := splitFuncName(f.Function.Name)
		switch {
		case pkg == "os":
			return Files
		case pkg == "net" || strings.HasPrefix(pkg, "golang.org/x/net") || groupOfFrame(f) == Transport:
			return Sockets
		case groupOfFrame(f) == OtherCalls:
			if group := groupOfCall(withoutReceiver(name)); group != noGroup {
				return group
			}
		}
	}
	return OtherCalls
}

func withoutReceiver(method string) string { return method[strings.LastIndexByte(method, '.')+1:] }

// groupInKernel returns the group that a function of the kernel shows, or noGroup.
func groupInKernel(function string) Group {
	switch {
	case hasAnyPrefix(function, []string{"sock_", "tcp_", "udp_", "inet_", "do_epoll", "do_sys_poll", "do_select"}):
		return Sockets
	case hasAnyPrefix(function, []string{"ext4_file_", "xfs_file_", "btrfs_file_", "shmem_file_", "generic_file_", "pipe_", "anon_pipe_"}):
		return Files
	}
	return groupOfCall(callOfEntry(function))
}

// callOfEntry returns the system call that a function such as __x64_sys_fsync implements, or "".
func callOfEntry(function string) string {
	prefix, call, _ := strings.Cut(strings.TrimLeft(function, "_"), "_sys_")
	if slices.Contains([]string{"x64", "arm64", "se", "do"}, prefix) && call != "call" { // x64_sys_call dispatches all of them
		return call
	}
	return ""
}
