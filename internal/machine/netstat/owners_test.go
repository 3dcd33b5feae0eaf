package netstat

import (
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"felix/internal/machine/procfs"
)

func TestSocketOwnerIsFound(t *testing.T) {
	const heading = "sl local_address rem_address st queues tr retrnsmt uid timeout inode ref pointer drops x\n"
	socket := func(addr, inode string) string {
		return " 1: " + addr + " 00000000:0000 07 0:0 00:0 0 0 0 " + inode + " 2 0 0\n"
	}
	link := func(to string) *fstest.MapFile { return &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte(to)} }
	root := fstest.MapFS{
		"proc/net/udp": {Data: []byte(heading + socket("00000000:1388", "10") + socket("0100007F:1388", "11") + socket("00000000:1389", "12") + socket("00000000:138D", "12") + socket("00000000:138E", "15"))},
		"proc/net/udp6": {Data: []byte(heading + socket("00000000000000000000000000000000:138A", "13") +
			socket("00000000000000000000000001000000:138B", "14") + socket("00000000000000000000000000000000:138D", "13"))},
		// An accepted connection has the same local address as its listener.
		"proc/net/tcp": {Data: []byte(heading + strings.Replace(socket("0100007F:1388", "12"), " 07 ", " 01 ", 1) +
			strings.Replace(socket("0100007F:1388", "13"), " 07 ", " 0A ", 1))},
		"proc/7/fd/3":    link("socket:[11]"),
		"proc/12/fd/3":   link("socket:[15]"),
		"proc/8/fd/0":    link("/dev/null"),
		"proc/8/fd/4":    link("socket:[12]"),
		"proc/9/fd/5":    link("socket:[13]"),
		"proc/10/fd/5":   link("socket:[14]"),
		"proc/11/fd/5":   link("socket:[10]"),
		"proc/self/fd/5": link("socket:[11]"),
	}
	for addr, want := range map[string]int{
		"127.0.0.1:5000": 7,  // the socket that is bound to this address
		"192.0.2.1:5000": 11, // the socket that is bound to every address
		"127.0.0.1:5001": 8,
		"127.0.0.1:5002": 9, // one socket for IPv4 and IPv6
		"[::1]:5003":     10,
		"127.0.0.1:5004": 0,
		"127.0.0.1:5005": 8, // each IP version has a socket of its own
		"127.0.0.1:5006": 12,
	} {
		pids, err := socketOwners(root, "udp", netip.MustParseAddrPort(addr))
		if (err == nil) != (want != 0) || err == nil && !slices.Equal(pids, []int{want}) {
			t.Errorf("%s: processes %d, %v; want %d", addr, pids, err, want)
		}
	}
	addr := netip.MustParseAddrPort("127.0.0.1:5000")
	if pids, err := socketOwners(root, "tcp", addr); !slices.Equal(pids, []int{9}) {
		t.Errorf("TCP: processes %d, %v; want 9, which listens", pids, err)
	}

	table := root["proc/net/tcp"]
	table.Data = append(table.Data, strings.Replace(socket("0100007F:1388", "16"), " 07 ", " 0A ", 1)...) // SO_REUSEPORT
	if pids, err := socketOwners(root, "tcp", addr); err == nil {
		t.Errorf("processes %d, although the owner of a second socket is not visible", pids)
	}
	root["proc/20/fd/3"], root["proc/21/fd/3"], root["proc/1/fd/3"] = link("socket:[16]"), link("socket:[13]"), link("socket:[13]")
	root["proc/1/comm"] = &fstest.MapFile{Data: []byte("systemd\n")}
	if pids, err := socketOwners(root, "tcp", addr); !slices.Equal(pids, []int{9, 20, 21}) {
		t.Errorf("a shared port: processes %d, %v; want 9, 20 and 21", pids, err)
	}
}

func TestOwnSocketIsOurs(t *testing.T) {
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	pids, err := SocketOwners("udp", c.LocalAddr().(*net.UDPAddr).AddrPort())
	switch {
	case runtime.GOOS != "linux":
		if pids != nil || err == nil || err.Error() != procfs.OnlyLinux {
			t.Errorf("processes %d, %v; want the error %q", pids, err, procfs.OnlyLinux)
		}
	case !slices.Contains(pids, os.Getpid()):
		t.Errorf("processes %d, %v; want this one, %d", pids, err, os.Getpid())
	}
	if _, err := SocketOwners("udp", netip.MustParseAddrPort("192.0.2.1:5000")); !errors.Is(err, ErrElsewhere) {
		t.Errorf("an address of another machine: %v", err)
	}
}
