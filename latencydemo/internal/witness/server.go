package witness

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sys/unix"
)

// playServer serves all connections from one thread, until the input of the process ends.
func playServer(stdout io.Writer) error {
	listener, port, err := listen()
	if err != nil {
		return err
	}
	fmt.Fprintln(stdout, port)

	var s server
	peers := map[int]*peer{}
	watch := func(fd int) unix.PollFd { return unix.PollFd{Fd: int32(fd), Events: unix.POLLIN} }
	watched := []unix.PollFd{watch(unix.Stdin), watch(listener)}
	for {
		if err := poll(watched); errors.Is(err, unix.EINTR) {
			continue
		} else if err != nil {
			return err
		}
		for i, w := range slices.Backward(watched) {
			switch fd := int(w.Fd); {
			case w.Revents == 0:
			case fd == unix.Stdin:
				return nil
			case fd == listener:
				accepted, _, err := unix.Accept(listener)
				if err != nil {
					return err
				}
				peers[accepted], watched = newPeer(blocking(accepted)), append(watched, watch(accepted))
			case s.serve(peers[fd]) != nil:
				s.drop(peers[fd])
				watched = slices.Delete(watched, i, i+1)
			}
		}
	}
}

func listen() (fd, port int, err error) {
	if fd, err = newSocket(); err != nil {
		return 0, 0, err
	}
	if err := unix.Bind(fd, loopback(0)); err != nil {
		return 0, 0, err
	}
	bound, err := unix.Getsockname(fd)
	if err != nil {
		return 0, 0, err
	}
	return fd, bound.(*unix.SockaddrInet4).Port, unix.Listen(fd, unix.SOMAXCONN)
}

// server passes every message on to the peer that has subscribed last, because its clients take turns. It allocates nothing for
// a message.
type server struct{ subscriber *peer }

type peer struct {
	conn     io.ReadWriteCloser
	commands commandReader
	unsent   []byte
}

func newPeer(conn io.ReadWriteCloser) *peer {
	return &peer{conn: conn, commands: commandReader{from: bufio.NewReader(conn)}}
}

func (p *peer) flush() (err error) {
	if len(p.unsent) > 0 {
		_, err = p.conn.Write(p.unsent)
		p.unsent = p.unsent[:0]
	}
	return err
}

// serve carries out the commands that have arrived from p, and at least one.
func (s *server) serve(p *peer) error {
	for more := true; more; more = p.commands.from.Buffered() > 0 {
		words, err := p.commands.next()
		if err != nil {
			return err
		}
		s.carryOut(p, words)
	}
	if s.subscriber != nil {
		_ = s.subscriber.flush() // reading from it will fail too
	}
	return p.flush()
}

func (s *server) carryOut(p *peer, words [][]byte) {
	is := func(verb string, arguments int) bool {
		return len(words) == 1+arguments && bytes.EqualFold(words[0], []byte(verb))
	}
	switch {
	case is("PUBLISH", 2):
		receivers := 0
		if to := s.subscriber; to != nil {
			to.unsent, receivers = appendDelivery(to.unsent, words[1], words[2]), 1
		}
		p.unsent = appendNumber(p.unsent, ':', receivers)
	case is("SUBSCRIBE", 1):
		s.subscriber, p.unsent = p, appendConfirmation(p.unsent, words[1])
	case is("PING", 0):
		p.unsent = append(p.unsent, "+PONG"+lineEnd...)
	default:
		p.unsent = append(p.unsent, "-ERR unknown command"+lineEnd...)
	}
}

func (s *server) drop(p *peer) {
	if s.subscriber == p {
		s.subscriber = nil
	}
	_ = p.conn.Close() // it has ended or failed
}
