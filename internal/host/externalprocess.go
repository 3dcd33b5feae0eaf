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

// This file supports measuring a server that the benchmark did not start. It finds the server's process from its
// network address, and reads the process's CPU time and peak memory from /proc.

// SocketOwner returns the process that listens on addr. network is "udp" or "tcp". It scans the open files of every
// process, which takes a few milliseconds. It fails if addr belongs to another machine, if the owner's open files are not
// readable, and on systems other than Linux.
func SocketOwner(network string, addr netip.AddrPort) (pid int, err error) {
	if runtime.GOOS != "linux" {
		return 0, errors.New(onlyLinux)
	}
	if _, err := InterfaceOf(addr.Addr()); err != nil && !addr.Addr().IsLoopback() {
		return 0, fmt.Errorf("%s is not an address of this machine", addr.Addr())
	}
	return socketOwner(os.DirFS("/"), network, addr)
}

// forwarders are proxies that listen on the host and forward traffic to a container. Their usage is not the server's.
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
	anyUnreadable := false
	for _, process := range processes {
		found, err := hasOpen(root, process, "socket:["+inode+"]")
		anyUnreadable = anyUnreadable || errors.Is(err, fs.ErrPermission)
		if !found {
			continue
		}
		comm, _ := fs.ReadFile(root, process+"/comm") // the program's name; if unreadable, assume it is not a forwarder
		if program := strings.TrimSpace(string(comm)); slices.Contains(forwarders, program) {
			return 0, fmt.Errorf("%s only passes the packets on to a container", program)
		}
		return strconv.Atoi(path.Base(process))
	}
	if anyUnreadable {
		return 0, errors.New("the processes of other users cannot be read")
	}
	return 0, fmt.Errorf("no visible process has the %s socket at %s", strings.ToUpper(network), addr)
}

// hasOpen reports whether the process with the directory procDir, such as "proc/42", has file open.
func hasOpen(root fs.FS, procDir, file string) (bool, error) {
	links, err := fs.ReadDir(root, procDir+"/fd")
	for _, link := range links {
		if target, err := fs.ReadLink(root, procDir+"/fd/"+link.Name()); err == nil && target == file {
			return true, nil
		}
	}
	return false, err
}

// Layout of the socket tables /proc/net/tcp, tcp6, udp and udp6, which have one line per socket.
const (
	socketAddrColumn  = 1 // local address
	socketStateColumn = 3
	socketInodeColumn = 9
	minSocketColumns  = 13
)

// socketInode returns the inode of the socket bound to addr. It falls back to a socket bound to the wildcard address
// (0.0.0.0 or ::) on addr's port, preferring addr's IP version.
func socketInode(root fs.FS, network string, addr netip.AddrPort) (inode string, ok bool) {
	const listening = "0A" // state of a TCP socket
	want := addr.Addr().Unmap()
	for _, file := range []string{"proc/net/" + network, "proc/net/" + network + "6"} {
		b, err := fs.ReadFile(root, file)
		if err != nil {
			continue // without IPv6 the second file is missing
		}
		for line := range strings.Lines(string(b)) {
			f := strings.Fields(line)
			if len(f) < minSocketColumns {
				continue // not a socket
			}
			if network == "tcp" && f[socketStateColumn] != listening {
				continue // a connection that the server has accepted
			}
			local, err := parseSocketAddr(f[socketAddrColumn])
			if err != nil || local.Port() != addr.Port() {
				continue // the heading, or another socket
			}
			if local.Addr() == want {
				return f[socketInodeColumn], true
			}
			sameVersion := local.Addr().Is4() == want.Is4()
			if local.Addr().IsUnspecified() && (!ok || sameVersion) {
				inode, ok = f[socketInodeColumn], true
			}
		}
	}
	return inode, ok
}

// parseSocketAddr parses an address in /proc/net, such as "0100007F:1388" for 127.0.0.1:5000. The IP address is a
// sequence of 32-bit words of 8 hex digits each, in native byte order.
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

// UsageOf returns the CPU time (in steps of 10 ms) and peak memory of another process since it started. All other fields
// of the result are nil or 0.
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
	// Skip the program's name, which is in parentheses and may contain spaces. Fields are counted from there.
	const utimeField, stimeField = 11, 12
	nameEnd := strings.LastIndexByte(string(b), ')')
	f := strings.Fields(string(b[nameEnd+1:]))
	if len(f) <= stimeField {
		return Usage{}, fmt.Errorf("/%s/stat has an unknown format", dir)
	}
	userTicks, userErr := strconv.ParseInt(f[utimeField], 10, 48)
	systemTicks, systemErr := strconv.ParseInt(f[stimeField], 10, 48)
	if err := errors.Join(userErr, systemErr); err != nil {
		return Usage{}, fmt.Errorf("/%s/stat has an unknown format: %w", dir, err)
	}
	userNs, systemNs := userTicks*int64(cpuTick), systemTicks*int64(cpuTick)
	return Usage{UserNs: &userNs, SystemNs: &systemNs, MaxRSSBytes: peakMemory(root, dir)}, nil
}

// peakMemory returns the peak resident memory, in bytes, of the process with the directory procDir, or nil if unknown.
func peakMemory(root fs.FS, procDir string) *int64 {
	status, _ := fs.ReadFile(root, procDir+"/status") // empty after an error
	if n, ok := parseKiB(status, "VmHWM"); ok {
		return new(int64(n))
	}
	return nil
}
