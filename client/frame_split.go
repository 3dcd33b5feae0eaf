package client

import (
	"encoding/binary"
	"fmt"
	"math"

	"felix/internal/felix/wire"
)

// Publishers and the broker join messages into frames without knowing the subscribers' limits. So a frameReader returns an event
// batch above its limit in parts, each of which is a batch within it. It never holds more than one part.

// splitBatch is the event batch that a frameReader is returning in parts.
type splitBatch struct {
	head     wire.EventBatch // without payloads; BaseOffset is that of the next message
	messages uint32          // not yet begun
	bytes    int             // of those messages, with their lengths
	begun    bool            // a part has been returned

	part    []byte // the frame that is being put together, or was returned last
	count   uint32 // its messages; 0 once it has been returned
	missing int    // bytes of its last message that are not yet read
}

func (b *splitBatch) pending() bool { return b.messages > 0 || b.count > 0 }

// lengthBytes is the size of a batch's count, and of the length before each of its payloads.
const lengthBytes = 4

// A skippedMessage is above Config.MaxFrameBytes even in a frame of its own.
type skippedMessage struct {
	hasOffset            bool
	offset, payloadBytes uint64
}

func (*skippedMessage) Error() string { return "message above the client's max_frame_bytes" }

// beginSplit consumes the beginning of a frame above maxBody. If that frame cannot be split, it returns the error for it.
func (f *frameReader) beginSplit(tooLarge error) error {
	h, err := wire.ParseHeader(f.unread, math.MaxInt)
	if f.splitsBatches && err == nil && h.Flags != jsonFlags {
		end := wire.HeaderLen + min(h.Length, wire.EventStartLen)
		if err := f.fill(end); err != nil {
			return err
		}
		if head, count, err := wire.ParseEventStart(h.Flags, f.unread[wire.HeaderLen:end]); err == nil && count > 0 {
			f.unread = f.unread[head.FrameLen():]
			f.split = splitBatch{head: head, messages: count, bytes: wire.HeaderLen + h.Length - head.FrameLen(), part: f.split.part}
			return nil
		}
	}
	return &kindError{kind: ErrTooLong, err: fmt.Errorf("%w (the client's max_frame_bytes)", tooLarge)}
}

// nextPart is next for as many messages of the split batch as fit into maxBody. If the next message does not fit by itself, the
// error is a *skippedMessage, and the following call of next passes over it.
func (f *frameReader) nextPart() (wire.Header, []byte, error) {
	b := &f.split
	if b.count == 0 {
		b.part = b.head.Append(b.part[:0])
	}
	for b.missing > 0 || b.messages > 0 {
		if b.missing > 0 {
			if err := f.fill(1); err != nil {
				return wire.Header{}, nil, errorInFrame(err)
			}
			n := min(b.missing, len(f.unread))
			b.part, f.unread, b.missing = append(b.part, f.unread[:n]...), f.unread[n:], b.missing-n
			continue
		}
		size, err := f.nextMessageBytes()
		if err != nil {
			return wire.Header{}, nil, err
		}
		fits := len(b.part)-wire.HeaderLen+size <= f.maxBody
		if !fits && b.count > 0 {
			break
		}
		offset := b.head.BaseOffset
		b.messages, b.bytes, b.head.BaseOffset = b.messages-1, b.bytes-size, offset+1
		if !fits {
			f.toSkip = size
			return wire.Header{}, nil, &skippedMessage{b.head.HasOffset, offset, uint64(size - lengthBytes)}
		}
		b.count, b.missing = b.count+1, size
	}
	binary.BigEndian.PutUint32(b.part[b.head.FrameLen()-lengthBytes:], b.count)
	f.continues, b.begun, b.count = b.begun, true, 0
	f.stats.frames++
	body := b.part[wire.HeaderLen:]
	return wire.Header{Flags: b.head.Flags(), Length: len(body)}, body, nil
}

// nextMessageBytes returns the size of the split batch's next message, with its length, and consumes nothing.
func (f *frameReader) nextMessageBytes() (int, error) {
	b := &f.split
	if b.bytes >= lengthBytes {
		if err := f.fill(lengthBytes); err != nil {
			return 0, errorInFrame(err)
		}
		rest := int64(b.bytes) - lengthBytes - int64(binary.BigEndian.Uint32(f.unread))
		if rest == 0 || rest > 0 && b.messages > 1 {
			return b.bytes - int(rest), nil
		}
	}
	return 0, fmt.Errorf("%w: the payloads of an event batch do not add up to its length", wire.ErrMalformed)
}
