package probe

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"
)

// hello is the handshake at the start of every stream. The dialling side sends it to announce whether it is a publisher or
// a subscriber, and which logical stream (topic) it wants. The encoding is big-endian:
//
//	helloMagic (4 bytes) | party (1 byte) | logical stream (2 bytes)
//
// The accepting side replies with readyByte as soon as it can receive or deliver messages.
type hello struct {
	from          party
	logicalStream uint16
}

// party is the kind of client that dialled.
type party byte

const (
	fromPublisher  party = 1
	fromSubscriber party = 2
)

const (
	helloMagic = 0x46505242 // "FPRB"
	readyByte  = 'k'

	// The layout of an encoded hello. The magic number is at offset 0.
	helloPartyOffset  = 4
	helloStreamOffset = 5
	helloLen          = 7

	// helloTimeout is how long a new stream may take to send its hello.
	helloTimeout = 10 * time.Second
)

// append appends the encoding of h to dst.
func (h hello) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, helloMagic)
	dst = append(dst, byte(h.from))
	return binary.BigEndian.AppendUint16(dst, h.logicalStream)
}

// parseHello parses the first helloLen bytes of b.
func parseHello(b []byte) (hello, error) {
	h := hello{
		from:          party(b[helloPartyOffset]),
		logicalStream: binary.BigEndian.Uint16(b[helloStreamOffset:]),
	}
	hasMagic := binary.BigEndian.Uint32(b) == helloMagic
	knownParty := h.from == fromPublisher || h.from == fromSubscriber
	if !hasMagic || !knownParty {
		return h, errors.New("the first bytes are not the hello of a probe")
	}
	return h, nil
}

// sendHello sends h on a new stream and waits until the other side is ready.
func sendHello(ctx context.Context, s stream, h hello) error {
	stop := interruptWhenDone(ctx, s.SetReadDeadline)
	defer stop()
	if _, err := s.Write(h.append(nil)); err != nil {
		return fmt.Errorf("hello: %w", err)
	}
	var answer [1]byte
	if _, err := io.ReadFull(s, answer[:]); err != nil {
		if ctx.Err() != nil {
			err = ctx.Err() // report the cancellation, not the deadline that interrupted the read
		}
		return fmt.Errorf("hello: %w", err)
	}
	if answer[0] != readyByte {
		return errors.New("hello: the other end is not a probe")
	}
	return nil
}

// readHello reads the hello of an accepted stream and checks that its logical stream is below numStreams. The caller
// completes the handshake with sendReady.
func readHello(s stream, numStreams int) (hello, error) {
	if err := s.SetReadDeadline(time.Now().Add(helloTimeout)); err != nil {
		return hello{}, err
	}
	var b [helloLen]byte
	if _, err := io.ReadFull(s, b[:]); err != nil {
		return hello{}, fmt.Errorf("hello: %w", err)
	}
	h, err := parseHello(b[:])
	if err != nil {
		return h, err
	}
	if int(h.logicalStream) >= numStreams {
		return h, fmt.Errorf("hello: stream %d of %d", h.logicalStream, numStreams)
	}
	err = s.SetReadDeadline(time.Time{}) // helloTimeout does not apply to the frames that follow
	return h, err
}

// sendReady completes the handshake on the accepting side.
func sendReady(s stream) error {
	_, err := s.Write([]byte{readyByte})
	return err
}
