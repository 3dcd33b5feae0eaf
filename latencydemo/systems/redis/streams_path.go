package redis

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/redis/resp"
)

// Without subscribers, or at an end of a path, the user may have only the right to write the key, or to read the far one. A group
// changes its stream, so the subscribers then do without one.

// factAccess is there only if the user has one of these rights alone.
const (
	factAccess = "key_access"
	writeOnly  = "write only"
	readOnly   = "read only"
)

// limitedAccess returns the value of factAccess for the streams, or "". Its commands change nothing.
func limitedAccess(ctx context.Context, c *resp.Client, t *driver.Trial, s *driver.Server) string {
	for _, key := range s.Streams {
		switch {
		case !t.Subscribes() && isNoPerm(c.Do(ctx, "XINFO", "STREAM", key).Err):
			return writeOnly
		case t.End == driver.FarEnd && isNoPerm(c.Do(ctx, "XGROUP", "DESTROY", key, ownerGroup(s)+"-none").Err):
			return readOnly
		}
	}
	return ""
}

// checkLimitedAccess refuses a case that needs more than the user may do.
func checkLimitedAccess(t *driver.Trial, access, key string) error {
	if access != readOnly || t.Case.Members() == 1 {
		return nil
	}
	return &driver.HintError{
		Err:  fmt.Errorf("--group-size %d: the user may not create a group of stream %s", t.Case.Members(), key),
		Hint: "allow the user +xgroup, and to write the far key too",
	}
}

// subscribeAlone makes c read without a group, from the present end of its stream.
func (c *consumer) subscribeAlone(ctx context.Context) error {
	info, err := askStream(ctx, c.client, c.key)
	switch {
	case isNoKey(err): // the middle will create it
		c.after = entryID{}.String()
	case err != nil:
		return keyError("look up", c.key, err)
	default:
		c.after = info.lastID
	}
	return nil
}

// readAlone is read without a group. Only c knows how far it has come, so after a fault it connects again by itself.
func (c *consumer) readAlone(ctx context.Context) ([]resp.Reply, error) {
	read := c.client.Do(ctx, c.readCommand(c.after, "XREAD")...)
	if read.Err != nil && c.all.reconnects() && !errors.Is(read.Err, net.ErrClosed) {
		const pause = 20 * time.Millisecond
		time.Sleep(pause)
		return nil, nil
	}
	return entriesIn(read), read.Err
}

// reconnects reports whether a consumer that has lost its connection must now connect again by itself.
func (all *consumers) reconnects() bool {
	return all.alone && all.server.FaultDue != nil && all.server.FaultDue()
}

// Owed implements driver.Debtor. A group is owed its pending entries, and those that it has not read.
func (streams) Owed(ctx context.Context, t *driver.Trial, s *driver.Server, stream int) (debt driver.Debt, err error) {
	key, before := s.Streams[stream], endInFact(t.Facts.Ends[stream])
	err = inDatabase(ctx, s, func(c *resp.Client) error {
		info, err := askStream(ctx, c, key)
		if err != nil {
			return err
		}
		groups, err := groupsOfOthers(ctx, c, s, key)
		end := endOf(info)
		done := []entryID{end.last} // up to which each group needs nothing
		for _, g := range groups {
			read := g.delivered
			if read.compare(before.last) <= 0 {
				continue
			}
			if read.compare(end.last) < 0 {
				debt.Messages, done = debt.Messages+info.length, append(done, read) // not every server tells the lag
			}
			pending, oldest, err := pendingIn(c.Do(ctx, "XPENDING", key, g.name))
			if err != nil {
				return err
			}
			if pending > 0 {
				debt.Messages, done = debt.Messages+pending, append(done, oldest.previous())
			}
		}
		from := slices.MaxFunc([]entryID{before.last, slices.MinFunc(done, entryID.compare)}, entryID.compare)
		debt.From = streamEnd{added: end.added - info.length, last: from}.fact() // what has been trimmed is not owed
		return err
	})
	return debt, err
}

// previous returns the highest ID below that of an entry.
func (id entryID) previous() entryID {
	if id.seq == 0 {
		return entryID{id.ms - 1, math.MaxUint64}
	}
	return entryID{id.ms, id.seq - 1}
}
