package client

import (
	"encoding/base64"
	"fmt"
	"slices"

	"felix/internal/felix/wire"
)

// publishFrame is a batch of messages about to be encoded as one frame, in binary or JSON.
//
// Publish supplies the payloads. PublishFunc supplies only their sizes; encode then reserves the memory
// and lets the caller's fill function write the payloads.
type publishFrame struct {
	wire.PublishBatch // for PublishFunc, it has PayloadSizes, and encode sets the Payloads

	json    bool     // encode as JSON instead of binary
	sampled bool     // Config.Trace has seen the batch
	traces  []uint64 // its id there, if it is followed
}

// inPlace reports whether the caller writes the payloads with a fill function.
func (f *publishFrame) inPlace() bool { return f.PayloadSizes != nil }

// messages returns the number of payloads.
func (f *publishFrame) messages() int {
	if f.inPlace() {
		return len(f.PayloadSizes)
	}
	return len(f.Payloads)
}

// isSmallSingle reports whether the frame is binary and has one message, which is small enough to join others.
func (f *publishFrame) isSmallSingle() bool {
	if f.json || f.messages() != 1 {
		return false
	}
	size := f.payloadBytes()
	return size >= 0 && size <= burstBytes/2
}

// fillSingle lets fill write the only payload into buf. Then f is as if Publish had supplied that payload.
func (f *publishFrame) fillSingle(buf *buffer, fill func([][]byte)) {
	size := f.PayloadSizes[0]
	payload := buf.b[:size:size]
	buf.payloads = append(buf.payloads[:0], payload)
	fill(buf.payloads)
	buf.payloads[0] = payload // fill must not be able to replace it
	f.Payloads, f.PayloadSizes = buf.payloads, nil
}

// payloadBytes returns the total size of the payloads.
func (f *publishFrame) payloadBytes() int {
	sum := 0
	if f.inPlace() {
		for _, n := range f.PayloadSizes {
			sum += n
		}
		return sum
	}
	for _, p := range f.Payloads {
		sum += len(p)
	}
	return sum
}

// frameBytes returns the size of the encoded frame. It is exact for binary and an upper bound for
// JSON. It must be called before encode.
func (f *publishFrame) frameBytes() int {
	if f.json {
		return f.maxJSONBytes()
	}
	return f.FrameLen()
}

// maxJSONBytes returns an upper bound for the size of the frame as JSON, with its header.
func (f *publishFrame) maxJSONBytes() int {
	const (
		maxFieldBytes   = 200 // upper bound for the field names, the request id and the ack mode
		maxEscapeBytes  = 6   // worst case for one byte of a name: \u00XX
		payloadOverhead = 3   // quotes and a comma
	)
	nameBytes := len(f.Scope.Tenant) + len(f.Scope.Namespace) + len(f.Scope.Stream)
	size := wire.HeaderLen + maxFieldBytes + maxEscapeBytes*nameBytes
	for _, p := range f.Payloads {
		size += base64.StdEncoding.EncodedLen(len(p)) + payloadOverhead
	}
	for _, n := range f.PayloadSizes {
		size += base64.StdEncoding.EncodedLen(n) + payloadOverhead
	}
	return size
}

// check returns an error if the frame cannot be encoded or exceeds the maximum size.
func (f *publishFrame) check(maxFrameBytes int) error {
	if f.AckMode > wire.AckPerBatch {
		return fmt.Errorf("ack mode %d: want none, per_message or per_batch", f.AckMode)
	}
	if !f.json {
		return f.Check(maxFrameBytes)
	}
	// Check the individual sizes first, because the sum of invalid sizes could overflow.
	if err := wire.CheckPayloadSizes(f.PayloadSizes, maxFrameBytes); err != nil {
		return err
	}
	size := f.maxJSONBytes()
	bodyBytes := size - wire.HeaderLen
	if bodyBytes > maxFrameBytes {
		return fmt.Errorf("JSON of up to %d bytes: %w: at most %d", size, wire.ErrTooLong, maxFrameBytes)
	}
	return nil
}

// encode appends the frame to buf. For PublishFunc it calls fill to write the payloads.
func (f *publishFrame) encode(buf *buffer, fill func([][]byte)) {
	if f.json {
		f.encodeJSON(buf, fill)
	} else {
		f.encodeBinary(buf, fill)
	}
}

func (f *publishFrame) encodeBinary(buf *buffer, fill func([][]byte)) {
	buf.b = f.Append(buf.b)
	if !f.inPlace() {
		return
	}
	// Append has only reserved room for the payloads, at the end of the frame. fill writes them there.
	tailStart := len(buf.b) - wire.TailLenOfSizes(f.PayloadSizes)
	buf.payloads = appendPayloads(buf.payloads[:0], buf.b[tailStart:])
	f.Payloads = buf.payloads
	fill(f.Payloads)
}

// appendPayloads appends to dst the payloads in tail, the final section of an encoded frame. The
// appended slices alias tail.
func appendPayloads(dst [][]byte, tail []byte) [][]byte {
	for p := range wire.TailPayloads(tail) {
		dst = append(dst, p)
	}
	return dst
}

func (f *publishFrame) encodeJSON(buf *buffer, fill func([][]byte)) {
	if f.inPlace() {
		// JSON needs base64, so fill writes to separate memory first.
		f.Payloads = make([][]byte, len(f.PayloadSizes))
		for i, n := range f.PayloadSizes {
			f.Payloads[i] = make([]byte, n)
		}
		fill(slices.Clone(f.Payloads)) // a clone: fill must not be able to replace a payload
	}
	buf.b = f.appendJSON(buf.b, f.RequestID)
}

// appendJSON appends the JSON form of the frame to dst. It is separate from encode so that its
// variables escape to the heap only when JSON is used.
func (f *publishFrame) appendJSON(dst []byte, id uint64) []byte {
	// Always send the ack mode: if it is missing, the broker assumes that an ack is wanted.
	ack := f.AckMode
	var requestID *uint64
	if ack != wire.AckNone {
		requestID = &id
	}
	if len(f.Payloads) == 1 {
		m := wire.Publish{Scope: f.Scope, Payload: f.Payloads[0], RequestID: requestID, Ack: &ack}
		return wire.AppendMessage(dst, m)
	}
	m := wire.PublishMany{Scope: f.Scope, Payloads: f.Payloads, RequestID: requestID, Ack: &ack}
	return wire.AppendMessage(dst, m)
}

// useJSON reports whether a batch must be sent as JSON, either because Config.Encoding says so or
// because the broker does not support the required binary frame.
func (w *worker) useJSON(acked bool) bool {
	need := wire.FlagPublish
	if acked {
		need |= wire.FlagAcked
	}
	return w.publisher.cfg.Encoding == EncodingJSON || !w.flags.Has(need)
}
