package redis

import (
	"bytes"
	"context"
	"strconv"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/socket"
)

// Publishers uses the connections of pubSub. A resp.Client sends nothing until its last command is answered, so at a
// fixed rate a message would wait for up to a round trip, and that would pass for the server's latency.
func (streams) Publishers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Publishers, error) {
	o, err := parseStreamsOptions(t)
	if err != nil {
		return nil, err
	}
	database, err := databaseOf(s)
	if err != nil {
		return nil, err
	}
	a := newAdding(t, s, o)
	pubs, err := socket.DialPublishers(ctx, t, s, func(failure *driver.Failure) (socket.Client, error) {
		conn, err := connectTo(ctx, t, s, database)
		if err != nil {
			return nil, err
		}
		c := &publisherConn{Conn: conn, failure: failure, adding: a}
		c.start(t)
		return c, nil
	})
	if err != nil || a.trimmer == nil {
		return pubs, err
	}
	return trimmingPublishers{pubs, pubs.(driver.Failer), a.trimmer.start()}, nil
}

// adding writes the XADD commands of all connections of a process.
type adding struct {
	heads   map[string][]byte // by key: the command up to the length of its payload
	trimmer *trimmer          // may be nil
}

func newAdding(t *driver.Trial, s *driver.Server, o streamsOptions) *adding {
	a := &adding{heads: map[string][]byte{}}
	for _, key := range s.Streams {
		words := []string{"XADD", key}
		if o.maxLen > 0 {
			words = append(words, "MAXLEN", "~", strconv.FormatInt(o.maxLen, 10))
		}
		a.heads[key] = bytes.TrimSuffix(command(append(words, "*", payloadField, "")...), socket.AppendPayload(nil, ""))
	}
	if o.kept > 0 {
		a.trimmer = newTrimmer(t, s, o.kept)
	}
	return a
}

// add adds a command for each payload to c, which must be locked.
func (a *adding) add(c *socket.Conn, key string, payloads [][]byte) {
	head := a.heads[key]
	for _, payload := range payloads {
		c.Commit(socket.AppendPayload(append(c.Space(len(head)+socket.PayloadOverhead+len(payload)), head...), payload))
	}
	if a.trimmer != nil {
		a.trimmer.count(key, len(payloads))
	}
}

// trimmingPublishers end their trimmer when they close.
type trimmingPublishers struct {
	driver.Publishers
	driver.Failer
	stopTrimming func()
}

func (p trimmingPublishers) Close(ctx context.Context) error {
	p.stopTrimming()
	return p.Publishers.Close(ctx)
}
