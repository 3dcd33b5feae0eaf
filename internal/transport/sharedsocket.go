package transport

import (
	"fmt"
	"net"
	"sync"
)

// A SharedSocket lets several dialled connections share one UDP socket. Pass the same SharedSocket as
// Config.Shared to every Dial. The zero value is ready to use.
//
// The first Dial opens the socket, and its Config determines the socket's settings. The socket closes
// when its last connection ends; a later Dial opens a new socket.
//
// One goroutine reads the socket for all connections. Socket statistics are kept per remote address, so
// connections to the same address cannot be counted separately.
type SharedSocket struct {
	mu   sync.Mutex
	sock *socket // nil while no connection uses a socket
}

// acquire returns the socket for a connection to remote, and reports whether this call opened the
// socket. Each successful call must be paired with a call to release.
func (s *SharedSocket) acquire(remote *net.UDPAddr, cfg Config) (sock *socket, opened bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	local, err := localFor(remote, cfg)
	if err != nil {
		return nil, false, err
	}
	if s.sock == nil {
		if err := s.openLocked(local, cfg); err != nil {
			return nil, false, err
		}
		opened = true
	}
	if s.sock.sharedAddr != local {
		// A socket is bound to one local address, and the route to remote starts from another.
		return nil, false, fmt.Errorf("the shared socket has the address %s, but %s is reached from %s: "+
			"use a socket for each connection (sockets: own)", s.sock.sharedAddr, remote, local)
	}
	s.sock.users++
	return s.sock, opened, nil
}

// openLocked opens s.sock on the local address. The caller must hold s.mu.
func (s *SharedSocket) openLocked(local string, cfg Config) error {
	sock, err := openSocket(local, cfg)
	if err != nil {
		return err
	}
	sock.shared = true
	sock.sharedAddr = local
	s.sock = sock
	return nil
}

// release drops one reference to the socket, and closes the socket if no references remain.
func (s *SharedSocket) release(sock *socket) error {
	s.mu.Lock()
	sock.users--
	last := sock.users == 0
	if last {
		s.sock = nil
	}
	s.mu.Unlock()

	if last {
		// Closing waits for quic-go's goroutines, so it happens outside the lock.
		return sock.close()
	}
	return nil
}
