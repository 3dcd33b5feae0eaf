package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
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
	// messageBytes is what the stream counts for one message of the load.
	messageBytes int64
	parts        []*loadedSubjects
	copies       []wiring // its mirrors, and the streams that have it as a source

	first, info *jetstream.StreamInfo // at the start of the survey, and at the latest poll
	readers     []reader
	unseen      string // why it may have further readers, or ""
	seenAll     bool   // a poll has found every reader
	unread      unreadWatch
	readPart    readPart
	seen        driver.Look
}

// recordBytes returns what a store adds to the subject, the headers and the payload of a message.
func recordBytes(storage jetstream.StorageType) int64 {
	if storage == jetstream.MemoryStorage {
		return 16
	}
	return 30
}

// share returns how many messages the stream gets for each one of the publishers.
func (l *loadedStream) share() (sum float64) {
	for _, part := range l.parts {
		sum += part.share
	}
	return sum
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
	info, err := q.streamInfo(ctx, c.Name, "")
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil // the clients report that
	} else if err != nil {
		return err
	}
	before := l.info.State
	l.info, l.seen = info, driver.Look{}
	if err := l.findReaders(ctx, q); err != nil {
		return err
	}
	if err := l.pollLength(ctx, q, before); err != nil || info.Config.MaxMsgsPerSubject <= 0 {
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

// findReaders renews l.readers.
func (l *loadedStream) findReaders(ctx context.Context, q *inquiry) error {
	c, state := &l.info.Config, &l.info.State
	consumers, err := askList[*jetstream.ConsumerInfo](ctx, q, "CONSUMER.LIST."+c.Name, question{})
	unlisted, err := whyUnlisted("its consumers", err)
	if err != nil {
		return err
	}
	earlier := l.readers
	l.readers, l.unseen = nil, ""
	for _, consumer := range consumers {
		l.readers = append(l.readers, readersOf(consumer)...)
	}
	hidden := unlisted != "" && l.first.State.Consumers > 0
	isBucket := strings.HasPrefix(c.Name, "KV_") || strings.HasPrefix(c.Name, "OBJ_")
	switch {
	case c.Retention == jetstream.WorkQueuePolicy || isBucket || hidden && c.Retention == jetstream.InterestPolicy:
		// All that is there is needed, even if its reader has yet to come.
		anybody := reader{readerID: readerID{filter: natsserver.AnyTokens}, waiting: state.Msgs, active: hidden}
		anybody.accountable = !hidden && !isBucket && !slices.ContainsFunc(l.readers, func(r reader) bool {
			return natsserver.Overlap(r.filter, l.unread.oldest.Subject) != ""
		})
		l.readers = append(l.readers, anybody)
	case hidden:
		l.unseen = unlisted
	}
	if err := l.addCopiers(ctx, q); err != nil {
		return err
	}
	switch {
	case l.unseen == "":
		l.seenAll = true
	case l.seenAll: // as during an election; their old positions only understate the room
		l.doubt(l.unseen)
		l.readers, l.unseen = earlier, ""
		for i := range l.readers {
			l.readers[i].accountable = false // they may have read on
		}
	default: // they may need all that is there
		l.doubt(l.unseen)
		l.readers = append(l.readers, reader{readerID: readerID{filter: natsserver.AnyTokens}, waiting: state.Msgs})
	}
	return nil
}

// addCopiers adds the streams that copy this one to its readers.
func (l *loadedStream) addCopiers(ctx context.Context, q *inquiry) error {
	origin, end := l.info.Config.Name, l.info.State.LastSeq+1
	for _, copier := range l.copies {
		info, err := q.streamInfo(ctx, copier.Config.Name, "")
		if errors.Is(err, jetstream.ErrStreamNotFound) {
			continue
		} else if turnedDown(err) {
			l.unseen = "the server does not describe stream " + copier.Config.Name + ", which copies it"
			continue
		} else if err != nil {
			return err
		}
		for _, source := range append(info.Sources, info.Mirror) {
			if source != nil && source.Name == origin {
				id := readerID{info.Config.Name, natsserver.AnyTokens}
				l.readers = append(l.readers, reader{readerID: id, from: end - min(end, source.Lag), waiting: source.Lag, active: true})
			}
		}
	}
	return nil
}

// lengths returns the limits of the whole stream, with so many messages and bytes in it.
func (l *loadedStream) lengths(messages, bytes int64) (rooms []driver.Room) {
	if most := l.info.Config.MaxMsgs; most > 0 {
		rooms = append(rooms, l.headroom(natsserver.SetMaxMsgs, driver.InMessages, most, messages, l.share()))
	}
	if most := l.info.Config.MaxBytes; most > 0 {
		rooms = append(rooms, l.headroom(natsserver.SetMaxBytes, driver.InBytes, most, bytes, l.share()*float64(l.messageBytes)))
	}
	return rooms
}

func (l *loadedStream) headroom(limit string, unit driver.Unit, size, used int64, perMessage float64) driver.Room {
	c := &l.info.Config
	way := phrase.Either(l.trial.End == driver.BothEnds, "leave --stream out", "give the path streams of its own")
	return driver.Room{
		Name: fmt.Sprintf("stream %s (%s)", c.Name, limit), Hint: fmt.Sprintf("%s, or raise the limit of %s", way, c.Name),
		Unit: unit, Size: size, Free: max(0, size-used), PerMessage: perMessage, Frees: l.frees(), Lasting: !l.frees(),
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
	added := int64(state.LastSeq - before.LastSeq)
	if slices.ContainsFunc(l.lengths(int64(before.Msgs)+added, int64(before.Bytes)+added*l.messageBytes), isFull) {
		l.unread.countLost(l.info, l.readers, state.FirstSeq)
	}
	isUrgent := func(seq uint64) bool { return slices.ContainsFunc(l.lengths(l.sizeFrom(seq)), isTight) }
	if err := l.unread.renew(ctx, q, l.info, l.readers, isUrgent); err != nil {
		return err
	}
	if err := l.weighRead(ctx, q); err != nil {
		return err
	}
	rooms := l.lengths(l.sizeFrom(l.unread.oldest.Seq))
	for i, room := range rooms {
		if room.Unit == driver.InBytes && l.oldPartlyRead() {
			rooms[i].Unseen = l.readPart.whyPartial
		}
	}
	l.addUnread(&l.unread, rooms...)

	old := &l.first.State
	atStart := l.lengths(int64(old.Msgs), int64(old.Bytes))
	tighter := whole[0]
	if len(whole) > 1 && messagesThatFit(atStart[1]) < messagesThatFit(atStart[0]) {
		tighter = whole[1]
	}
	l.addRead(tighter, int64(old.Msgs), min(l.removed(), int64(state.FirstSeq-old.FirstSeq))-l.unread.lost)
	return nil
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
	lost := u.lost
	for _, room := range rooms {
		if float64(room.Size) < fewestToWatch*room.PerMessage && !u.oldest.foreign && !u.reported {
			l.doubt("it is too short to be watched for those that others write during the run")
			continue
		}
		room.WhenFull, room.Unseen, room.Overflowed, lost = driver.DropsUnread, cmp.Or(l.unseen, room.Unseen), lost, 0
		if stuck := u.oldest.foreign && !u.oldest.by.active && u.oldest.Seq <= l.first.State.LastSeq; !stuck {
			room.Frees, room.Lasting = true, false
		}
		l.seen.Rooms, u.reported = append(l.seen.Rooms, room), true
	}
}

// addRead adds the headroom of a limit under which the stream held old messages at the start, of which at most so many are gone.
func (l *loadedStream) addRead(room driver.Room, old, gone int64) {
	if old == 0 || l.unseen != "" || l.info.Config.Retention != jetstream.LimitsPolicy {
		return
	}
	if room.WhenFull = driver.DropsRead; room.Free <= room.Size/2 { // or else they have expired, or somebody has deleted them
		room.Overflowed = max(0, min(old, gone))
	}
	l.seen.Rooms = append(l.seen.Rooms, room)
}

// sizeFrom returns how much the stream holds from a sequence on, rather too much than too little. 0 stands for its end.
func (l *loadedStream) sizeFrom(seq uint64) (messages, bytes int64) {
	old, now := &l.first.State, &l.info.State
	if seq == 0 || seq > now.LastSeq || now.Msgs == 0 {
		return 0, 0
	}
	if seq <= now.FirstSeq {
		return int64(now.Msgs), int64(now.Bytes)
	}
	messages = int64(min(now.Msgs, now.LastSeq-seq+1))
	bytes = min(messages, l.added()) * max(l.messageBytes, int64(now.Bytes/now.Msgs))
	if seq <= old.LastSeq {
		bytes += int64(old.Bytes) - l.readPart.bytesBefore(seq)
	}
	return messages, min(bytes, int64(now.Bytes))
}
