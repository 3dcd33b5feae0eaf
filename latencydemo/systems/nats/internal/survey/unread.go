package survey

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// ofAnyRun reports whether a payload is one of this run or an earlier one, which no other program needs.
func ofAnyRun(payload []byte) bool {
	if _, isText := stamped.SoleText(payload); isText {
		return true
	}
	const longestUptime, latestSend, mostMessages = 10 * 365 * 24 * time.Hour, time.Hour, 1 << 36
	_, isMarker := measure.ParseMarker(payload)
	stamp, err := stamped.ParseStamp(payload)
	sent, late := time.Duration(stamp.Sent), time.Duration(stamp.Sent-stamp.Intended)
	timesFit := stamp.Intended > 0 && time.Second < sent && sent < longestUptime && late.Abs() < latestSend
	return isMarker || err == nil && stamp.Seq < mostMessages && timesFit
}

// awaited is the oldest message that a reader may still need. Its Seq is 0 if there is none.
type awaited struct {
	storedMessage
	foreign bool     // the message was seen, and is none of the bench
	by      []reader // who may need it, as they were when it was found
}

// unreadWatch follows the oldest unread message of others among some subjects of a stream.
type unreadWatch struct {
	filter   string
	oldest   awaited
	cleared  map[string]span // by filter: no message of others matches it there
	reported bool            // its headroom has been reported, so every later poll must report it

	firstGone uint64 // the first message that went before it was proved to be read, or 0
	lost      int64  // so many unread messages of others at least have been pushed out
	unproved  string // why those may have been read after all, or ""
}

// span holds the sequences from one up to another.
type span struct{ from, end uint64 }

// renew finds the oldest message again. A message of the bench stands for those of others that may follow it. Looking behind it
// costs the server as much as another subscriber, so that happens only where isUrgent says that its sequence is near the limit.
func (u *unreadWatch) renew(ctx context.Context, q *inquiry, l *loadedStream, isUrgent func(uint64) bool) error {
	if u.cleared == nil {
		u.cleared = map[string]span{}
	}
	state := &l.info.State
	var oldest awaited
	for _, r := range slices.SortedFunc(slices.Values(l.readers), func(a, b reader) int { return cmp.Compare(a.from, b.from) }) {
		filter, from := natsserver.Overlap(r.filter, u.filter), max(r.from, state.FirstSeq, 1)
		known := u.cleared[filter]
		if from < known.from || from > known.end {
			known = span{from, from}
		}
		if filter == "" || known.end > state.LastSeq || oldest.Seq != 0 && known.end >= oldest.Seq {
			continue
		}
		found, err := firstAwaited(ctx, q, l.info, filter, known.end, isUrgent)
		if err != nil {
			return err
		}
		u.cleared[filter] = span{known.from, cmp.Or(found.Seq, state.LastSeq+1)}
		if found.Seq != 0 && (oldest.Seq == 0 || found.Seq < oldest.Seq) {
			oldest = found
		}
	}
	if oldest.Seq == u.oldest.Seq && oldest.foreign == u.oldest.foreign {
		return nil // what its readers have come to wait for since then may be the load
	}
	oldest.by = slices.DeleteFunc(slices.Clone(l.readers), func(r reader) bool {
		return r.from > oldest.Seq || oldest.foreign && natsserver.Overlap(r.filter, oldest.Subject) == ""
	})
	if len(oldest.by) > 1 && l.info.Config.Retention == jetstream.WorkQueuePolicy { // it has a worker
		oldest.by = slices.DeleteFunc(oldest.by, func(r reader) bool { return r.readerID == anybody })
	}
	u.oldest = oldest
	return nil
}

// firstAwaited returns the first message from a sequence on that matches filter and may be somebody else's.
func firstAwaited(
	ctx context.Context, q *inquiry, info *jetstream.StreamInfo, filter string, from uint64, isUrgent func(uint64) bool,
) (found awaited, err error) {
	switch found.storedMessage, err = q.nextMessage(ctx, info.Config.Name, filter, from); {
	case denied(err):
		found.Seq = from
	case err != nil || found.Seq == 0 || found.Seq > info.State.LastSeq: // a later one is for the next poll
		return awaited{}, err
	default:
		found.foreign = !ofAnyRun(found.Data)
	}
	if found.foreign || !isUrgent(found.Seq) || info.Config.Retention == jetstream.WorkQueuePolicy {
		return found, nil
	}
	found.Seq, err = q.scanBriefly(ctx, info, jetstream.ConsumerConfig{FilterSubject: filter, OptStartSeq: found.Seq}, func(m *nats.Msg) bool {
		found.Subject, found.foreign = m.Subject, !ofAnyRun(m.Data)
		return !found.foreign
	})
	switch {
	case turnedDown(err):
		return found, nil
	case found.Seq > info.State.LastSeq:
		return awaited{}, err
	}
	return found, err
}

// judgeLoss is called before renew, if the oldest message has gone from a stream that was full. The server keeps no count of unread
// messages that it drops, and moves its readers past them. But a reader cannot have read more messages than it has got.
func (u *unreadWatch) judgeLoss(l *loadedStream) {
	was, c, first := u.oldest, &l.info.Config, int64(l.info.State.FirstSeq)
	u.oldest = awaited{}
	if expired := c.MaxAge > 0 && cmp.Or(l.info.TimeStamp, time.Now()).Sub(was.Time) >= c.MaxAge; expired {
		return
	}
	u.firstGone = cmp.Or(u.firstGone, was.Seq)
	readingRemoves, oldEnd := c.Retention != jetstream.LimitsPolicy, int64(l.first.State.LastSeq+1)
	oldGone := max(1, min(first, oldEnd)-int64(was.Seq)) // later ones may be the load
	var lost, maybeLost int64
	var why string
	for _, then := range was.by {
		now, found := findReader(l.readers, then.readerID)
		if !found || !was.foreign {
			continue
		}
		got := now.deliveries - then.deliveries
		left := max(0, min(now.waiting, oldEnd-first))
		missed := min(then.waiting, oldEnd-int64(was.Seq)) - left - then.unacked - got
		switch unseen := cmp.Or(then.unseen, now.unseen); {
		case unseen == "" && got >= 0 && (missed > 0 || got+then.unacked == 0):
			lost = max(lost, min(missed, oldGone), 1)
		case !readingRemoves && (unseen != "" || got == 0):
			maybeLost, why = oldGone, cmp.Or(unseen, "the server counts a message that it drops as acknowledged")
		}
	}
	switch {
	case lost > 0:
		u.lost += lost
	case maybeLost > 0:
		u.lost, u.unproved = u.lost+maybeLost, why
	case !readingRemoves:
		l.doubt("it has turned over between two questions")
	}
}
