package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
	"felix/latencydemo/systems/redis/resp"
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
	client, err := all.dial(ctx)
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
	if err := client.Do(ctx, "XGROUP", "CREATE", c.key, c.group, start, "MKSTREAM").Err; err != nil && !hasCode(err, "BUSYGROUP") {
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

// dial connects a client that gives up a silent server after ping_timeout, and connects again only if it must.
func (all *consumers) dial(ctx context.Context) (*resp.Client, error) {
	database, err := databaseOf(all.server)
	if err != nil {
		return nil, err
	}
	c := newClient(all.server, database)
	dial, dialled := c.Dial, false
	c.ReadTimeout = 0
	c.Dial = func(ctx context.Context) (net.Conn, error) {
		if dialled && !all.reconnects() {
			return nil, errors.New("the connection has ended")
		}
		dialled = true
		conn, err := dial(ctx)
		if err != nil {
			return nil, err
		}
		if all.reconnects() {
			conn = all.server.NoteBreak(conn)
		}
		return all.server.WatchConn(conn, all.ping, nil), nil
	}
	return c, c.Connect(ctx)
}

// consumer implements driver.PausingSubscription, driver.RedeliveringSubscription and driver.ResumingSubscription.
type consumer struct {
	all              *consumers
	client           *resp.Client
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
func (c *consumer) Close() { c.client.Close() }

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
func (c *consumer) next(ctx context.Context) ([]resp.Reply, error) {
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
func (c *consumer) read(ctx context.Context, from string) ([]resp.Reply, error) {
	var commands [][]string
	if len(c.unacked) > 0 {
		commands = append(commands, append([]string{"XACK", c.key, c.group}, c.unacked...))
	}
	replies := c.client.Pipeline(ctx, append(commands, c.readCommand(from, "XREADGROUP", "GROUP", c.group, c.name))...)
	read := replies[len(replies)-1]
	if err := cmp.Or(replies[0].Err, read.Err); err != nil {
		return nil, err
	}
	c.unacked = c.unacked[:0]
	return entriesIn(read), nil
}

// readCommand completes the first words of an XREAD or XREADGROUP.
func (c *consumer) readCommand(from string, words ...string) []string {
	return append(words, "COUNT", decimal(c.all.prefetch), "BLOCK", decimal(c.all.block().Milliseconds()), "STREAMS", c.key, from)
}

// entriesIn returns the entries in the reply to a readCommand.
func entriesIn(read resp.Reply) []resp.Reply { return read.At(0).At(1).Items }

// take fills payloads with the messages of the entries.
func (c *consumer) take(entries []resp.Reply) {
	c.buffer, c.payloads = c.buffer[:0], c.payloads[:0]
	for _, entry := range entries {
		if c.after = idOf(entry); !c.all.alone {
			c.unacked = append(c.unacked, c.after)
		}
		if start := len(c.buffer); fieldsOf(entry) != nil { // or it was trimmed while it was pending
			c.buffer = appendMessage(c.buffer, entry)
			c.payloads = append(c.payloads, c.buffer[start:])
		}
	}
}
