package redis

import (
	"context"
	"math"

	"felix/internal/machine/remains"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/redis/resp"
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
	users := phrase.Each(s.Own().Of(kindGroups), func(o remains.Object) string { return o.Within })
	if t.Set[factAccess] == readOnly {
		users = s.Streams
	}
	rooms, err := roomsOfStreams(ctx, t, s, users)
	if err != nil {
		return nil, err
	}
	load := memoryLoad(t, o, len(users) > 0)
	var appended float64
	if t.Set[setAppendOnly] == "yes" || t.Assumed(setAppendOnly) {
		const commandBytes, deliveryBytes = 100, 400 // the file also gets an XCLAIM and an XACK for each delivery
		appended = float64(t.Case.MessageBytes() + commandBytes + t.Case.Fanout*deliveryBytes)
	}
	return clients.SurveyEach(t, s, func(node *driver.Server) driver.Survey {
		v := &survey{questioner: questioner{server: node, dial: dialDatabase}, load: load, payload: entryBytes(&t.Case)}
		v.buffered, v.sizeRatio = bufferLoad(&t.Case, o), sizeRatio(&t.Case)
		v.files = files{appended: appended, snapshots: true}
		v.footprint = footprintOfStreams(&t.Case, load, v.buffered)
		listeners := keyListeners(t, node)
		_ = v.asking(ctx, func(c *resp.Client) error { // after an error they stay unknown
			v.learnConfig(ctx, c)
			v.files.snapshots = takesSnapshots(ctx, c)
			if conf, _ := v.config.Get(); conf.announcesEntries() {
				listeners.count = driver.Unknown[int64]("Redis does not tell who subscribes to keyspace notifications")
				listeners.find(ctx, c, v.config)
				listeners.haveCome = anySubscriber
			}
			return nil
		})
		conf, _ := v.config.Get()
		ofReaders, _ := limitIn(conf[limitKey], "normal")
		v.more = func(ctx context.Context, c *resp.Client, look *driver.Look) error {
			if ofReaders.lowest() > 0 && len(users) > 0 {
				look.DoubtUnless("the server cuts off a reader of "+users[0]+" that asks for many entries at once",
					limitKey+" limits normal clients, and only they know their COUNT", clients.WayOut(t))
			}
			if node == s { // the others have copies of the same streams
				look.Rooms = append(look.Rooms, rooms...)
			}
			if s.StreamsNamed && !t.Subscribes() {
				look.DoubtUnless("a MAXLEN trims entries of others in "+s.Streams[0],
					phrase.Either(t.Set[factAccess] == writeOnly, "the user may not read that stream", "no subscriber would notice their writer"),
					phrase.Either(t.End == driver.BothEnds, clients.WayOut(t), ""))
			}
			return listeners.addRoom(ctx, c, look)
		}
		return v
	}), nil
}

// footprintOfStreams adds to each entry that every group may note it as pending, and may have it in a reply.
func footprintOfStreams(c *driver.Case, entries, replies driver.Room) driver.Footprint {
	const pendingBytes, streamBytes = 64, 16 << 10
	f := driver.Footprint{
		PerMessage: entries.PerMessage + float64(c.Fanout*pendingBytes), Fixed: int64(c.AllStreams()+c.ReplyStreams()) * streamBytes, Lasting: entries.Lasting,
	}
	const littleOfASmallLoad = 4 << 20 // otherwise the number of messages is the closer bound
	if ofReplies := replies.AtMost - bytesOfConns(c); ofReplies < littleOfASmallLoad {
		f.Fixed += ofReplies
	} else {
		f.PerMessage += replies.PerMessage
	}
	return f
}

// anySubscriber is otherSubscribers.haveCome for a trial whose own clients subscribe to no channel.
func anySubscriber(ctx context.Context, c *resp.Client) (bool, error) {
	listed, err := askBuffers(ctx, c, "pubsub")
	buffers, _ := listed.Get()
	return len(buffers) > 0, err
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
func memoryLoad(t *driver.Trial, o streamsOptions, ofUser bool) driver.Room {
	c, copies := &t.Case, 1+workload.RepliesPerMessage(&t.Case)
	if free := freeBytesOf(t); free > 0 && o.prefetch > prefetchWithin(c, free) {
		copies += c.Fanout
	}
	load := driver.Room{
		PerMessage: entryBytes(c) * float64(copies), Hint: moreMemoryHint,
		Frees: (o.kept > 0 || o.maxLen > 0) && t.End != driver.FarEnd, Lasting: ofUser || t.End != driver.BothEnds,
	}
	if ofUser {
		load.Frees = t.End != driver.BothEnds // the middle may trim it
		if t.End == driver.BothEnds {
			load.Hint = "leave --stream out, so that the bench can trim a stream of its own"
		}
	}
	return load
}

// roomsOfStreams returns a room for each stream of the user's that holds entries of others. Its limit is an argument of its writers'
// commands, so the server cannot tell it.
func roomsOfStreams(ctx context.Context, t *driver.Trial, s *driver.Server, keys []string) (rooms []driver.Room, err error) {
	if len(keys) == 0 {
		return nil, nil
	}
	const yes = 1
	anyRun := &driver.Server{IsOwnPayload: func(payload []byte) bool { return clients.FromBench(s, payload) }}
	err = inDatabase(ctx, s, func(c *resp.Client) (err error) {
		for _, key := range keys {
			told := s.BeforeClients("others in "+key, func() driver.Told[int64] {
				ctx, cancel := context.WithTimeout(ctx, clients.TimeToRead)
				defer cancel()
				var others bool
				switch _, others, err = leadingOwnEntries(ctx, c, anyRun, key, "+", math.MaxInt64); {
				case others:
					return driver.Known[int64](yes)
				case isNoPerm(err):
					if err = nil; c.Do(ctx, "TYPE", key).Text != typeNone {
						return driver.Unknown[int64]("the user may not call XRANGE")
					}
				case err != nil && ctx.Err() != nil:
					err = nil
					return driver.Unknown[int64](clients.TooLongToRead)
				}
				return driver.Known[int64](0)
			})
			if err != nil {
				return keyError("read", key, err)
			}
			if held, known := told.Get(); held == yes || !known {
				rooms = append(rooms, driver.Room{
					Name: "stream " + key, WhenFull: driver.DropsOld, Unknown: "only its writers know their MAXLEN", Unseen: told.WhyUnknown(),
					Hint: clients.WayOut(t, setMaxLen+"=N, where N is that MAXLEN"),
				})
			}
		}
		return nil
	})
	return rooms, err
}
