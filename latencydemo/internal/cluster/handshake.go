package cluster

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"time"
)

// This file holds both sides of the handshake with which a process of a multi-machine run (a rank)
// connects to the leading process (rank 0). After TLS is established, they exchange four messages:
//
//	dialler -> rank 0   proof that the dialler knows the Token
//	rank 0 -> dialler   proof that rank 0 knows the Token
//	dialler -> rank 0   Hello, as one line of JSON
//	rank 0 -> dialler   answer, as one line of JSON
//
// The whole handshake must finish within greetingTimeout. If it fails, the caller closes the TCP
// connection.

// answer is rank 0's reply to a Hello.
type answer struct {
	Refused string `json:"refused"` // reason for the refusal; "" if the rank is admitted
}

// introduce performs the dialler's side of the handshake.
func introduce(tcp net.Conn, token Token, hello Hello) (*Conn, error) {
	_ = tcp.SetDeadline(time.Now().Add(greetingTimeout)) // if tcp is closed, the I/O below fails too
	// The certificate need not be verified, because rank 0 proves that it knows the token.
	conf := &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS13}
	c := &Conn{Conn: tls.Client(tcp, conf), Hello: hello}
	if err := token.authenticateAsDialler(c.Conn); err != nil {
		return nil, err
	}
	if err := json.NewEncoder(c).Encode(hello); err != nil {
		return nil, err
	}
	var reply answer
	if err := readLine(c, &reply); err != nil {
		return nil, err
	}
	if reply.Refused != "" {
		return nil, &RefusedError{Reason: reply.Refused}
	}
	return c, tcp.SetDeadline(time.Time{}) // clear the handshake deadline
}

// admit performs rank 0's side of the handshake. It returns an error if the token is wrong or
// l.check refuses the Hello.
func (l *Listener) admit(tcp net.Conn) (*Conn, error) {
	_ = tcp.SetDeadline(time.Now().Add(greetingTimeout)) // if tcp is closed, the I/O below fails too
	c := &Conn{Conn: tls.Server(tcp, l.tlsConfig)}
	if err := l.token.authenticateAsRank0(c.Conn); err != nil {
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

// readLine decodes one line of JSON into v. It reads one byte at a time so that it never consumes
// data after the newline, which belongs to the caller of Dial or Accept.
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
