package redis

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
)

// Subscribers only checks that the server takes the client. Each subscription opens a connection of its own.
func (streams) Subscribers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Subscribers, error) {
	o, err := parseStreamsOptions(t)
	if err != nil {
		return nil, err
	}
	c, err := connect(ctx, t, s)
	if err != nil {
		return nil, err
	}
	c.Close()
	return &consumers{streamsOptions: o, trial: t, server: s, alone: t.Set[factAccess] == readOnly || t.End == driver.NearEnd}, nil
}

// consumers leave their groups to Remove, so that they outlast a fault.
type consumers struct {
	socket.Opened
	streamsOptions
	trial  *driver.Trial
	server *driver.Server
	alone  bool // they read without groups
}

// Subscribe joins a group that gets the entries added from now on. After a fault it goes on where the consumer has ended, or, if the
// server has lost the group, with what is left of the trial's entries.
func (all *consumers) Subscribe(ctx context.Context, stream, i int) (driver.Subscription, error) {
	client, err := dialDatabase(ctx, all.server, all.asConsumer)
	if err != nil {
		return nil, err
	}
	c := &consumer{
		all: all, client: client, key: all.server.Streams[stream], name: strconv.Itoa(i),
		group: clients.TrialPrefix(all.server) + strconv.Itoa(all.trial.Case.GroupOf(i)),
	}
	all.Keep(c)
	c.inUse.Lock()
	defer c.inUse.Unlock()
	if every := pingInterval(all.trial); every > 0 {
		c.keepAlive(context.WithoutCancel(ctx), every)
	}
	defer context.AfterFunc(ctx, c.Close)()
	if all.alone {
		return c, c.subscribeAlone(ctx)
	}
	start := "$"
	if all.server.FaultDue != nil && all.server.FaultDue() {
		start, c.recheckUntil = all.firstEnd(stream).last.String(), time.Now().Add(2*all.block())
	}
	asked := time.Now()
	if err := client.XGroupCreateMkStream(ctx, c.key, c.group, start).Err(); err != nil && !hasCode(err, "BUSYGROUP") {
		return nil, keyError("create a group of", c.key, err)
	}
	all.server.NoteRoundTrip(time.Since(asked))
	return c, nil
}

// firstEnd returns where a stream ended before the trial.
func (all *consumers) firstEnd(stream int) streamEnd {
	if facts := all.trial.Facts; facts != nil && stream < len(facts.Ends) {
		return endInFact(facts.Ends[stream])
	}
	return streamEnd{}
}

// block is how long a read waits for entries. Its empty reply takes the place of the answer to a ping.
func (all *consumers) block() time.Duration { return all.ping.After / 4 }

// asConsumer makes a client give up a silent server after ping_timeout, and keeps go-redis from connecting again.
func (all *consumers) asConsumer(o *redis.Options) {
	dial := o.Dialer
	var dialled atomic.Bool
	o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if dialled.Swap(true) && !all.reconnects() {
			return nil, errors.New("the connection has ended")
		}
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		if all.reconnects() {
			conn = all.server.NoteBreak(conn)
		}
		return all.server.WatchConn(conn, all.ping, nil), nil
	}
	const never = -1
	o.ReadTimeout, o.ConnMaxIdleTime = never, never
}

// consumer implements driver.PausingSubscription, driver.RedeliveringSubscription and driver.ResumingSubscription.
type consumer struct {
	all              *consumers
	client           *redis.Client
	key, group, name string
	paused           atomic.Pointer[<-chan struct{}] // closed when the pause is over
	inUse            sync.Mutex                      // held while a command has the one connection of client

	// These belong to Run.
	// Until recheckUntil, the server may give entries to the connection that the consumer had before a fault. It is zero once the
	// consumer has fetched all of those.
	recheckUntil time.Time
	redelivered  bool
	unacked      []string // IDs
	after        string   // the ID of the latest entry
	resumed      bool     // it has taken the place of another, and has yet to check whether that entry is still there
	buffer       []byte
	payloads     [][]byte
}

// Close ends the connection, and with it a read that waits.
func (c *consumer) Close() { _ = c.client.Close() } // it fails only the second time

func (c *consumer) Dropped() uint64   { return 0 } // the server does not tell what it has trimmed unread; the final read does
func (c *consumer) Redelivered() bool { return c.redelivered }

// Pause takes effect after the read that is under way.
func (c *consumer) Pause(ctx context.Context, resume <-chan struct{}) error {
	c.paused.Store(&resume)
	return awaitEnd(ctx, resume)
}

func awaitEnd(ctx context.Context, pause <-chan struct{}) error {
	select {
	case <-pause:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *consumer) Run(ctx context.Context, deliver func([][]byte)) error {
	defer context.AfterFunc(ctx, c.Close)()
	for {
		entries, err := c.next(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case hasCode(err, "NOGROUP"), hasCode(err, "UNBLOCKED"):
			return driver.Permanent(fmt.Errorf("the stream %s or its group is gone%s", c.key, c.all.evictionNote()))
		case isRefusal(err):
			return fmt.Errorf("the server refused to read %s: %w", c.key, err)
		case err != nil:
			return socket.CutOff(err)
		}
		if c.take(entries); len(c.payloads) > 0 {
			deliver(c.payloads)
		}
	}
}

// evictionNote names the settings with which the server deletes streams, if it has them.
func (all *consumers) evictionNote() string {
	if !evicts(all.trial, all.streamsOptions) {
		return ""
	}
	return fmt.Sprintf("; with %s %s, the server evicts whole streams at %s %s",
		setEviction, all.trial.Set[setEviction], setMaxMemory, all.trial.Set[setMaxMemory])
}

// next returns the entries that are due, which may be none.
func (c *consumer) next(ctx context.Context) ([]redis.XMessage, error) {
	const pendingEntries, newEntries = "0", ">"
	if pause := c.paused.Swap(nil); pause != nil {
		if err := awaitEnd(ctx, *pause); err != nil {
			return nil, err
		}
	}
	c.inUse.Lock()
	defer c.inUse.Unlock()
	if c.resumed {
		c.resumed = false
		c.checkRollback(ctx)
	}
	if c.all.alone {
		return c.readAlone(ctx)
	}
	if c.redelivered = !c.recheckUntil.IsZero(); c.redelivered {
		isLast := time.Now().After(c.recheckUntil)
		if entries, err := c.read(ctx, pendingEntries); err != nil || len(entries) > 0 {
			return entries, err
		}
		if c.redelivered = false; isLast {
			c.recheckUntil = time.Time{}
		}
	}
	return c.read(ctx, newEntries)
}

// read acknowledges what has been delivered, and reads on, in one round trip.
func (c *consumer) read(ctx context.Context, from string) ([]redis.XMessage, error) {
	pipe := c.client.Pipeline()
	if len(c.unacked) > 0 {
		pipe.XAck(ctx, c.key, c.group, c.unacked...)
	}
	read := pipe.XReadGroup(ctx, &redis.XReadGroupArgs{
		Group: c.group, Consumer: c.name, Streams: []string{c.key, from}, Count: c.all.prefetch, Block: c.all.block(),
	})
	if _, err := pipe.Exec(ctx); err != nil && !errors.Is(err, redis.Nil) {
		return nil, err
	}
	c.unacked = c.unacked[:0]
	if len(read.Val()) == 0 {
		return nil, nil
	}
	return read.Val()[0].Messages, nil
}

// take fills payloads with the messages of the entries.
func (c *consumer) take(entries []redis.XMessage) {
	c.buffer, c.payloads = c.buffer[:0], c.payloads[:0]
	for _, entry := range entries {
		if c.after = entry.ID; !c.all.alone {
			c.unacked = append(c.unacked, entry.ID)
		}
		if start := len(c.buffer); entry.Values != nil { // or it was trimmed while it was pending
			c.buffer = appendMessage(c.buffer, entry)
			c.payloads = append(c.payloads, c.buffer[start:])
		}
	}
}
