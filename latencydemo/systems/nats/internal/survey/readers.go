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

// readersOf returns a reader for each filter of a consumer, and none for a consumer of the bench.
func readersOf(c *jetstream.ConsumerInfo) (readers []reader) {
	const lately = 5 * time.Second
	if strings.HasPrefix(c.Name, natsserver.OwnPrefix) {
		return nil
	}
	r := reader{
		from: c.Delivered.Stream + 1, waiting: int64(c.NumPending) + int64(c.NumAckPending),
		unacked: int64(c.NumAckPending), deliveries: int64(c.Delivered.Consumer),
		active: c.NumWaiting > 0 || c.PushBound || c.Delivered.Last != nil && c.TimeStamp.Sub(*c.Delivered.Last) < lately,
	}
	if c.NumAckPending > 0 {
		r.from = c.AckFloor.Stream + 1
	}
	// The position passes a message that has used up max_deliver. It still counts as redelivered, unless max_deliver is 1.
	hidesFailures := c.Config.MaxDeliver == 1 && c.Config.AckPolicy != jetstream.AckNonePolicy && r.deliveries > 0
	if hidesFailures || c.Config.MaxDeliver > 0 && c.NumRedelivered > 0 {
		r.unseen = "the server does not tell which messages have used up max_deliver of consumer " + c.Name
	}
	filters := c.Config.FilterSubjects
	if len(filters) == 0 {
		filters = []string{cmp.Or(c.Config.FilterSubject, natsserver.AnyTokens)}
	}
	for _, filter := range filters {
		r.readerID = readerID{c.Name, filter}
		readers = append(readers, r)
	}
	return readers
}

// Lag returns how many messages wait for a consumer of others that reads some of filter, and the first sequence that it may need.
func Lag(c *jetstream.ConsumerInfo, filter string) (waiting, from uint64) {
	for _, r := range readersOf(c) {
		if natsserver.Overlap(r.filter, filter) != "" {
			return uint64(r.waiting), r.from
		}
	}
	return 0, 0
}

func findReader(readers []reader, id readerID) (_ reader, found bool) {
	if i := slices.IndexFunc(readers, func(r reader) bool { return r.readerID == id }); i >= 0 {
		return readers[i], true
	}
	return reader{}, false
}

// findReaders renews l.readers. One whose position is not proved stays where it was last proved to be.
func (l *loadedStream) findReaders(ctx context.Context, q *inquiry) error {
	c, state, earlier := &l.info.Config, &l.info.State, l.readers
	consumers, err := askList[*jetstream.ConsumerInfo](ctx, q, "CONSUMER.LIST."+c.Name, question{})
	unlisted, err := whyUnlisted("its consumers", err)
	if err != nil {
		return err
	}
	readers, unseen, err := l.copiers(ctx, q)
	if err != nil {
		return err
	}
	for _, consumer := range consumers {
		for _, r := range readersOf(consumer) {
			if r.waiting == 0 {
				r.from = state.LastSeq + 1
			}
			readers = append(readers, r)
		}
	}
	hidden := unlisted != "" && l.first.State.Consumers > 0
	isBucket := strings.HasPrefix(c.Name, "KV_") || strings.HasPrefix(c.Name, "OBJ_")
	switch {
	case c.Retention == jetstream.WorkQueuePolicy || isBucket || hidden && c.Retention == jetstream.InterestPolicy:
		all := reader{readerID: anybody, waiting: int64(state.Msgs), active: hidden} // even if its reader has yet to come
		if hidden || isBucket {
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
	l.readers, l.seenAll = readers, l.seenAll || unseen == ""
	for i := range readers {
		if r := &readers[i]; r.unseen != "" || unseen != "" {
			proved, _ := findReader(earlier, r.readerID)
			r.from, r.unseen = proved.from, cmp.Or(r.unseen, unseen)
		}
	}
	return nil
}

// copiers returns the streams that copy this one, and why there may be more. Their lag proves nothing: it dates from the last message
// that they have got, and counts only what matches their filter.
func (l *loadedStream) copiers(ctx context.Context, q *inquiry) (readers []reader, unseen string, _ error) {
	type progress struct {
		jetstream.StreamSource
		Lag int64
		Seq uint64 // the last one that is copied; older servers do not tell
	}
	type copier struct {
		Mirror  *progress
		Sources []progress
		State   jetstream.StreamState
	}
	for _, name := range l.copies {
		told, err := ask[copier](ctx, q, "STREAM.INFO."+name, question{})
		if turnedDown(err) && !errors.Is(err, jetstream.ErrStreamNotFound) {
			unseen = "the server does not describe stream " + name + ", which copies it"
		} else if err != nil && !turnedDown(err) {
			return nil, "", err
		}
		if told.Mirror != nil {
			told.Mirror.Seq = told.State.LastSeq // a mirror keeps the sequences of its origin
			told.Sources = []progress{*told.Mirror}
		}
		for _, p := range told.Sources {
			for _, taken := range takenFrom(&p.StreamSource, l.info.Config.Name) {
				r := reader{readerID: readerID{"stream " + name, taken.Source}, from: p.Seq + 1, waiting: p.Lag, deliveries: int64(p.Seq), active: p.Lag == 0}
				if p.Seq == 0 && told.Mirror == nil && told.State.LastSeq > 0 {
					r.unseen = "the server does not tell how far stream " + name + " has copied it"
				}
				readers = append(readers, r)
			}
		}
	}
	return readers, unseen, nil
}
