package host

import (
	"encoding/binary"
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
)

// This file finds a process that somebody else has started, by its address, and reads what it has used.

// SocketOwner returns the process whose socket receives datagrams for addr, or that listens there. network is "udp" or
// "tcp". SocketOwner fails for an address of another machine, for a process whose open files it may not read, and on
// systems other than Linux. It looks at the open files of every process, which takes some milliseconds.
func SocketOwner(network string, addr netip.AddrPort) (pid int, err error) {
	if runtime.GOOS != "linux" {
		return 0, errors.New(onlyLinux)
	}
	if _, err := InterfaceOf(addr.Addr()); err != nil && !addr.Addr().IsLoopback() {
		return 0, fmt.Errorf("%s is not an address of this machine", addr.Addr())
	}
	return socketOwner(os.DirFS("/"), network, addr)
}

// forwarders are programs that listen at a container's port outside the container, and pass its packets on.
var forwarders = []string{"docker-proxy", "rootlessport"}

func socketOwner(root fs.FS, network string, addr netip.AddrPort) (pid int, err error) {
	inode, ok := socketInode(root, network, addr)
	if !ok {
		return 0, fmt.Errorf("no %s socket at %s", strings.ToUpper(network), addr)
	}
	processes, err := fs.Glob(root, "proc/[0-9]*")
	if err != nil {
		return 0, err
	}
	unreadable := false // at least one process
	for _, process := range processes {
		found, err := hasOpen(root, process, "socket:["+inode+"]")
		unreadable = unreadable || errors.Is(err, fs.ErrPermission)
		if !found {
			continue
		}
		comm, _ := fs.ReadFile(root, process+"/comm") // the program's name; without one it counts as no forwarder
		if program := strings.TrimSpace(string(comm)); slices.Contains(forwarders, program) {
			return 0, fmt.Errorf("%s only passes the packets on to a container", program)
		}
		return strconv.Atoi(path.Base(process))
	}
	if unreadable {
		return 0, errors.New("the processes of other users cannot be read")
	}
	return 0, fmt.Errorf("no visible process has the %s socket at %s", strings.ToUpper(network), addr)
}

// hasOpen reports whether a process has a file open. process is its directory in /proc, where fd has a link for each
// open file.
func hasOpen(root fs.FS, process, file string) (bool, error) {
	links, err := fs.ReadDir(root, process+"/fd")
	for _, link := range links {
		if target, err := fs.ReadLink(root, process+"/fd/"+link.Name()); err == nil && target == file {
			return true, nil
		}
	}
	return false, err
}

// socketInode returns the inode of the socket that is bound to addr. If there is none, it takes a socket that is bound
// to the same port of every address (0.0.0.0 or ::), preferably one of the same IP version.
func socketInode(root fs.FS, network string, addr netip.AddrPort) (inode string, ok bool) {
	const listening = "0A" // state of a TCP socket
	want := addr.Addr().Unmap()
	for _, file := range []string{"proc/net/" + network, "proc/net/" + network + "6"} {
		b, err := fs.ReadFile(root, file)
		if err != nil {
			continue // without IPv6 the second file is missing
		}
		for line := range strings.Lines(string(b)) {
			f := strings.Fields(line) // f[1] is the local address, f[3] the state and f[9] the inode
			if len(f) < 13 {
				continue // not a socket
			}
			if network == "tcp" && f[3] != listening {
				continue // a connection that the server has accepted
			}
			local, err := parseSocketAddr(f[1])
			if err != nil || local.Port() != addr.Port() {
				continue // the heading, or another socket
			}
			if local.Addr() == want {
				return f[9], true
			}
			sameVersion := local.Addr().Is4() == want.Is4()
			if local.Addr().IsUnspecified() && (!ok || sameVersion) {
				inode, ok = f[9], true
			}
		}
	}
	return inode, ok
}

// parseSocketAddr parses an address of /proc/net, such as "0100007F:1388" for 127.0.0.1:5000. The IP address is in
// hexadecimal words of 32 bits. Their bytes are in the machine's order.
func parseSocketAddr(s string) (netip.AddrPort, error) {
	words, port, _ := strings.Cut(s, ":")
	p, err := strconv.ParseUint(port, 16, 16)
	if err != nil {
		return netip.AddrPort{}, err
	}
	var ip []byte
	for ; len(words) >= 8; words = words[8:] {
		w, err := strconv.ParseUint(words[:8], 16, 32)
		if err != nil {
			return netip.AddrPort{}, err
		}
		ip = binary.NativeEndian.AppendUint32(ip, uint32(w))
	}
	a, ok := netip.AddrFromSlice(ip)
	if !ok || words != "" {
		return netip.AddrPort{}, fmt.Errorf("address %q: want host:port", s)
	}
	return netip.AddrPortFrom(a.Unmap(), uint16(p)), nil
}

// UsageOf returns what another process has used since it started: its CPU time, in steps of 10 ms, and its peak
// memory. The other fields stay nil or 0, because only the process itself knows them.
func UsageOf(pid int) (Usage, error) {
	if runtime.GOOS != "linux" {
		return Usage{}, errors.New(onlyLinux)
	}
	return usageOf(os.DirFS("/"), pid)
}

func usageOf(root fs.FS, pid int) (Usage, error) {
	dir := fmt.Sprintf("proc/%d", pid)
	b, err := fs.ReadFile(root, dir+"/stat")
	if err != nil {
		return Usage{}, errors.New(errorText(err))
	}
	// The program's name is in parentheses and may contain spaces. After it come state, ppid and so on; utime is the
	// 12th field and stime the 13th.
	f := strings.Fields(string(b[strings.LastIndexByte(string(b), ')')+1:]))
	if len(f) < 13 {
		return Usage{}, fmt.Errorf("/%s/stat has an unknown format", dir)
	}
	userTicks, userErr := strconv.ParseInt(f[11], 10, 48)
	systemTicks, systemErr := strconv.ParseInt(f[12], 10, 48)
	if err := errors.Join(userErr, systemErr); err != nil {
		return Usage{}, fmt.Errorf("/%s/stat has an unknown format: %w", dir, err)
	}
	userNs, systemNs := userTicks*int64(cpuTick), systemTicks*int64(cpuTick)
	return Usage{UserNs: &userNs, SystemNs: &systemNs, MaxRSSBytes: peakMemory(root, dir)}, nil
}

// peakMemory returns the most resident memory that a process ever had, in bytes, or nil if that is unknown. process is
// its directory in /proc.
func peakMemory(root fs.FS, process string) *int64 {
	status, _ := fs.ReadFile(root, process+"/status") // empty after an error
	if n, ok := parseKiB(status, "VmHWM"); ok {
		return new(int64(n))
	}
	return nil
}
