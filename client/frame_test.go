package client

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/wire"
)

// chunked returns its data in pieces of the given sizes. Between two pieces it returns a timeout,
// like a QUIC stream with a read deadline.
type chunked struct {
	data  []byte
	sizes []byte
	turn  int
	pause bool
}

var errPause = errors.New("pause")

func (c *chunked) Read(p []byte) (int, error) {
	if c.pause = !c.pause; c.pause {
		return 0, errPause
	}
	if len(c.data) == 0 {
		return 0, io.EOF
	}
	n := len(c.data)
	if len(c.sizes) > 0 {
		n = int(c.sizes[c.turn%len(c.sizes)]) + 1
		c.turn++
	}
	n = copy(p, c.data[:min(n, len(c.data))])
	c.data = c.data[n:]
	return n, nil
}

// frameReader returns the same frames and the same final error as a simple reader, however the
// stream is split into reads and interrupted.
func FuzzFrameReader(f *testing.F) {
	two := append(events(1, "a", "b"), wire.PublishAck{RequestID: 3, OK: true}.Append(nil)...)
	f.Add(two, []byte{0})
	f.Add(two[:len(two)-1], []byte{10, 3})
	f.Add(append(events(1, string(make([]byte, 200))), two...), []byte{100})
	f.Add([]byte("HTTP/1.1 400"), []byte{1})
	f.Fuzz(func(t *testing.T, data, sizes []byte) {
		const limit, buffer = 1 << 12, 64 // most frames are larger than the buffer
		in := newFrameReader(&chunked{data: data, sizes: sizes}, buffer, limit)
		plain := bytes.NewReader(data)
		for {
			wantHead, wantBody, wantErr := wire.ReadFrame(plain, limit)
			ready := in.ready()
			head, body, err := in.next()
			if ready && err != nil && wantErr == nil {
				t.Fatalf("ready, but next = %v", err)
			}
			for errors.Is(err, errPause) {
				head, body, err = in.next()
			}
			if wantErr != nil {
				for _, kind := range []error{io.EOF, io.ErrUnexpectedEOF, wire.ErrMagic, wire.ErrVersion, wire.ErrFrameTooLarge} {
					if errors.Is(err, kind) != errors.Is(wantErr, kind) {
						t.Fatalf("error %v, want %v", err, wantErr)
					}
				}
				return
			}
			if err != nil || head != wantHead || !bytes.Equal(body, wantBody) {
				t.Fatalf("frame %v of %d bytes, %v; want %v of %d bytes", head, len(body), err, wantHead, len(wantBody))
			}
		}
	})
}

// However a batch is split into reads and interrupted, its parts have every message that fits the limit alone, at its offset.
// One that was damaged gives no part above the limit either.
func TestBatchAboveTheLimitComesInParts(t *testing.T) {
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 4))
		limit, damaged := 30+rng.IntN(300), seed%4 == 0
		var data []byte
		var want, got []string
		for range 3 {
			b := wire.EventBatch{HasOffset: true, BaseOffset: uint64(len(want)), HasSubscriptionID: rng.IntN(2) == 0}
			for range 1 + rng.IntN(30) {
				payload := bytes.Repeat([]byte{byte('a' + rng.IntN(26))}, rng.IntN([]int{10, 400}[rng.IntN(2)]))
				alone := b
				alone.Payloads, b.Payloads = [][]byte{payload}, append(b.Payloads, payload)
				if alone.FrameLen()-wire.HeaderLen > limit {
					want = append(want, fmt.Sprint(len(want), " skipped ", len(payload)))
				} else {
					want = append(want, fmt.Sprint(len(want), " ", string(payload)))
				}
			}
			data = b.Append(data)
		}
		if damaged {
			data[rng.IntN(len(data))] ^= byte(1 + rng.IntN(255))
		}
		in := newFrameReader(&chunked{data: data, sizes: []byte{byte(rng.IntN(256)), byte(rng.IntN(8))}}, 64, limit)
		in.splitsBatches = true
		var err error
		for err == nil || errors.Is(err, errPause) {
			var h wire.Header
			var body []byte
			h, body, err = in.next()
			if m, ok := errors.AsType[*skippedMessage](err); ok {
				got, err = append(got, fmt.Sprint(m.offset, " skipped ", m.payloadBytes)), nil
			} else if err == nil {
				var b wire.EventBatch
				b, err = wire.ParseEventBatch(h.Flags, body, nil)
				for i, payload := range b.Payloads {
					got = append(got, fmt.Sprint(b.BaseOffset+uint64(i), " ", string(payload)))
				}
			}
			if len(body) > limit {
				t.Fatalf("seed %d: a part of %d bytes, above the limit of %d", seed, len(body), limit)
			}
		}
		if diff := cmp.Diff(want, got); !damaged && (diff != "" || !errors.Is(err, io.EOF)) {
			t.Fatalf("seed %d: error %v (-sent +read):\n%s", seed, err, diff)
		}
	}
}

// Any data from a broker is either decoded or gives an error, never a panic.
func FuzzFrames(f *testing.F) {
	id := uint64(1)
	for _, frame := range [][]byte{
		events(1, "a", "b"),
		wire.PublishAck{RequestID: 3, Err: "no"}.Append(nil),
		wire.AppendMessage(nil, wire.PublishError{RequestID: 1, Message: "no"}),
		wire.AppendMessage(nil, wire.Error{Message: "no"}),
		wire.AppendMessage(nil, wire.EventMany{Scope: demo, Payloads: payloads("x"), BaseOffset: &id}),
	} {
		h, err := wire.ParseHeader(frame, len(frame))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(uint16(h.Flags), frame[wire.HeaderLen:])
	}
	f.Fuzz(func(t *testing.T, flags uint16, body []byte) {
		h := wire.Header{Flags: wire.Flags(flags), Length: len(body)}
		if r, err := parseReply(h, body); err != nil && r != (reply{}) {
			t.Errorf("reply %+v beside error %v", r, err)
		}
		d := eventDecoder{id: 1, scope: demo}
		ev, err := d.decode(h, body)
		if err != nil {
			if ev.Payloads != nil {
				t.Errorf("payloads beside error %v", err)
			}
			return
		}
		var sum int
		for _, p := range ev.Payloads {
			sum += len(p)
		}
		if sum > len(body) {
			t.Errorf("%d payload bytes from a body of %d", sum, len(body))
		}
	})
}

// A quiet stream keeps a small buffer, and a busy one gets the large one without losing a byte.
func TestFrameReaderGrowsWithItsStream(t *testing.T) {
	small, large := events(1, "a"), events(1, string(bytes.Repeat([]byte("abc"), 1000)))
	for _, tt := range []struct {
		frame, reads []byte
		want         int
	}{
		{small, []byte{byte(len(small) - 1)}, firstBufferBytes},
		{small, nil, eventBufferBytes},
		{large, nil, eventBufferBytes},
	} {
		frames := 4 * eventBufferBytes / len(tt.frame)
		in := newFrameReader(&chunked{data: bytes.Repeat(tt.frame, frames), sizes: tt.reads}, eventBufferBytes, wire.DefaultMaxFrameBytes)
		for frames > 0 {
			_, body, err := in.next()
			if errors.Is(err, errPause) {
				continue
			}
			if frames--; err != nil || !bytes.Equal(body, tt.frame[wire.HeaderLen:]) {
				t.Fatalf("%d frames before the end: a wrong body, or %v", frames, err)
			}
		}
		if len(in.buf) != tt.want {
			t.Errorf("frames of %d bytes in reads of %v: a buffer of %d bytes, want %d", len(tt.frame), tt.reads, len(in.buf), tt.want)
		}
	}
}
