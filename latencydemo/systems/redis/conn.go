package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
)

// connect opens the connection of a publisher or a subscriber, and logs in.
func connect(ctx context.Context, t *driver.Trial, s *driver.Server) (*socket.Conn, error) {
	return connectTo(ctx, t, s, 0)
}

// connectTo is connect for a client that uses the keys of a database.
func connectTo(ctx context.Context, t *driver.Trial, s *driver.Server, database int) (*socket.Conn, error) {
	return socket.Dial(ctx, t, s, func(ctx context.Context, c *socket.Conn) error {
		if err := c.Secure(ctx, s); err != nil {
			return err
		}
		err := logIn(s, func(words ...string) error { return askOn(ctx, c, words...) })
		if err == nil && s.Scouting {
			return awaitWrites(ctx, c, s)
		}
		if err != nil || database == 0 {
			return err
		}
		return askOn(ctx, c, "SELECT", strconv.Itoa(database))
	})
}

// awaitWrites returns once the server executes writes, which CLIENT PAUSE WRITE holds up while it lets clients log in. Its commands
// change nothing: 0-0 is no valid ID, and nobody listens to the channel. A user may have the right to only one of them.
func awaitWrites(ctx context.Context, c *socket.Conn, s *driver.Server) error {
	for _, words := range [][]string{{"XADD", s.Streams[0], "0-0", payloadField, ""}, {"PUBLISH", clients.TrialPrefix(s) + "scout", ""}} {
		err := askOn(ctx, c, words...)
		if _, answered := errors.AsType[errorReply](err); err != nil && !answered {
			return err
		}
	}
	return nil
}

// askOn sends a command over a connection that has not started, and returns the error of the reply.
func askOn(ctx context.Context, c *socket.Conn, words ...string) error {
	return c.Ask(ctx, command(words...), func(data []byte) (int, error) {
		var r reply
		n, err := r.read(data)
		if n > 0 {
			err = r.err()
		}
		return n, err
	})
}

// connectForLibrary opens a connection for go-redis, and sends the password if there is one. The library would send a wrong one
// twice, in HELLO and in AUTH, and know nothing of s.Logins.
func connectForLibrary(ctx context.Context, s *driver.Server) (conn net.Conn, err error) {
	if password(s) == "" {
		return s.Dial(ctx)
	}
	err = s.Connect(ctx, func(ctx context.Context, tcp net.Conn) (err error) {
		if conn, err = s.Secure(ctx, tcp); err != nil {
			return err
		}
		stop := context.AfterFunc(ctx, func() { _ = tcp.Close() }) // which alone ends a wait for a reply
		err = logIn(s, func(words ...string) error { return askDirectly(conn, words...) })
		if !stop() {
			return ctx.Err()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// askDirectly is askOn for a plain connection, over which the server sends nothing but the reply.
func askDirectly(conn net.Conn, words ...string) error {
	_, _ = conn.Write(command(words...)) // if this fails the read does too, unless it finds the server's reason
	var data []byte
	for piece := make([]byte, 1<<10); ; {
		n, readErr := conn.Read(piece)
		data = append(data, piece[:n]...)
		var r reply
		if length, err := r.read(data); length > 0 {
			return r.err()
		} else if err = cmp.Or(err, readErr); err != nil {
			return err
		}
	}
}

// logIn logs in through ask, which returns the error of the reply to a command.
func logIn(s *driver.Server, ask func(words ...string) error) error {
	err := authenticate(s, ask)
	if hasCode(err, "NOAUTH") || hasCode(err, "WRONGPASS") || hasCode(err, "ERR invalid password") { // the last before Redis 6
		return fmt.Errorf("%w: %w", driver.ErrLogin, err)
	}
	return orBusy(err)
}

func authenticate(s *driver.Server, ask func(words ...string) error) error {
	if password(s) == "" {
		if err := ask("PING"); !isNoPerm(err) { // a user may be allowed to publish and subscribe, but not to ping
			return err
		}
		return nil
	}
	err := ask("AUTH", cmp.Or(s.User, "default"), password(s))
	if s.User == "" && hasCode(err, "ERR") { // before Redis 6 there are no users
		again := ask("AUTH", password(s))
		if _, replied := errors.AsType[errorReply](again); replied || again == nil {
			return again
		}
	}
	return err
}

// password returns what a client logs in with, or "" if it does not.
func password(s *driver.Server) string {
	if s.User != "" && s.Password == "" {
		return "nopass" // such a user takes any password; without one, the client would stay the default user
	}
	return s.Password
}

// hasCode reports whether err is a reply of the server that begins with the given word.
func hasCode(err error, code string) bool { return err != nil && strings.HasPrefix(err.Error(), code) }

// isNoPerm reports whether err is the server's reply to a command or channel that the user's ACL does not allow.
func isNoPerm(err error) bool { return hasCode(err, "NOPERM") }

// orBusy adds driver.ErrBusy to a reply with which a server turns a client away for now.
func orBusy(err error) error {
	if hasCode(err, "BUSY ") || hasCode(err, "LOADING ") || hasCode(err, "MASTERDOWN ") || hasCode(err, "ERR max number of clients") {
		return fmt.Errorf("%w: %w", driver.ErrBusy, err)
	}
	return err
}
