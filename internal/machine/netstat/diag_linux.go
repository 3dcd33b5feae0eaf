package netstat

import (
	"encoding/binary"
	"iter"
	"net/netip"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file asks the kernel about sockets, which it describes to every user. sock_diag(7) describes the messages.

// inetQuery is a struct inet_diag_req_v2.
type inetQuery struct {
	Family, Protocol, Extensions, _ uint8
	States                          uint32
	LocalPort, RemotePort           [2]byte // these fields name a single socket
	Local, Remote                   [16]byte
	_                               uint32 // any interface
	Cookie                          [2]uint32
}

// unixQuery is a struct unix_diag_req.
type unixQuery struct {
	Family, _, _, _ uint8
	States, _, Show uint32
	_               [8]byte
}

// Diag is a socket for such questions.
type Diag struct {
	fd     int
	answer [2 << 10]byte // on a single socket
}

// OpenDiag returns nil if the kernel refuses.
func OpenDiag() *Diag {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil
	}
	return &Diag{fd: fd}
}

// Close does nothing if d is nil.
func (d *Diag) Close() {
	if d != nil {
		_ = unix.Close(d.fd) // it holds no data
	}
}

// ask sends a query. The kernel answers before the write returns.
func ask[Query inetQuery | unixQuery](d *Diag, flags uint16, query Query) bool {
	request := struct {
		header unix.NlMsghdr
		query  Query
	}{unix.NlMsghdr{Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST | flags}, query}
	request.header.Len = uint32(unsafe.Sizeof(request))
	if flags == unix.NLM_F_DUMP { // which takes too long for a raw call
		_, _, errno := unix.Syscall(unix.SYS_WRITE, uintptr(d.fd), uintptr(unsafe.Pointer(&request)), unsafe.Sizeof(request))
		return errno == 0
	}
	_, _, errno := unix.RawSyscall(unix.SYS_WRITE, uintptr(d.fd), uintptr(unsafe.Pointer(&request)), unsafe.Sizeof(request))
	return errno == 0
}

// TCP describes one end of a connection, and reports false unless that is established. It makes only raw calls and does not
// allocate, so that a sampler can use it.
func (d *Diag) TCP(local, remote netip.AddrPort) (s InetSocket, ok bool) {
	const anyValue, mappedPrefix, typeOffset = ^uint32(0), 12, 4
	q := inetQuery{
		Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, Extensions: 1<<(inetInfo-1) | 1<<(inetMemory-1), States: anyValue,
		Local: local.Addr().As16(), Remote: remote.Addr().As16(), Cookie: [2]uint32{anyValue, anyValue},
	}
	if local.Addr().Is4() {
		q.Family = unix.AF_INET
		copy(q.Local[:], q.Local[mappedPrefix:])
		copy(q.Remote[:], q.Remote[mappedPrefix:])
	}
	binary.BigEndian.PutUint16(q.LocalPort[:], local.Port())
	binary.BigEndian.PutUint16(q.RemotePort[:], remote.Port())
	if !ask(d, 0, q) {
		return s, false
	}
	n, _, errno := unix.RawSyscall(unix.SYS_READ, uintptr(d.fd), uintptr(unsafe.Pointer(&d.answer)), uintptr(len(d.answer)))
	if errno != 0 || n < unix.NLMSG_HDRLEN || binary.NativeEndian.Uint16(d.answer[typeOffset:]) != unix.SOCK_DIAG_BY_FAMILY {
		return s, false
	}
	s = parseInetSocket(d.answer[unix.NLMSG_HDRLEN:n])
	return s, s.hasInfo && s.state == unix.BPF_TCP_ESTABLISHED // for a connection that has closed, the kernel may name its listener
}

// dump passes on the kernel's message on each socket that a query selects. The message is valid only during the call.
func dump[Query inetQuery | unixQuery](query Query, each func(message []byte)) {
	d := OpenDiag()
	defer d.Close()
	if d == nil || !ask(d, unix.NLM_F_DUMP, query) {
		return
	}
	answer := make([]byte, 32<<10)
	for {
		n, err := unix.Read(d.fd, answer)
		if err != nil || n == 0 { // each part is there once the previous one was read
			return
		}
		parts, _ := syscall.ParseNetlinkMessage(answer[:n]) // none if it is malformed
		for _, part := range parts {
			if part.Header.Type == unix.SOCK_DIAG_BY_FAMILY {
				each(part.Data)
			}
		}
	}
}

// dumpInet is dump for both versions of IP.
func dumpInet(query inetQuery, each func(message []byte)) {
	for _, query.Family = range []uint8{unix.AF_INET, unix.AF_INET6} {
		dump(query, each)
	}
}

// attributes yields the types and values of the attributes that follow the fixed part of a message.
func attributes(rest []byte) iter.Seq2[uint16, []byte] {
	return func(yield func(uint16, []byte) bool) {
		for len(rest) >= unix.NLA_HDRLEN {
			length := int(binary.NativeEndian.Uint16(rest))
			if length < unix.NLA_HDRLEN || length > len(rest) || !yield(binary.NativeEndian.Uint16(rest[2:]), rest[unix.NLA_HDRLEN:length]) {
				return
			}
			padded := (length + unix.NLA_ALIGNTO - 1) &^ (unix.NLA_ALIGNTO - 1)
			rest = rest[min(padded, len(rest)):]
		}
	}
}

const inetInfo, inetMemory, inetCgroup = 2, 7, 21 // INET_DIAG_INFO, INET_DIAG_SKMEMINFO and INET_DIAG_CGROUP_ID

// InetSocket is what the kernel tells of a TCP or UDP socket.
type InetSocket struct {
	Socket
	RecvQueue, SendQueue uint32       // in bytes
	Info                 unix.TCPInfo // an older kernel leaves the later fields 0
	Memory               [unix.SK_MEMINFO_VARS]uint32

	state   uint8
	hasInfo bool
}

// parseInetSocket takes a struct inet_diag_msg and its attributes. The result is zero if the struct is cut short.
func parseInetSocket(message []byte) (s InetSocket) {
	const state, localPort, remotePort, localIP, remoteIP, recvQueue, sendQueue, uid, inode, fixedBytes = 1, 4, 6, 8, 24, 56, 60, 64, 68, 72
	if len(message) < fixedBytes {
		return s
	}
	addr := func(ipAt, portAt int) netip.AddrPort {
		ip := netip.AddrFrom16([16]byte(message[ipAt:])).Unmap()
		if message[0] == unix.AF_INET {
			ip = netip.AddrFrom4([4]byte(message[ipAt:]))
		}
		return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(message[portAt:]))
	}
	native := binary.NativeEndian
	s.Local, s.Remote = addr(localIP, localPort), addr(remoteIP, remotePort)
	s.UID, s.Inode = int(native.Uint32(message[uid:])), native.Uint32(message[inode:])
	s.state, s.RecvQueue, s.SendQueue = message[state], native.Uint32(message[recvQueue:]), native.Uint32(message[sendQueue:])
	for kind, value := range attributes(message[fixedBytes:]) {
		switch {
		case kind == inetInfo:
			copy(unsafe.Slice((*byte)(unsafe.Pointer(&s.Info)), unsafe.Sizeof(s.Info)), value)
			s.Sent, s.Received, s.hasInfo = int64(s.Info.Bytes_sent-s.Info.Bytes_retrans), int64(s.Info.Bytes_received), true
		case kind == inetMemory:
			copy(unsafe.Slice((*byte)(unsafe.Pointer(&s.Memory)), unsafe.Sizeof(s.Memory)), value)
		case kind == inetCgroup && len(value) == int(unsafe.Sizeof(s.Cgroup)):
			s.Cgroup = native.Uint64(value)
		}
	}
	return s
}

// parseUnixSocket takes a struct unix_diag_msg and its attributes. name is that of the listener that has accepted s, if one has.
func parseUnixSocket(message []byte) (s Socket, name string) {
	const inode, fixedBytes, nameAttribute, peerAttribute, uidAttribute, numberBytes = 4, 16, 0, 2, 7, 4
	if len(message) < fixedBytes || message[1] != unix.SOCK_STREAM {
		return s, ""
	}
	native := binary.NativeEndian
	s.Inode, s.UID = native.Uint32(message[inode:]), UnknownUser
	for kind, value := range attributes(message[fixedBytes:]) {
		switch {
		case kind == nameAttribute:
			name = string(value)
		case kind == peerAttribute && len(value) == numberBytes:
			s.Peer = native.Uint32(value)
		case kind == uidAttribute && len(value) == numberBytes:
			s.UID = int(native.Uint32(value))
		}
	}
	return s, name
}

// Sockets returns the ends of all established connections in this network namespace, over TCP and Unix sockets, by their inodes.
func Sockets() map[uint32]Socket {
	const established, showNamePeerAndUser = 1 << unix.BPF_TCP_ESTABLISHED, 0x01 | 0x04 | 0x40
	all := map[uint32]Socket{}
	listening, byEnds, names := map[uint16]bool{}, map[[2]netip.AddrPort]uint32{}, map[uint32]string{}
	dumpInet(inetQuery{Protocol: unix.IPPROTO_TCP, States: established | 1<<unix.BPF_TCP_LISTEN, Extensions: 1 << (inetInfo - 1)}, func(message []byte) {
		if s := parseInetSocket(message); s.state == unix.BPF_TCP_LISTEN {
			listening[s.Local.Port()] = true
		} else if s.Inode != 0 { // or else it has yet to be accepted
			all[s.Inode], byEnds[[2]netip.AddrPort{s.Local, s.Remote}] = s.Socket, s.Inode
		}
	})
	dump(unixQuery{Family: unix.AF_UNIX, States: established, Show: showNamePeerAndUser}, func(message []byte) {
		if s, name := parseUnixSocket(message); s.Inode != 0 {
			all[s.Inode], names[s.Inode] = s, name
		}
	})
	for inode, s := range all {
		if !s.IsTCP() {
			s.Dialled = names[s.Peer]
		} else {
			// On an emulated link both ends have the same addresses, and only their ports are swapped.
			swapped := [2]netip.AddrPort{netip.AddrPortFrom(s.Local.Addr(), s.Remote.Port()), netip.AddrPortFrom(s.Remote.Addr(), s.Local.Port())}
			if s.Peer = byEnds[[2]netip.AddrPort{s.Remote, s.Local}]; s.Peer == 0 {
				s.Peer = byEnds[swapped]
			}
			if !listening[s.Local.Port()] {
				s.Dialled = s.Remote.String()
			}
		}
		all[inode] = s
	}
	return all
}

// UDPSockets returns those of this network namespace by their inodes. One that is not connected has no Dialled.
func UDPSockets() map[uint32]Socket {
	all := map[uint32]Socket{}
	dumpInet(inetQuery{Protocol: unix.IPPROTO_UDP, States: 1<<unix.BPF_TCP_ESTABLISHED | 1<<unix.BPF_TCP_CLOSE}, func(message []byte) {
		s := parseInetSocket(message)
		if s.Remote.Port() != 0 {
			s.Dialled = s.Remote.String()
		}
		all[s.Inode] = s.Socket
	})
	return all
}
