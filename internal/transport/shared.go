package transport

import (
	"fmt"
	"net"
	"sync"
)

// SharedSocket lets dialled connections share one UDP socket: set it in Config.Shared of every
// Dial. The zero value is ready to use. The first Dial opens the socket, with its own settings. The
// socket closes when its last connection ends, and a later Dial opens a new one.
//
// One goroutine reads the socket for all connections. Socket statistics are counted by remote
// address, so connections to the same address have only a common sum.
type SharedSocket struct {
	mu   sync.Mutex
	sock *socket // nil while no connection uses a socket
}

// acquire returns the socket for a connection to remote. first is true if it has just been opened.
func (s *SharedSocket) acquire(remote *net.UDPAddr, cfg Config) (sock *socket, first bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	local, err := localFor(remote, cfg)
	if err != nil {
		return nil, false, err
	}
	if s.sock == nil {
		if s.sock, err = openSocket(local, cfg); err != nil {
			return nil, false, err
		}
		s.sock.shared, s.sock.sharedAddr, first = true, local, true
	}
	if s.sock.sharedAddr != local {
		// A socket has one local address, but the route to this peer needs another one.
		return nil, false, fmt.Errorf("the shared socket has the address %s, but %s is reached from %s: use a socket for each connection (sockets: own)", s.sock.sharedAddr, remote, local)
	}
	s.sock.users++
	return s.sock, first, nil
}

// release ends a connection's use of the socket.
func (s *SharedSocket) release(sock *socket) error {
	s.mu.Lock()
	sock.users--
	last := sock.users == 0
	if last {
		s.sock = nil
	}
	s.mu.Unlock()
	if last {
		return sock.close()
	}
	return nil
}
