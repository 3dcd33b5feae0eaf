package netstat

import (
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"felix/internal/machine/procfs"
)

// ListenerCgroup returns the directory of the cgroup in which the socket that listens at addr was opened, whoever owns it. It
// returns "" before Linux 5.8, and if version 2 of cgroups is not mounted, be it beside version 1. It also does so if
// sockets of several cgroups share the port.
func ListenerCgroup(network string, addr netip.AddrPort) string {
	sockets := socketsAt(os.DirFS("/"), network, addr)
	var ids []uint64
	query := inetQuery{Protocol: unix.IPPROTO_TCP, States: 1 << unix.BPF_TCP_LISTEN}
	if network == "udp" {
		query = inetQuery{Protocol: unix.IPPROTO_UDP, States: 1 << unix.BPF_TCP_CLOSE}
	}
	dumpInet(query, func(message []byte) {
		if s := parseInetSocket(message); s.Cgroup != 0 && slices.Contains(sockets, fmt.Sprintf("socket:[%d]", s.Inode)) {
			ids = append(ids, s.Cgroup)
		}
	})
	if len(slices.Compact(ids)) != 1 {
		return ""
	}
	return CgroupDir(ids[0])
}

// CgroupDir looks for the directory whose inode is the id of a cgroup. It returns "" if there is none.
func CgroupDir(id uint64) (found string) {
	if mount := procfs.Cgroup2Mount(os.DirFS("/")); mount != "" {
		_ = filepath.WalkDir("/"+mount, func(dir string, entry fs.DirEntry, err error) error { // it returns no error
			var stat unix.Stat_t
			if err == nil && entry.IsDir() && unix.Stat(dir, &stat) == nil && stat.Ino == id {
				found = dir
				return fs.SkipAll
			}
			return nil
		})
	}
	return found
}
