package redis

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/redis/go-redis/v9"

	"felix/internal/machine/remains"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// entryBytes returns about how much memory an entry takes. Small entries share blocks of 4 KiB. A large one has a block of its own,
// which the allocator rounds up by as much as a quarter.
func entryBytes(c *driver.Case) float64 {
	const overhead, smallEntry = 32, 512
	bytes := float64(c.MessageBytes() + overhead)
	if c.LargestMessage() > smallEntry {
		return bytes * rounding
	}
	return bytes
}

// prefetchWithin returns how many entries each subscriber may read at once, so that all replies together take a small part of what
// is free. The server builds each reply in its memory, and notes each entry as pending.
func prefetchWithin(c *driver.Case, free int64) int64 {
	const shareOfFree, pendingBytes = 8, 192
	return free / shareOfFree / int64(max(1, c.Subscribers())*(c.LargestMessage()+pendingBytes))
}

// Survey implements driver.Surveyor.
func (streams) Survey(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Survey, error) {
	o, err := parseStreamsOptions(t)
	if err != nil {
		return nil, err
	}
	users, err := usersStreams(ctx, t, s)
	if err != nil {
		return nil, err
	}
	load := memoryLoad(t, o, users)
	var fileBytes float64
	if t.Set[setAppendOnly] == "yes" || t.Assumed(setAppendOnly) {
		const commandBytes, deliveryBytes = 100, 400 // the file also gets an XCLAIM and an XACK for each delivery
		fileBytes = float64(t.Case.MessageBytes() + commandBytes + t.Case.Fanout*deliveryBytes)
	}
	watchStreams := func(ctx context.Context, c *redis.Client, look *driver.Look) error {
		if t.Set[factAccess] == writeOnly {
			look.Doubts = append(look.Doubts, fmt.Sprintf(
				"a MAXLEN of your writers trims unread entries of %s, because the user may not read that stream", s.Streams[0]))
		}
		for _, u := range users {
			if err := u.addRoom(ctx, c, s, look); err != nil {
				return err
			}
		}
		return nil
	}
	return clients.SurveyEach(t, s, func(node *driver.Server) driver.Survey {
		v := &survey{questioner: questioner{server: node, dial: dialDatabase}, load: load, payload: entryBytes(&t.Case), fileBytes: fileBytes}
		v.buffered, v.sizeRatio = bufferLoad(&t.Case, o), sizeRatio(&t.Case)
		listeners := keyListeners(t, node)
		_ = v.asking(ctx, func(c *redis.Client) error { // after an error they stay unknown
			v.learnConfig(ctx, c)
			if conf, _ := v.config.Get(); conf.announcesEntries() {
				listeners.count = driver.Unknown[int64]("Redis does not tell who subscribes to keyspace notifications")
				listeners.find(ctx, c)
			}
			return nil
		})
		conf, _ := v.config.Get()
		ofReaders, _ := limitIn(conf[limitKey], "normal")
		v.more = func(ctx context.Context, c *redis.Client, look *driver.Look) error {
			if ofReaders.lowest() > 0 && len(users) > 0 {
				look.Doubt("the server cuts off a reader of "+users[0].key+" that asks for many entries at once",
					limitKey+" limits normal clients, and only they know their COUNT")
			}
			if err := listeners.addRoom(ctx, c, look); err != nil || node != s { // the others have copies of the same streams
				return err
			}
			return watchStreams(ctx, c, look)
		}
		return v
	}), nil
}

// keyListeners returns the subscribers of keyspace notifications, as yet nobody.
func keyListeners(t *driver.Trial, node *driver.Server) *otherSubscribers {
	const notifications, frameBytes = 2, 100 // one names the key, and one the event
	return &otherSubscribers{
		trial: t, node: node, count: nobody, payload: float64(notifications * (frameBytes + len(node.Streams[0]))),
		harm: "the server cuts off a subscriber of keyspace notifications", hint: "take streams out of " + keyEventsKey,
	}
}

// bufferLoad returns how the trial takes the memory of clients. A subscriber has one reply under way, and of a publisher the
// server holds little more than the command that it is reading.
func bufferLoad(c *driver.Case, o streamsOptions) driver.Room {
	const entryFrame = 128
	entries := int64(c.Subscribers()+c.ReplyStreams())*o.prefetch + int64(c.PubConns)
	largest := int64(float64(c.LargestMessage()+entryFrame) * rounding)
	return driver.Room{PerMessage: entryBytes(c) * float64(max(1, c.Fanout)), AtMost: entries*largest + bytesOfConns(c)}
}

// memoryLoad returns how the trial takes the server's memory.
func memoryLoad(t *driver.Trial, o streamsOptions, users []usersStream) driver.Room {
	c, copies := &t.Case, 1+workload.RepliesPerMessage(&t.Case)
	if free := freeBytesOf(t); free > 0 && o.prefetch > prefetchWithin(c, free) {
		copies += c.Fanout
	}
	load := driver.Room{
		PerMessage: entryBytes(c) * float64(copies), Hint: moreMemoryHint,
		Frees: (o.kept > 0 || o.maxLen > 0) && t.End != driver.FarEnd, Lasting: len(users) > 0 || t.End != driver.BothEnds,
	}
	if len(users) > 0 {
		load.Frees = slices.ContainsFunc(users, usersStream.isTrimmed)
		if t.End == driver.BothEnds {
			load.Hint = "leave --stream out, so that the bench can trim a stream of its own"
		}
	}
	return load
}

// usersStream is a stream of the user's, as it was before the load.
type usersStream struct {
	key    string
	first  entryID
	end    streamEnd
	gone   driver.Told[int64] // entries that had been trimmed
	unread bool               // a group of others had entries to read or to acknowledge
}

// goneFrom counts the entries that have left a stream, which Redis does since version 7.
func goneFrom(info *redis.XInfoStream) driver.Told[int64] {
	if info.MaxDeletedEntryID == "" {
		return driver.Unknown[int64]("the server does not count them")
	}
	return driver.Known(max(0, info.EntriesAdded-info.Length))
}

// isTrimmed reports whether its owners are known to trim it.
func (u usersStream) isTrimmed() bool {
	gone, known := u.gone.Get()
	return known && gone > 0
}

func usersStreams(ctx context.Context, t *driver.Trial, s *driver.Server) (users []usersStream, err error) {
	keys := phrase.Each(s.Own().Of(kindGroups), func(o remains.Object) string { return o.Within })
	if t.Set[factAccess] == readOnly {
		keys = s.Streams
	}
	if len(keys) == 0 {
		return nil, nil
	}
	err = inDatabase(ctx, s, func(c *redis.Client) error {
		for _, key := range keys {
			info, err := c.XInfoStream(ctx, key).Result()
			if isNoKey(err) {
				continue
			} else if err != nil {
				return keyError("look up", key, err)
			}
			u := usersStream{key: key, first: parseID(info.FirstEntry.ID), end: endOf(info), gone: goneFrom(info)}
			groups, err := groupsOfOthers(ctx, c, s, u.key)
			u.unread = err != nil || slices.ContainsFunc(groups, func(g redis.XInfoGroup) bool {
				return g.Pending > 0 || parseID(g.LastDeliveredID).compare(u.end.last) < 0
			})
			users = append(users, u)
		}
		return nil
	})
	return users, err
}

// addRoom counts the entries that were trimmed before a group of others had acknowledged them. The limit of a stream is an argument
// of its writers' commands, so the server cannot tell it.
func (u usersStream) addRoom(ctx context.Context, c *redis.Client, s *driver.Server, look *driver.Look) error {
	gone, counted := u.gone.Get()
	if !u.unread && counted && gone == 0 {
		return nil
	}
	look.Doubts = append(look.Doubts, fmt.Sprintf(
		"a MAXLEN of your writers trims unread entries of %s once the load has lengthened it, because only they know that limit", u.key))
	if !counted {
		return nil
	}
	info, err := c.XInfoStream(ctx, u.key).Result()
	var groups []redis.XInfoGroup
	if err == nil {
		groups, err = groupsOfOthers(ctx, c, s, u.key)
	}
	if isRefusal(err) { // the doubt stands
		return nil
	} else if err != nil {
		return err
	}
	r := driver.Room{Name: "the stream " + u.key, WhenFull: driver.DropsUnread, Unit: driver.InMessages}
	goneOfOld := min(info.EntriesAdded-info.Length, u.end.added)
	oldest := parseID(info.FirstEntry.ID)
	if info.Length == 0 {
		oldest = entryID{ms: math.MaxInt64}
	}
	for _, g := range groups {
		lost, err := u.pendingBefore(ctx, c, g, oldest)
		if unlessRefusal(err) != nil {
			return err
		}
		if read := parseID(g.LastDeliveredID); read.compare(u.end.last) < 0 && read.compare(oldest) < 0 {
			lost += max(0, goneOfOld-max(g.EntriesRead, gone))
		}
		r.Overflowed = max(r.Overflowed, lost)
	}
	look.Rooms = append(look.Rooms, r)
	return nil
}

// pendingBefore counts the entries before an ID that the stream had before the load, and that a group has got but not acknowledged.
func (u usersStream) pendingBefore(ctx context.Context, c *redis.Client, g redis.XInfoGroup, id entryID) (int64, error) {
	if g.Pending == 0 || u.first == (entryID{}) || id.compare(u.first) <= 0 {
		return 0, nil
	}
	end := "(" + id.String()
	if u.end.last.compare(id) < 0 {
		end = u.end.last.String()
	}
	pending, err := c.XPendingExt(ctx, &redis.XPendingExtArgs{Stream: u.key, Group: g.Name, Start: u.first.String(), End: end, Count: g.Pending}).Result()
	return int64(len(pending)), err
}
