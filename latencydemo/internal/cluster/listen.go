package cluster

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"felix/internal/transport"
)

// Conn is an authenticated connection between two ranks, the numbered processes of a multi-machine benchmark run. One end
// is always rank 0, which leads the run.
type Conn struct {
	*tls.Conn
	Hello Hello // the greeting sent by the dialling rank
}

// Listener accepts connections from the other ranks on behalf of rank 0.
type Listener struct {
	tcp   net.Listener
	tls   *tls.Config
	token Token
	check func(Hello) error

	conns  chan *Conn      // passes admitted connections to Accept
	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Listen listens on the TCP address addr. A rank is admitted if it knows the token and check returns nil for its Hello. If
// check returns an error, the error text is sent to the rank. check must be safe for concurrent use.
func Listen(addr string, token Token, check func(Hello) error) (*Listener, error) {
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		return nil, err
	}
	conf, err := transport.ServerTLS(certPEM, keyPEM)
	if err != nil {
		return nil, err
	}
	tcp, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	l := &Listener{tcp: tcp, tls: conf, token: token, check: check, conns: make(chan *Conn)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.wg.Go(l.acceptLoop)
	return l, nil
}

// Addr returns the address on which l listens.
func (l *Listener) Addr() string { return l.tcp.Addr().String() }

// Accept waits for the next admitted connection, or until ctx is done.
func (l *Listener) Accept(ctx context.Context) (*Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Close stops listening. Connections already returned by Accept stay open.
func (l *Listener) Close() error {
	l.cancel()
	err := l.tcp.Close()
	l.wg.Wait()
	return err
}

const (
	// maxPending is the maximum number of connections that Accept has not returned yet.
	// The limit is needed because unauthenticated peers can open connections too.
	maxPending = 64
	// acceptRetryDelay is the pause after the TCP listener returns an error.
	acceptRetryDelay = 100 * time.Millisecond
)

// acceptLoop accepts TCP connections until Close, and greets each connection in its own goroutine.
func (l *Listener) acceptLoop() {
	pending := make(chan struct{}, maxPending) // semaphore
	for l.ctx.Err() == nil {
		tcp, err := l.tcp.Accept()
		if err != nil { // closed, or too many open files
			select {
			case <-l.ctx.Done():
			case <-time.After(acceptRetryDelay):
			}
			continue
		}
		select {
		case pending <- struct{}{}:
			l.wg.Go(func() {
				l.greet(tcp)
				<-pending
			})
		default:
			_ = tcp.Close() // too many pending connections; a real rank will retry
		}
	}
}

// greet hands a connection to Accept if its rank is admitted, and closes the connection otherwise.
func (l *Listener) greet(tcp net.Conn) {
	// Abort the handshake on Close, so that Close does not have to wait for a silent peer.
	stop := context.AfterFunc(l.ctx, func() { _ = tcp.Close() })
	c, err := l.admit(tcp)
	aborted := !stop()
	if aborted || err != nil {
		_ = tcp.Close()
		return
	}
	select {
	case l.conns <- c:
	case <-l.ctx.Done():
		_ = tcp.Close()
	}
}

// admit performs rank 0's side of the handshake: it verifies the token, reads the Hello and sends the answer. It returns an
// error if the token is wrong or l.check refuses the Hello.
func (l *Listener) admit(tcp net.Conn) (*Conn, error) {
	_ = tcp.SetDeadline(time.Now().Add(greetingTimeout))
	c := &Conn{Conn: tls.Server(tcp, l.tls)}
	if err := l.token.proveToRank(c.Conn); err != nil {
		return nil, err
	}
	if err := readLine(c, &c.Hello); err != nil {
		return nil, err
	}
	var reply answer
	refusal := l.check(c.Hello)
	if refusal != nil {
		reply.Refused = refusal.Error()
	}
	if err := json.NewEncoder(c).Encode(reply); err != nil {
		return nil, err
	}
	if refusal != nil {
		return nil, refusal
	}
	return c, tcp.SetDeadline(time.Time{}) // clear the handshake deadline
}

// answer is rank 0's reply to a Hello.
type answer struct {
	Refused string `json:"refused"` // reason for the refusal; "" if the rank is admitted
}

// readLine decodes one line of JSON into v. It reads one byte at a time so that it never consumes data after the newline,
// which belongs to the caller of Dial or Accept.
func readLine(r io.Reader, v any) error {
	var line []byte
	next := make([]byte, 1)
	for len(line) <= maxHelloBytes {
		if _, err := io.ReadFull(r, next); err != nil {
			return err
		}
		if next[0] == '\n' {
			return json.Unmarshal(line, v)
		}
		line = append(line, next[0])
	}
	return fmt.Errorf("a greeting of more than %d bytes", maxHelloBytes)
}
