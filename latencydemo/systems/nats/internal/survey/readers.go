package survey

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/systems/nats/internal/natsserver"
)

// reader is somebody else for whom a stream keeps the messages that match a filter.
type reader struct {
	readerID
	from       uint64 // the first sequence that it may still need
	waiting    int64  // messages that it has not got, or not acknowledged
	unacked    int64  // those of them that it has got
	deliveries int64  // grows whenever it gets a message
	active     bool   // it asks for messages, or has just got some
	unseen     string // why the server's figures do not prove its position, or ""
}

type readerID struct{ name, filter string }

// anybody stands for readers that cannot be named.
var anybody = readerID{filter: natsserver.AnyTokens}

func isOfBench(c *jetstream.ConsumerInfo) bool {
	return strings.HasPrefix(c.Name, natsserver.OwnPrefix)
}

func filtersOf(c *jetstream.ConsumerInfo) []string {
	if len(c.Config.FilterSubjects) > 0 {
		return c.Config.FilterSubjects
	}
	return []string{cmp.Or(c.Config.FilterSubject, natsserver.AnyTokens)}
}

func waitingFor(c *jetstream.ConsumerInfo) uint64 { return c.NumPending + uint64(c.NumAckPending) }

// readersOf returns a reader for each filter of a consumer.
func readersOf(c *jetstream.ConsumerInfo) (readers []reader) {
	const lately = 5 * time.Second
	r := reader{
		from: c.AckFloor.Stream + 1, waiting: int64(waitingFor(c)), unacked: int64(c.NumAckPending), deliveries: int64(c.Delivered.Consumer),
		active: c.NumWaiting > 0 || c.PushBound || c.Delivered.Last != nil && c.TimeStamp.Sub(*c.Delivered.Last) < lately,
	}
	if startsLater := c.Config.DeliverPolicy != jetstream.DeliverAllPolicy; startsLater && r.deliveries == 0 {
		r.from = c.Delivered.Stream + 1 // nats-server 2.11 has no ack floor before the first ack
	}
	for _, filter := range filtersOf(c) {
		r.readerID = readerID{c.Name, filter}
		readers = append(readers, r)
	}
	return readers
}

// Lag returns how many messages wait for a consumer of others that reads some of filter, and the first sequence that it may yet get.
// That is the server's word on the work to come, and no proof that a message has been read.
func Lag(c *jetstream.ConsumerInfo, filter string) (waiting, from uint64) {
	overlaps := func(own string) bool { return natsserver.Overlap(own, filter) != "" }
	switch {
	case isOfBench(c) || !slices.ContainsFunc(filtersOf(c), overlaps):
		return 0, 0
	case c.NumAckPending > 0:
		return waitingFor(c), c.AckFloor.Stream + 1
	}
	return waitingFor(c), c.Delivered.Stream + 1
}

func findReader(readers []reader, id readerID) (_ reader, found bool) {
	if i := slices.IndexFunc(readers, func(r reader) bool { return r.readerID == id }); i >= 0 {
		return readers[i], true
	}
	return reader{}, false
}

// findReaders renews l.readers. offList is that of the stream itself. If the stream or any of its readers is off the list, anybody may
// need every message. A reader that the server no longer tells of stays where it was last proved to be.
func (l *loadedStream) findReaders(ctx context.Context, q *inquiry, offList string) error {
	c, state, earlier := &l.info.Config, &l.info.State, l.readers
	consumers, err := askList[describedConsumer](ctx, q, "CONSUMER.LIST."+c.Name, question{})
	unlisted, err := whyUnlisted("its consumers", err)
	if err != nil {
		return err
	}
	copies, err := l.copiers(ctx, q)
	if err != nil {
		return err
	}
	readers, unseen, offList := copies.readers, copies.unseen, cmp.Or(offList, copies.offList)
	for _, consumer := range consumers {
		if isOfBench(&consumer.ConsumerInfo) {
			continue
		}
		// Where reading removes a message, only the deliveries tell that from a loss.
		if offList = cmp.Or(offList, consumer.offList); consumer.offList == "" || c.Retention != jetstream.LimitsPolicy {
			readers = append(readers, readersOf(&consumer.ConsumerInfo)...)
		}
	}
	switch hidden := unlisted != "" && l.first.State.Consumers > 0; {
	case c.Retention == jetstream.WorkQueuePolicy || hidden && c.Retention == jetstream.InterestPolicy:
		all := reader{readerID: anybody, waiting: int64(state.Msgs), active: hidden} // even if its reader has yet to come
		if hidden {
			all.unacked = all.waiting // any of them may go for a good reason
		}
		readers = append(readers, all)
	case hidden:
		unseen = unlisted
	}
	if unseen != "" {
		l.doubt(unseen)
		if l.seenAll { // as during an election
			readers = slices.Clone(earlier)
		} else {
			readers = []reader{{readerID: anybody}}
		}
	}
	if _, allUnread := findReader(readers, anybody); offList != "" && !allUnread {
		readers = append(readers, reader{readerID: anybody, unseen: offList})
	}
	l.readers, l.seenAll = readers, l.seenAll || unseen == ""
	for i := range readers {
		if r := &readers[i]; r.unseen != "" || unseen != "" {
			proved, _ := findReader(earlier, r.readerID)
			r.from, r.unseen = proved.from, cmp.Or(r.unseen, unseen)
		}
	}
	return nil
}

// copiers are the streams that copy another.
type copiers struct {
	readers []reader
	unseen  string // why there may be more, or ""
	offList string // why one of them is, or ""
}

// copiers finds those of the stream. Their lag proves nothing: it dates from the last message that they have got, and counts only what
// matches their filter.
func (l *loadedStream) copiers(ctx context.Context, q *inquiry) (found copiers, _ error) {
	for _, name := range l.copies {
		told, err := ask[describedStream](ctx, q, "STREAM.INFO."+name, question{})
		if turnedDown(err) && !errors.Is(err, jetstream.ErrStreamNotFound) {
			found.unseen = "the server does not describe stream " + name + ", which copies it"
		} else if err != nil && !turnedDown(err) {
			return copiers{}, err
		}
		found.offList = cmp.Or(found.offList, told.offList)
		if told.Mirror != nil {
			told.Mirror.Seq = told.State.LastSeq // a mirror keeps the sequences of its origin
			told.Sources = []*jetstream.StreamSourceInfo{told.Mirror}
		}
		for _, p := range told.Sources {
			source := jetstream.StreamSource{Name: p.Name, External: p.External, FilterSubject: p.FilterSubject, SubjectTransforms: p.SubjectTransforms}
			for _, taken := range takenFrom(&source, l.info.Config.Name) {
				r := reader{
					readerID: readerID{"stream " + name, taken.Source}, from: p.Seq + 1, waiting: int64(p.Lag), deliveries: int64(p.Seq), active: p.Lag == 0,
				}
				if p.Seq == 0 && told.Mirror == nil && told.State.LastSeq > 0 { // an older server
					r.unseen = "the server does not tell how far stream " + name + " has copied it"
				}
				found.readers = append(found.readers, r)
			}
		}
	}
	return found, nil
}
