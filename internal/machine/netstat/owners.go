package netstat

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"felix/internal/machine/procfs"
)

// This file finds the processes of a server from its network address.

// ErrElsewhere says that a server runs on another machine.
var ErrElsewhere = errors.New("not an address of this machine")

// ErrOtherUser says that a socket is there, but that its process may belong to another user.
var ErrOtherUser = errors.New("the processes of other users cannot be read")

// SocketOwners returns the processes that listen on addr, in the order of their ids. There are several if they have inherited
// one socket, or share the port by SO_REUSEPORT. network is "udp" or "tcp". It scans the open files of every process, which
// takes a few milliseconds.
//
// It fails if addr belongs to another machine, if an owner's open files are not readable, and on systems other than Linux.
func SocketOwners(network string, addr netip.AddrPort) (pids []int, err error) {
	if !IsOwn(addr.Addr()) {
		return nil, fmt.Errorf("%s is %w", addr.Addr(), ErrElsewhere)
	}
	if runtime.GOOS != "linux" {
		return nil, errors.New(procfs.OnlyLinux)
	}
	return socketOwners(os.DirFS("/"), network, addr)
}

// socketOwners looks up the inodes of the sockets at addr, and then the processes that have them open.
func socketOwners(root fs.FS, network string, addr netip.AddrPort) (pids []int, err error) {
	sockets := socketsAt(root, network, addr)
	if len(sockets) == 0 {
		return nil, fmt.Errorf("no %s socket at %s", strings.ToUpper(network), addr)
	}
	procDirs, err := fs.Glob(root, "proc/[0-9]*")
	if err != nil {
		return nil, err
	}
	anyUnreadable, owned := false, map[string]bool{}
	for _, procDir := range procDirs {
		open, err := openOf(root, procDir, sockets)
		anyUnreadable = anyUnreadable || errors.Is(err, fs.ErrPermission)
		if len(open) == 0 {
			continue
		}
		if programName(root, procDir) == "systemd" { // it keeps the sockets that it has opened for a service
			continue
		}
		for _, socket := range open {
			owned[socket] = true
		}
		pid, _ := strconv.Atoi(path.Base(procDir)) // only processes have open files
		pids = append(pids, pid)
	}
	switch {
	case len(owned) == len(sockets):
		return slices.Sorted(slices.Values(pids)), nil
	case anyUnreadable:
		return nil, ErrOtherUser
	}
	return nil, fmt.Errorf("no visible process has the %s socket at %s", strings.ToUpper(network), addr)
}

// ListenerUser returns the user who has opened the socket that listens at addr, if there is one.
func ListenerUser(network string, addr netip.AddrPort) (uid int, listens bool) {
	root := os.DirFS("/")
	sockets := socketsAt(root, network, addr)
	for _, socket := range procfs.ReadSockets(root, network) {
		if slices.Contains(sockets, "socket:["+socket.Inode+"]") {
			return socket.UID, true
		}
	}
	return 0, false
}

// socketsAt returns the sockets that are bound to addr, as /proc/PID/fd names them. It falls back to those bound to the
// wildcard address (0.0.0.0 or ::) on addr's port, preferring addr's IP version.
func socketsAt(root fs.FS, network string, addr netip.AddrPort) []string {
	byIP := map[netip.Addr][]string{}
	for _, socket := range procfs.ReadSockets(root, network) {
		ip, name := socket.Local.Addr(), "socket:["+socket.Inode+"]"
		isConnection := network == "tcp" && socket.State != procfs.TCPListening
		// A table that changes while it is read may repeat a row.
		if !isConnection && socket.Local.Port() == addr.Port() && !slices.Contains(byIP[ip], name) {
			byIP[ip] = append(byIP[ip], name)
		}
	}
	ips := []netip.Addr{addr.Addr().Unmap(), netip.IPv4Unspecified(), netip.IPv6Unspecified()}
	if !ips[0].Is4() {
		slices.Reverse(ips[1:])
	}
	for _, ip := range ips {
		if len(byIP[ip]) > 0 {
			return byIP[ip]
		}
	}
	return nil
}

// openOf returns those of files that the process with the directory procDir, such as "proc/42", has open.
func openOf(root fs.FS, procDir string, files []string) (open []string, err error) {
	links, listErr := fs.ReadDir(root, procDir+"/fd") // may return some entries along with an error
	for _, link := range links {
		if target, err := fs.ReadLink(root, procDir+"/fd/"+link.Name()); err == nil && slices.Contains(files, target) {
			open = append(open, target)
		}
	}
	return open, listErr
}

// programName returns the name of the program that a process runs, or "" if it cannot be read.
func programName(root fs.FS, procDir string) string {
	comm, _ := fs.ReadFile(root, procDir+"/comm")
	return strings.TrimSpace(string(comm))
}
