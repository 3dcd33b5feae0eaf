package survey

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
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

	parts []*loadedSubjects
	ways  map[int]int // the number of routes, by their index
	hint  string      // the way out of a refusal

	first, info *jetstream.StreamInfo // at the start of the survey, and at the latest poll
	owners      owners                // of all its subjects
	filled      clients.Filled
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
	l.parts = append(l.parts, &loadedSubjects{owners: owners{filter: r.filter}, route: r})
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

// begin finds out whose messages the limits of the stream would drop.
func (l *loadedStream) begin(ctx context.Context, q *inquiry) (err error) {
	c := &l.first.Config
	if l.own {
		return nil
	}
	// What waits in a queue is soon gone, so an empty one does not show that nobody else uses it.
	if l.owners.others = c.Retention != jetstream.LimitsPolicy && l.first.State.Consumers > 0; !l.owners.others && l.dropsOld() {
		err = l.owners.begin(ctx, q, l)
	}
	for _, part := range l.parts {
		if err == nil && part.isLimited(l) && !c.DiscardNewPerSubject {
			err = part.begin(ctx, q, l)
		}
	}
	return err
}

// dropsOld reports whether max_msgs or max_bytes makes the stream drop its oldest messages.
func (l *loadedStream) dropsOld() bool {
	c := &l.info.Config
	return c.Discard == jetstream.DiscardOld && (c.MaxMsgs > 0 || c.MaxBytes > 0)
}

// poll renews l.seen. A stream without limits needs no question.
func (l *loadedStream) poll(ctx context.Context, q *inquiry) error {
	if l.own || !HasLimits(&l.first.Config) {
		return nil
	}
	info, err := q.streamInfo(ctx, l.first.Config.Name, "")
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil // the clients report that
	} else if err != nil {
		return err
	}
	if l.info, l.seen = info, (driver.Look{}); l.dropsOld() {
		if turnedOver := info.State.FirstSeq > l.owners.cleared+1; turnedOver && !l.owners.others && !l.frees() {
			l.doubt("that stream has turned over between two questions", l.hint)
		}
		if err := l.owners.renew(ctx, q, l); err != nil {
			return err
		}
	}
	for _, room := range l.lengths() {
		if l.dropsOld() {
			room = l.dropping(room, &l.owners)
		}
		l.seen.Rooms = append(l.seen.Rooms, l.filled.Note(room))
	}
	for _, part := range l.parts {
		if err == nil && part.isLimited(l) {
			err = part.poll(ctx, q, l)
		}
	}
	return err
}

func (l *loadedStream) doubt(because, remedy string) {
	l.seen.DoubtUnless("the load pushes out what others write to stream "+l.info.Config.Name+" during the run", because, remedy)
}

// lengths returns the limits of the whole stream.
func (l *loadedStream) lengths() (rooms []driver.Room) {
	c, state := &l.info.Config, &l.info.State
	if c.MaxMsgs > 0 {
		rooms = append(rooms, l.headroom(natsserver.SetMaxMsgs, driver.InMessages, c.MaxMsgs, int64(state.Msgs), l.share(), l.mostPerMessage()))
	}
	if c.MaxBytes > 0 {
		mean, worst := l.share()*float64(l.messageBytes), l.mostPerMessage()*float64(l.largestBytes)
		rooms = append(rooms, l.headroom(natsserver.SetMaxBytes, driver.InBytes, c.MaxBytes, int64(state.Bytes), mean, worst))
	}
	return rooms
}

// dropping returns the headroom of a limit that drops old messages, of which o knows whose they are.
func (l *loadedStream) dropping(room driver.Room, o *owners) driver.Room {
	room.WhenFull, room.OnlyBench, room.Unseen = driver.DropsOld, !o.others, o.unseen
	if l.unconfirmed {
		room.Frees, room.PerMessage = false, room.MostPerMessage
	}
	return room
}

func (l *loadedStream) headroom(limit string, unit driver.Unit, size, used int64, mean, worst float64) driver.Room {
	return driver.Room{
		Name: fmt.Sprintf("stream %s (%s)", l.info.Config.Name, limit), Hint: l.hint,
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

// twinOf returns the settings that give a stream of the bench the limits, the storage and the replicas of another, if any can.
func twinOf(c *jetstream.StreamConfig) (settings []string) {
	if c.Discard != jetstream.DiscardOld || c.Retention != jetstream.LimitsPolicy {
		return nil
	}
	for name, limit := range map[string]int64{
		natsserver.SetMaxMsgs: c.MaxMsgs, natsserver.SetMaxBytes: c.MaxBytes, natsserver.SetMaxPerSubject: c.MaxMsgsPerSubject,
	} {
		if limit > 0 {
			settings = append(settings, fmt.Sprint(name, "=", limit))
		}
	}
	slices.Sort(settings)
	return append(settings, "storage="+storeName(c.Storage), fmt.Sprint("replicas=", max(1, c.Replicas)))
}
