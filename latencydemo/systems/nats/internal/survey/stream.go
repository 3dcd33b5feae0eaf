package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// loadedStream is a stream into which the load goes.
type loadedStream struct {
	trial *driver.Trial
	own   bool // the run has created it
	read  bool // the load goes through it to the subscribers
	// unconfirmed says that no ack tells when a message has got here, so that any part of the load may still be under way.
	unconfirmed bool
	// What the stream counts for a message of the load of the mean size, and for the largest.
	messageBytes, largestBytes int64

	parts  []*loadedSubjects
	ways   map[int]int // the number of routes, by their index
	copies []string    // its mirrors, and the streams that have it as a source

	first, info *jetstream.StreamInfo // at the start of the survey, and at the latest poll
	readers     []reader
	seenAll     bool // a poll has found every reader
	unread      unreadWatch
	tail        tail
	seen        driver.Look
}

// lengthOfHeaders is what a file store adds to a message that has headers.
const lengthOfHeaders = 4

// recordBytes returns what a store adds to the subject, the headers and the payload of a message.
func recordBytes(storage jetstream.StorageType) int64 {
	if storage == jetstream.MemoryStorage {
		return 16
	}
	return 30
}

func (l *loadedStream) addRoute(r route) {
	c, storage := &l.trial.Case, l.first.Config.Storage
	l.parts = append(l.parts, &loadedSubjects{unreadWatch: unreadWatch{filter: r.filter}, route: r})
	l.ways[r.index]++
	l.messageBytes = max(l.messageBytes, r.storedBytes(storage, c.MessageBytes()))
	l.largestBytes = max(l.largestBytes, r.storedBytes(storage, c.LargestMessage()))
}

// share returns how many messages the stream gets for each one of the publishers, on average.
func (l *loadedStream) share() (sum float64) {
	for _, part := range l.parts {
		sum += part.route.share
	}
	return sum
}

// mostPerMessage is share for a message of the publisher that is worst for the stream, since any one of them may get ahead of the rest.
func (l *loadedStream) mostPerMessage() float64 {
	var messages, replies int
	for index, ways := range l.ways {
		if index < l.trial.Case.AllStreams() {
			messages = max(messages, ways)
		} else {
			replies = max(replies, ways*l.trial.Case.Fanout)
		}
	}
	return float64(messages + replies)
}

func HasLimits(c *jetstream.StreamConfig) bool {
	return c.MaxMsgs > 0 || c.MaxBytes > 0 || c.MaxMsgsPerSubject > 0
}

// poll renews l.seen. A stream without limits needs no question.
func (l *loadedStream) poll(ctx context.Context, q *inquiry) error {
	c := &l.first.Config
	if l.own || !HasLimits(c) {
		return nil
	}
	described, err := ask[describedStream](ctx, q, "STREAM.INFO."+c.Name, question{})
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil // the clients report that
	} else if err != nil {
		return err
	}
	before := l.info.State
	l.info, l.seen = &described.StreamInfo, driver.Look{}
	if err := l.findReaders(ctx, q, described.offList); err != nil {
		return err
	}
	if err := l.pollLength(ctx, q, before); err != nil || l.info.Config.MaxMsgsPerSubject <= 0 {
		return err
	}
	for _, part := range l.parts {
		if err := part.poll(ctx, q, l); err != nil {
			return err
		}
	}
	return nil
}

func (l *loadedStream) doubt(because string) {
	l.seen.Doubts = append(l.seen.Doubts, fmt.Sprintf("the load pushes unread messages out of stream %s, because %s", l.info.Config.Name, because))
}

// lengths returns the limits of the whole stream, with so many messages and bytes in it.
func (l *loadedStream) lengths(messages, bytes int64) (rooms []driver.Room) {
	if most := l.info.Config.MaxMsgs; most > 0 {
		rooms = append(rooms, l.headroom(natsserver.SetMaxMsgs, driver.InMessages, most, messages, l.share(), l.mostPerMessage()))
	}
	if most := l.info.Config.MaxBytes; most > 0 {
		mean, worst := l.share()*float64(l.messageBytes), l.mostPerMessage()*float64(l.largestBytes)
		rooms = append(rooms, l.headroom(natsserver.SetMaxBytes, driver.InBytes, most, bytes, mean, worst))
	}
	return rooms
}

func (l *loadedStream) headroom(limit string, unit driver.Unit, size, used int64, mean, worst float64) driver.Room {
	c := &l.info.Config
	way := phrase.Either(l.trial.End == driver.BothEnds, "leave --stream out", "give the path streams of its own")
	return driver.Room{
		Name: fmt.Sprintf("stream %s (%s)", c.Name, limit), Hint: fmt.Sprintf("%s, or raise the limit of %s", way, c.Name),
		Unit: unit, Size: size, Free: max(0, size-used), PerMessage: mean, MostPerMessage: worst, Frees: l.frees(), Lasting: !l.frees(),
	}
}

// frees reports whether the messages of the load can leave the stream before a limit pushes them out.
func (l *loadedStream) frees() bool {
	const withinARun = time.Minute
	c := &l.info.Config
	hasNoWorker := c.Retention == jetstream.WorkQueuePolicy && l.info.State.Consumers == 0 && l.trial.End == driver.BothEnds
	return c.Retention != jetstream.LimitsPolicy && !hasNoWorker || 0 < c.MaxAge && c.MaxAge <= withinARun
}

// freedByDelivery reports whether the stream keeps a message for nobody but the subscribers, or the middle of a path.
func (l *loadedStream) freedByDelivery() bool {
	others := l.first.State.Consumers
	if l.trial.End == driver.NearEnd {
		others--
	}
	retention := l.first.Config.Retention
	return l.read && (retention == jetstream.WorkQueuePolicy || retention == jetstream.InterestPolicy && others == 0)
}

// added returns how many messages the stream has got since the start, and removed how many it has lost.
func (l *loadedStream) added() int64 { return int64(l.info.State.LastSeq - l.first.State.LastSeq) }
func (l *loadedStream) removed() int64 {
	return int64(l.first.State.Msgs) + l.added() - int64(l.info.State.Msgs)
}

// pollLength adds the headroom of max_msgs and max_bytes. before is from the previous poll.
func (l *loadedStream) pollLength(ctx context.Context, q *inquiry, before jetstream.StreamState) error {
	c, state := &l.info.Config, &l.info.State
	whole := l.lengths(int64(state.Msgs), int64(state.Bytes))
	if c.Discard == jetstream.DiscardNew || len(whole) == 0 {
		l.seen.Rooms = whole
		return nil
	}
	if was := l.unread.oldest.Seq; was != 0 && was < state.FirstSeq && l.mayHaveDropped(before, q.conn.MaxPayload()) {
		l.unread.judgeLoss(l)
	}
	isUrgent := func(seq uint64) bool {
		return slices.ContainsFunc(l.lengths(l.messagesFrom(seq), int64(state.Bytes)), isTight)
	}
	err := l.unread.renew(ctx, q, l, isUrgent)
	if err != nil {
		return err
	}
	oldest, bytes := l.unread.oldest.Seq, int64(state.Bytes)
	if oldest == 0 {
		bytes = 0
	} else if c.MaxBytes > 0 && isTight(whole[len(whole)-1]) {
		if bytes, err = l.tail.bytesFrom(ctx, q, l.info, oldest); err != nil {
			return err
		}
	}
	l.addUnread(&l.unread, l.lengths(l.messagesFrom(oldest), bytes)...)

	old := &l.first.State
	atStart := l.lengths(int64(old.Msgs), int64(old.Bytes))
	tighter := whole[0]
	if len(whole) > 1 && messagesThatFit(atStart[1]) < messagesThatFit(atStart[0]) {
		tighter = whole[1]
	}
	l.addRead(&l.unread, tighter, int64(old.Msgs), min(l.removed(), int64(state.FirstSeq-old.FirstSeq)))
	return nil
}

// mayHaveDropped reports whether the stream can have reached max_msgs or max_bytes since an earlier state, whoever has written to it.
// The last message that max_bytes has dropped did not fit into what is free now.
func (l *loadedStream) mayHaveDropped(before jetstream.StreamState, largestMessage int64) bool {
	c, now := &l.info.Config, &l.info.State
	byCount := c.MaxMsgs > 0 && int64(before.Msgs+now.LastSeq-before.LastSeq) > c.MaxMsgs
	return byCount || c.MaxBytes > 0 && c.MaxBytes-int64(now.Bytes) < min(2*largestMessage, c.MaxBytes/2)
}

func messagesThatFit(r driver.Room) float64 { return float64(r.Free) / r.PerMessage }
func isFull(r driver.Room) bool             { return messagesThatFit(r) < 1 }

// isTight reports whether so little headroom is left that it matters whose messages take up the rest.
func isTight(r driver.Room) bool { return r.Free < r.Size-r.Size/4 }

// addUnread adds the headroom that is left until the oldest message of u is dropped. Without one, it is what
// a message that came now would have.
func (l *loadedStream) addUnread(u *unreadWatch, rooms ...driver.Room) {
	const fewestToWatch = 100 // messages: a shorter stream turns over between two polls
	if !u.reported && !slices.ContainsFunc(l.readers, func(r reader) bool { return natsserver.Overlap(r.filter, u.filter) != "" }) {
		return
	}
	lost, unseen, stuck := u.lost, u.unproved, false
	for _, r := range u.oldest.by {
		unseen = cmp.Or(unseen, r.unseen)
		stuck = stuck || !r.active && u.oldest.foreign && u.oldest.Seq <= l.first.State.LastSeq
	}
	for _, room := range rooms {
		if float64(room.Size) < fewestToWatch*room.PerMessage && u.oldest.Seq == 0 && !u.reported {
			l.doubt("it is too short to be watched for those that others write during the run")
			continue
		}
		room.WhenFull, room.Unseen, room.Overflowed, lost = driver.DropsUnread, unseen, lost, 0
		if !stuck {
			room.Frees, room.Lasting = true, false
		}
		if l.unconfirmed {
			room.Frees, room.PerMessage = false, room.MostPerMessage
		}
		l.seen.Rooms, u.reported = append(l.seen.Rooms, room), true
	}
}

// addRead adds the headroom of a limit under which the stream held old messages at the start, of which at most so many are gone.
func (l *loadedStream) addRead(u *unreadWatch, room driver.Room, old, gone int64) {
	if _, allUnread := findReader(l.readers, anybody); old == 0 || allUnread || l.info.Config.Retention != jetstream.LimitsPolicy {
		return
	}
	if u.firstGone != 0 {
		gone = min(gone, int64(u.firstGone-l.first.State.FirstSeq))
	}
	if room.WhenFull = driver.DropsRead; room.Free <= room.Size/2 { // or else they have expired, or somebody has deleted them
		room.Overflowed = max(0, min(old, gone))
	}
	l.seen.Rooms = append(l.seen.Rooms, room)
}

// messagesFrom returns at most how many messages the stream holds from a sequence on. 0 stands for its end.
func (l *loadedStream) messagesFrom(seq uint64) int64 {
	if seq == 0 {
		return 0
	}
	return int64(min(l.info.State.Msgs, l.info.State.LastSeq+1-seq))
}
