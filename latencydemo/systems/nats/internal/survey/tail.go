package survey

import (
	"context"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// tail is a stretch of a stream whose messages have been weighed one by one. It holds the unread ones, and so is what max_bytes must
// not reach. Whatever is deleted in it only makes its figure too high.
type tail struct {
	from, end uint64 // end is the sequence after it
	bytes     int64  // at most
}

// bytesFrom returns at most how many bytes the stream holds from a sequence on. Where that is not weighed, it is all that it holds.
func (t *tail) bytesFrom(ctx context.Context, q *inquiry, info *jetstream.StreamInfo, seq uint64) (int64, error) {
	const mostToWeigh = 200_000 // messages in one poll
	all, end := int64(info.State.Bytes), info.State.LastSeq+1
	if mostlyRead := seq > (t.from+end)/2; mostlyRead || seq < t.from || seq >= t.end {
		*t = tail{from: seq, end: seq}
	}
	if seq <= info.State.FirstSeq || end-t.end > mostToWeigh || info.Config.Retention == jetstream.WorkQueuePolicy {
		return all, nil
	}
	var err error
	if t.end < end {
		t.end, err = q.scanBriefly(ctx, info, jetstream.ConsumerConfig{OptStartSeq: t.end, HeadersOnly: true}, func(m *nats.Msg) bool {
			t.bytes += storedSize(m, info) + recordBytes(info.Config.Storage) + lengthOfHeaders
			return true
		})
	}
	switch {
	case err != nil && !turnedDown(err):
		return 0, err
	case t.end < end:
		return all, nil
	}
	return min(all, t.bytes), nil
}

// storedSize returns the subject, the headers and the payload of a message that has come with a last header in place of its payload.
func storedSize(m *nats.Msg, info *jetstream.StreamInfo) int64 {
	sizes := m.Header.Values(nats.MsgSize)
	if len(sizes) == 0 { // its headers cannot be parsed
		return int64(info.State.Bytes)
	}
	size := sizes[len(sizes)-1]
	payload, _ := strconv.Atoi(size) // the server has written it
	return int64(m.Size() - len(m.Reply) - len(nats.MsgSize+": "+size+"\r\n") + payload)
}
