package resp

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"

	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

func TestReplies(t *testing.T) {
	long := strings.Repeat("x", 100_000)
	for wire, want := range map[string]Reply{
		"+OK\r\n": {Text: "OK"}, ":-7\r\n": {Text: "-7"}, "-ERR no\r\n": {Err: Error("ERR no")}, "$-1\r\n": {}, "*-1\r\n": {},
		"$0\r\n\r\n": {}, "$2\r\n\r\n\r\n": {Text: "\r\n"}, "*0\r\n": {Items: []Reply{}}, "$100000\r\n" + long + "\r\n": {Text: long},
		"*2\r\n*2\r\n$3\r\n1-0\r\n*-1\r\n:1\r\n": {Items: []Reply{{Items: []Reply{{Text: "1-0"}, {}}}, {Text: "1"}}},
	} {
		got, err := newReader(iotest.OneByteReader(strings.NewReader(wire))).next(0)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%.40q: %v (-want +got):\n%s", wire, err, diff)
		}
	}
	for _, wire := range []string{"", "+OK", "HTTP/1.1 400\r\n", "$-2\r\n", "$1\r\nab\r\n", "*x\r\n", "*999999999\r\n", strings.Repeat("*1\r\n", 99) + ":1\r\n"} {
		if got, err := newReader(strings.NewReader(wire)).next(0); err == nil {
			t.Errorf("%.40q gave %v", wire, got)
		}
	}
}

func FuzzReader(f *testing.F) {
	for _, seed := range []string{":1\r\n", "-ERR\r\n", "\r\n", "$-1\r\n", "*9\r\n", "*2\r\n*-1\r\n$1\r\na\r\n"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		whole, wholeErr := newReader(bytes.NewReader(data)).next(0)
		pieces, piecesErr := newReader(iotest.OneByteReader(bytes.NewReader(data))).next(0)
		if diff := cmp.Diff(whole, pieces); diff != "" || (wholeErr == nil) != (piecesErr == nil) {
			t.Errorf("%v and %v (-whole +in pieces):\n%s", wholeErr, piecesErr, diff)
		}
		got, err := newReader(bytes.NewReader(AppendCommand(nil, "SET", string(data)))).next(0)
		if diff := cmp.Diff(Reply{Items: []Reply{{Text: "SET"}, {Text: string(data)}}}, got); diff != "" || err != nil {
			t.Errorf("as a word: %v (-want +got):\n%s", err, diff)
		}
	})
}

// The server has the command, and says nothing.
func TestEndsOfAWait(t *testing.T) {
	for name, tt := range map[string]struct {
		timeout time.Duration
		end     func(c *Client, cancel func(), server net.Conn)
		want    error
		dials   int // after one more command
	}{
		"cancelled": {0, func(_ *Client, cancel func(), _ net.Conn) { cancel() }, context.Canceled, 2},
		"closed":    {0, func(c *Client, _ func(), _ net.Conn) { c.Close() }, net.ErrClosed, 1},
		"hung up":   {0, func(_ *Client, _ func(), server net.Conn) { server.Close() }, io.EOF, 2},
		"timeout":   {time.Millisecond, func(*Client, func(), net.Conn) {}, os.ErrDeadlineExceeded, 2},
	} {
		t.Run(name, func(t *testing.T) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer listener.Close()
			dials := 0
			c := &Client{ReadTimeout: tt.timeout, Dial: func(context.Context) (net.Conn, error) {
				if dials++; dials > 1 {
					return nil, errors.New("the server is down")
				}
				return net.Dial("tcp", listener.Addr().String())
			}}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go func() {
				if server, err := listener.Accept(); err == nil {
					defer server.Close()
					_, _ = newReader(server).next(0) // the client notices a failure
					tt.end(c, cancel, server)
					<-t.Context().Done()
				}
			}()
			if err := c.Do(ctx, "PING").Err; !errors.Is(err, tt.want) || dials != 1 {
				t.Errorf("got %v after %d dials, want %v after one", err, dials, tt.want)
			}
			if err := c.Do(t.Context(), "PING").Err; err == nil || dials != tt.dials {
				t.Errorf("then got %v after %d dials, want an error after %d", err, dials, tt.dials)
			}
		})
	}
}

func TestSharedClientOutlastsItsConnection(t *testing.T) {
	racetest.Heavy(t)
	for _, plain := range []bool{true, false} {
		s, dials := servertest.Start(t, "redis", servertest.Options{NoTLS: plain, NoLogin: true}), 0
		var socket net.Conn
		c := &Client{Dial: func(context.Context) (_ net.Conn, err error) {
			dials++
			if socket, err = net.Dial("tcp", s.Addr); err != nil || plain {
				return socket, err
			}
			return tls.Client(socket, &tls.Config{InsecureSkipVerify: true}), nil
		}}
		defer c.Close()
		if err := c.Do(t.Context(), "QUIT").Err; err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, socket) // until the server has closed the socket, which comes after the goodbye of TLS
		var asking sync.WaitGroup
		for i := range 20 {
			asking.Go(func() {
				text := fmt.Sprint(i)
				got := c.Pipeline(t.Context(), []string{"ECHO", text}, []string{"SELECT", "99"}, []string{"GET", text})
				if diff := cmp.Diff([]Reply{{Text: text}, {Err: Error("ERR DB index is out of range")}, {}}, got); diff != "" {
					t.Errorf("without TLS: %t (-want +got):\n%s", plain, diff)
				}
			})
		}
		if asking.Wait(); dials != 2 {
			t.Errorf("without TLS: %t: %d dials, want 2", plain, dials)
		}
	}
}
