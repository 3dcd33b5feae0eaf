package netstat

import (
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"strings"
)

// UnknownUser stands for the owner of a Unix socket before Linux 5.3.
const UnknownUser = -1

// Socket is one end of an established connection.
type Socket struct {
	Inode   uint32
	Peer    uint32 // the inode of the other end; 0 if that is not in this network namespace
	UID     int    // of the user who has opened it
	Dialled string // the address or path to which this end has connected; "" if it was accepted, or is one of a pair

	// A Unix socket has none of these, and UDP counts no bytes.
	Local, Remote  netip.AddrPort
	Sent, Received int64  // bytes since it was opened, each counted once
	Cgroup         uint64 // the id of that in which it was opened; 0 if unknown
}

// IsTCP reports false for a Unix socket.
func (s Socket) IsTCP() bool { return s.Local.IsValid() }

// OpenSockets returns the inodes of the sockets that a process has open. There are none for a process of another user.
func OpenSockets(pid int) (inodes []uint32) {
	dir := fmt.Sprintf("/proc/%d/fd/", pid)
	links, _ := os.ReadDir(dir) // none if it has ended
	for _, link := range links {
		file, _ := os.Readlink(dir + link.Name()) // fails if it has been closed
		if number, ok := strings.CutPrefix(file, "socket:["); ok {
			inode, _ := strconv.ParseUint(strings.TrimSuffix(number, "]"), 10, 32) // the kernel has written it
			inodes = append(inodes, uint32(inode))
		}
	}
	return inodes
}
