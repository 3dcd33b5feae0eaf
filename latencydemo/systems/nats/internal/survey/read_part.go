package survey

import (
	"context"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// readPart is the beginning of a stream as the survey found it, up to the first unread message. Only that much may be pushed out by
// max_bytes. Its size is never extrapolated, because the unread messages may be the large ones.
type readPart struct {
	end        uint64 // the sequence after it; 0 until it has been weighed
	bytes      int64  // at least
	whyPartial string // why it may be larger, or ""
}

// bytesBefore returns how much is known to precede a sequence.
func (p readPart) bytesBefore(seq uint64) int64 {
	if seq < p.end {
		return 0
	}
	return p.bytes
}

// oldPartlyRead reports whether the first unread message is in the midst of those that the stream had at the start.
func (l *loadedStream) oldPartlyRead() bool {
	old, unread := &l.first.State, l.unread.oldest.Seq
	return old.FirstSeq < unread && unread <= old.LastSeq
}

// weighRead sets l.readPart if max_bytes can reach old unread messages, and again if a reader turns up that needs earlier ones.
func (l *loadedStream) weighRead(ctx context.Context, q *inquiry) error {
	c, old, unread := &l.info.Config, &l.first.State, l.unread.oldest.Seq
	weighed := l.readPart.end != 0 && l.readPart.end <= unread
	if weighed || c.MaxBytes <= 0 || !l.oldPartlyRead() || c.Retention != jetstream.LimitsPolicy {
		return nil
	}
	part, err := l.weighBefore(ctx, q, unread)
	if turnedDown(err) {
		part.whyPartial = "the server does not let it read how large the messages are"
	} else if err != nil {
		return err
	}
	if part.whyPartial != "" {
		const longestSubject = 4096 // the default of max_control_line
		largest := q.conn.MaxPayload() + longestSubject + recordBytes(c.Storage)
		unreadAtMost := int64(min(old.Msgs, old.LastSeq+1-unread)) * largest
		part.bytes = max(part.bytes, int64(old.Bytes)-unreadAtMost)
	}
	l.readPart = part
	return nil
}

// weighBefore tries the messages from end on first, if they are fewer. They tell nothing unless all of them are weighed.
func (l *loadedStream) weighBefore(ctx context.Context, q *inquiry, end uint64) (readPart, error) {
	c, old, part := &l.info.Config, &l.first.State, readPart{end: end}
	if old.LastSeq-end < end-old.FirstSeq {
		if rest, whole, err := weigh(ctx, q, c, end, old.LastSeq+1); err != nil {
			return part, err
		} else if whole {
			part.bytes = max(0, int64(old.Bytes)-rest)
			return part, nil
		}
	}
	bytes, whole, err := weigh(ctx, q, c, old.FirstSeq, end)
	if part.bytes = min(bytes, int64(old.Bytes)); !whole {
		part.whyPartial = "the stream is too long to read the size of each message"
	}
	return part, err
}

// weigh adds up what a stream counts for its messages from a sequence up to end, or for as many as the server lists in time.
func weigh(ctx context.Context, q *inquiry, c *jetstream.StreamConfig, from, end uint64) (bytes int64, whole bool, err error) {
	const patience = 2 * time.Second // twice that must fit well into one poll
	began, late := time.Now(), false
	err = q.scan(ctx, c.Name, jetstream.ConsumerConfig{OptStartSeq: from, HeadersOnly: true}, func(m *nats.Msg, seq uint64) bool {
		if seq >= end {
			return false
		}
		payload, _ := strconv.Atoi(m.Header.Get(nats.MsgSize))
		m.Header.Del(nats.MsgSize)
		bytes += int64(payload+(&nats.Msg{Subject: m.Subject, Header: m.Header}).Size()) + recordBytes(c.Storage)
		if len(m.Header) > 0 && c.Storage == jetstream.FileStorage {
			const lengthOfHeaders = 4
			bytes += lengthOfHeaders
		}
		late = time.Since(began) > patience
		return !late
	})
	return bytes, !late, err
}
