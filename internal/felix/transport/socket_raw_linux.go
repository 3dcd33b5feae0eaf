package transport

import (
	"encoding/binary"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"felix/internal/felix/rawcall"
)

// rawCalls reads and writes a UDP socket as package net does, but with system calls that the Go runtime is not told of: see
// package rawcall. The socket never blocks. Where it would, the runtime's poller waits, and so deadlines and Close work as usual.
type rawCalls struct {
	conn *net.UDPConn
	raw  syscall.RawConn
	ipv6 bool // the socket's family; an IPv6 socket reaches IPv4 addresses too

	// Used only by the goroutine that reads.
	read    rawCall
	slots   []datagramSlot
	headers []mmsghdr
	senders []sender // recent senders, by port, so that a read allocates no address
	zones   map[uint32]string

	borrowing func(fd uintptr) bool // the method tryBorrowing, allocated once
	borrowed  *[groBuffer]byte      // its result

	writeMu sync.Mutex // package net also allows one write at a time
	write   rawCall
	out     datagramSlot
	header  mmsghdr
}

// maxRawSend is the largest send that is made raw. A raw call holds up the garbage collector and the goroutines of its
// thread, and on loopback a send also does the work of the receiving kernel. Without this limit, batches of 256 B and of
// 4 KiB were no faster in 11 pairs: 0.985 [0.872, 1.025] and 1.034 [0.962, 1.136].
const maxRawSend = 4 * maxPacketSize

// mmsghdr is the kernel's struct of that name.
type mmsghdr struct {
	unix.Msghdr
	length uint32
}

// A datagramSlot holds what a message header points to.
type datagramSlot struct {
	addr unix.RawSockaddrInet6 // large enough for both families
	iov  unix.Iovec
}

// header returns the header for a payload and its control messages.
func (s *datagramSlot) header(b, oob []byte) mmsghdr {
	s.iov.Base = unsafe.SliceData(b)
	s.iov.SetLen(len(b))
	h := unix.Msghdr{Name: (*byte)(unsafe.Pointer(&s.addr)), Namelen: unix.SizeofSockaddrInet6, Iov: &s.iov, Iovlen: 1}
	h.Control = unsafe.SliceData(oob)
	h.SetControllen(len(oob))
	return mmsghdr{Msghdr: h}
}

// ipv4 and port give access to the parts of s.addr: its form for IPv4, and the port, which is big-endian.
func (s *datagramSlot) ipv4() *unix.RawSockaddrInet4 {
	return (*unix.RawSockaddrInet4)(unsafe.Pointer(&s.addr))
}
func (s *datagramSlot) port() []byte { return (*[2]byte)(unsafe.Pointer(&s.addr.Port))[:] }

// A rawCall is a system call on a socket, with its arguments and results.
type rawCall struct {
	trap       uintptr
	header     *mmsghdr
	arg2, arg3 uintptr
	n          int
	errno      syscall.Errno
	attempt    func(fd uintptr) bool // the method try, allocated once
}

// try makes the call, and returns false if it must be repeated when the socket is ready.
func (c *rawCall) try(fd uintptr) bool {
	rawcall.Prepare()
	for {
		n, _, errno := unix.RawSyscall6(c.trap, fd, uintptr(unsafe.Pointer(c.header)), c.arg2, c.arg3, 0, 0)
		if errno != unix.EINTR {
			c.n, c.errno = int(n), errno
			return errno != unix.EAGAIN
		}
	}
}

func newRawCalls(conn *net.UDPConn, raw syscall.RawConn) (socketCalls, error) {
	family, err := getOption(raw, unix.SOL_SOCKET, unix.SO_DOMAIN)
	if err != nil {
		return nil, os.NewSyscallError("getsockopt", err)
	}
	c := &rawCalls{conn: conn, raw: raw, ipv6: family == unix.AF_INET6, zones: map[uint32]string{0: ""}}
	c.read = rawCall{trap: unix.SYS_RECVMMSG, attempt: c.read.try}
	c.write = rawCall{trap: unix.SYS_SENDMSG, attempt: c.write.try, header: &c.header}
	c.borrowing, c.senders = c.tryBorrowing, make([]sender, sendersPerPort)
	return c, nil
}

// ReadBatch reads at least one datagram, each into the first buffer of its message. The addresses must not be changed.
func (c *rawCalls) ReadBatch(ms []ipv4.Message, flags int) (int, error) {
	return c.readBy(c.read.attempt, ms, flags)
}

func (c *rawCalls) readBorrowed(ms []ipv4.Message, flags int) (buffer *[groBuffer]byte, err error) {
	_, err = c.readBy(c.borrowing, ms[:1], flags)
	buffer, c.borrowed = c.borrowed, nil
	return buffer, err
}

// tryBorrowing is rawCall.try for readBorrowed.
func (c *rawCalls) tryBorrowing(fd uintptr) bool {
	buffer, iov := groBuffers.Get().(*[groBuffer]byte), &c.slots[0].iov
	iov.Base = &buffer[0]
	iov.SetLen(len(buffer))
	done := c.read.try(fd)
	if iov.Base = nil; done {
		c.borrowed = buffer
	} else {
		groBuffers.Put(buffer)
	}
	return done
}

func (c *rawCalls) readBy(attempt func(fd uintptr) bool, ms []ipv4.Message, flags int) (int, error) {
	if len(ms) > len(c.slots) {
		c.slots, c.headers = make([]datagramSlot, len(ms)), make([]mmsghdr, len(ms))
	}
	for i := range ms {
		c.headers[i] = c.slots[i].header(ms[i].Buffers[0], ms[i].OOB)
	}
	c.read.header, c.read.arg2, c.read.arg3 = unsafe.SliceData(c.headers), uintptr(len(ms)), uintptr(flags)
	if err := c.raw.Read(attempt); err != nil {
		return 0, err
	}
	if c.read.errno != 0 {
		return 0, c.opError("read", "recvmmsg", nil, c.read.errno)
	}
	for i := range ms[:c.read.n] {
		m, h := &ms[i], &c.headers[i]
		m.N, m.NN, m.Flags, m.Addr = int(h.length), int(h.Controllen), int(h.Flags), c.senderOf(&c.slots[i])
	}
	return c.read.n, nil
}

// A sender is an address in the kernel's form and in Go's.
type sender struct {
	raw  unix.RawSockaddrInet6
	addr *net.UDPAddr
}

// A socket begins with the places of one port, which is all that a client needs. There are so many because the ports are chosen by
// chance: senders that evict each other cost two allocations for each datagram.
const sendersPerPort, maxSenders = 4, 1024

func (c *rawCalls) senderOf(s *datagramSlot) *net.UDPAddr {
	port := int(binary.BigEndian.Uint16(s.port()))
	// The newest sender of a port comes first.
	places := c.senders[sendersPerPort*port%len(c.senders):][:sendersPerPort]
	for i := range places {
		if places[i].raw == s.addr {
			return places[i].addr
		}
	}
	if len(c.senders) < maxSenders && places[sendersPerPort-1].addr != nil {
		c.senders = make([]sender, maxSenders)
		return c.senderOf(s)
	}
	addr := &net.UDPAddr{Port: port}
	if c.ipv6 {
		addr.IP, addr.Zone = append(addr.IP, s.addr.Addr[:]...), c.zone(s.addr.Scope_id)
	} else {
		addr.IP = append(addr.IP, s.ipv4().Addr[:]...)
	}
	copy(places[1:], places)
	places[0] = sender{s.addr, addr}
	return addr
}

// zone returns the name of the interface of a link-local address.
func (c *rawCalls) zone(index uint32) string {
	name, known := c.zones[index]
	if !known {
		name = strconv.Itoa(int(index))
		if device, err := net.InterfaceByIndex(int(index)); err == nil {
			name = device.Name
		}
		c.zones[index] = name
	}
	return name
}

// WriteMsgUDP sends b. It leaves large sends and unusual addresses to package net.
func (c *rawCalls) WriteMsgUDP(b, oob []byte, addr *net.UDPAddr) (n, oobn int, err error) {
	to := addrPort(addr)
	ip := to.Addr()
	usual := to.IsValid() && !ip.IsUnspecified() && addr.Zone == "" && (c.ipv6 || ip.Is4())
	if len(b) > maxRawSend || !usual {
		return c.conn.WriteMsgUDP(b, oob, addr)
	}
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	c.header = c.out.header(b, oob)
	if c.ipv6 {
		c.out.addr = unix.RawSockaddrInet6{Family: unix.AF_INET6, Addr: ip.As16()}
	} else {
		*c.out.ipv4() = unix.RawSockaddrInet4{Family: unix.AF_INET, Addr: ip.As4()}
		c.header.Namelen = unix.SizeofSockaddrInet4
	}
	binary.BigEndian.PutUint16(c.out.port(), to.Port())
	if err := c.raw.Write(c.write.attempt); err != nil {
		return 0, 0, err
	}
	if c.write.errno != 0 {
		return 0, 0, c.opError("write", "sendmsg", addr, c.write.errno)
	}
	return c.write.n, len(oob), nil
}

// opError wraps errno as package net does. quic-go looks for the *os.SyscallError.
func (c *rawCalls) opError(op, call string, to net.Addr, errno syscall.Errno) error {
	return &net.OpError{Op: op, Net: "udp", Source: c.conn.LocalAddr(), Addr: to, Err: os.NewSyscallError(call, errno)}
}
