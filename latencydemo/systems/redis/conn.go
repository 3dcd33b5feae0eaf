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
	"felix/latencydemo/systems/redis/resp"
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
		if err := unlessRefusal(askOn(ctx, c, words...)); err != nil {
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

// newClient returns a client for the commands that wait for their replies, which has yet to connect.
func newClient(s *driver.Server, database int) *resp.Client {
	answering := s.AtLeast(clients.ServerTimeout).After
	return &resp.Client{WriteTimeout: answering, ReadTimeout: answering, Dial: func(ctx context.Context) (conn net.Conn, err error) {
		err = s.AtLeast(clients.ConnectTimeout).Within(ctx, func(ctx context.Context) error {
			return s.Connect(ctx, func(ctx context.Context, tcp net.Conn) (err error) {
				if conn, err = s.Secure(ctx, tcp); err != nil {
					return err
				}
				return greet(ctx, conn, s, database)
			})
		})
		return conn, err
	}}
}

// dial returns a client that is connected.
func dial(ctx context.Context, s *driver.Server) (*resp.Client, error) {
	c := newClient(s, 0)
	return c, c.Connect(ctx)
}

// greet logs in, makes sure that the server takes commands, and selects the database.
func greet(ctx context.Context, conn net.Conn, s *driver.Server, database int) error {
	c := resp.Client{Dial: func(context.Context) (net.Conn, error) { return conn, nil }}
	ask := func(words ...string) error { return c.Do(ctx, words...).Err }
	err := logIn(s, ask)
	if err == nil && password(s) != "" { // even a server that is busy answers AUTH
		err = orBusy(ping(ask))
	}
	if err != nil || database == 0 {
		return err
	}
	if err = orBusy(ask("SELECT", strconv.Itoa(database))); isRefusal(err) && !errors.Is(err, driver.ErrBusy) {
		return &driver.HintError{Err: fmt.Errorf("select the database: %w", err), Hint: "leave the path of the URL out, as a cluster requires"}
	}
	return err
}

func ping(ask func(words ...string) error) error {
	if err := ask("PING"); !isNoPerm(err) { // a user may be allowed to publish and subscribe, but not to ping
		return err
	}
	return nil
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
		return ping(ask)
	}
	err := ask("AUTH", cmp.Or(s.User, "default"), password(s))
	if s.User == "" && hasCode(err, "ERR") { // before Redis 6 there are no users
		if again := ask("AUTH", password(s)); unlessRefusal(again) == nil {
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
