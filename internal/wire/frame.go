package wire

import (
	"encoding/binary"
	"fmt"
	"io"
)

const (
	// HeaderLen is the length of a frame header in bytes.
	HeaderLen = 12
	// DefaultMaxFrameBytes is the default limit for a frame's body, in bytes.
	DefaultMaxFrameBytes = 16 << 20

	magic   = 0x464C5831 // "FLX1"
	version = 1
)

// Header precedes the body of every frame. Its encoding is, in big-endian order:
//
//	magic (4 bytes) | version (2) | flags (2) | body length (4)
type Header struct {
	Flags  Flags // the kind of the body
	Length int   // body length in bytes; must fit in 32 bits
}

// Positions of the fields that follow the magic number, in bytes.
const (
	headerVersionPos = 4
	headerFlagsPos   = 6
	headerLengthPos  = 8
)

// Append appends the header, HeaderLen bytes, to dst.
func (h Header) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, magic)
	dst = binary.BigEndian.AppendUint16(dst, version)
	dst = binary.BigEndian.AppendUint16(dst, uint16(h.Flags))
	return binary.BigEndian.AppendUint32(dst, uint32(h.Length))
}

// Put overwrites the first HeaderLen bytes of dst with the header. dst must be at least that long.
func (h Header) Put(dst []byte) {
	h.Append(dst[:0:HeaderLen]) // an empty slice with room for the header, so Append writes in place
}

// ParseHeader parses the header at the start of src. It does not validate the flags. maxFrameBytes is the
// maximum body length; 0 or less means DefaultMaxFrameBytes. Errors match ErrShort, ErrMagic, ErrVersion
// or ErrFrameTooLarge.
func ParseHeader(src []byte, maxFrameBytes int) (Header, error) {
	if len(src) < HeaderLen {
		return Header{}, fmt.Errorf("frame header of %d bytes: %w", len(src), ErrShort)
	}
	if m := binary.BigEndian.Uint32(src); m != magic {
		return Header{}, fmt.Errorf("%w 0x%08x: want 0x%08x", ErrMagic, m, uint32(magic))
	}
	if v := binary.BigEndian.Uint16(src[headerVersionPos:]); v != version {
		return Header{}, fmt.Errorf("%w %d: want %d", ErrVersion, v, version)
	}
	if maxFrameBytes <= 0 {
		maxFrameBytes = DefaultMaxFrameBytes
	}
	flags := Flags(binary.BigEndian.Uint16(src[headerFlagsPos:]))
	length := binary.BigEndian.Uint32(src[headerLengthPos:])
	if uint64(length) > uint64(maxFrameBytes) {
		return Header{}, fmt.Errorf("%w: %d bytes, at most %d", ErrFrameTooLarge, length, maxFrameBytes)
	}
	return Header{Flags: flags, Length: int(length)}, nil
}

// ReadHeader reads exactly one header from r. The error is io.EOF if r ends before the first byte, and
// io.ErrUnexpectedEOF if r ends within the header. Other errors come from r or from ParseHeader.
func ReadHeader(r io.Reader, maxFrameBytes int) (Header, error) {
	var b [HeaderLen]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return Header{}, err
	}
	return ParseHeader(b[:], maxFrameBytes)
}

// ReadFrame reads one frame from r and returns its header and body. The body is stored in buf if buf has
// enough capacity; buf may be nil. Errors are as for ReadHeader, plus io.ErrUnexpectedEOF if r ends within
// the body.
func ReadFrame(r io.Reader, maxFrameBytes int, buf []byte) (Header, []byte, error) {
	h, err := ReadHeader(r, maxFrameBytes)
	if err != nil {
		return Header{}, nil, err
	}
	body, err := readBody(r, h.Length, buf)
	return h, body, err
}

// maxInitialAlloc is the most that readBody allocates before any byte of the body has arrived.
const maxInitialAlloc = 64 << 10

// readBody reads length bytes from r into buf. If buf is too small, it doubles the buffer as the bytes
// arrive. Allocating length bytes at once would let an attacker force a large allocation by sending
// only a header.
func readBody(r io.Reader, length int, buf []byte) ([]byte, error) {
	body := buf[:0]
	for len(body) < length {
		if len(body) == cap(body) {
			doubled := max(maxInitialAlloc, 2*len(body))
			grown := make([]byte, len(body), min(length, doubled))
			copy(grown, body)
			body = grown
		}
		end := min(length, cap(body))
		_, err := io.ReadFull(r, body[len(body):end])
		if err == io.EOF { // the header has promised more bytes
			return nil, io.ErrUnexpectedEOF
		}
		if err != nil {
			return nil, err
		}
		body = body[:end]
	}
	return body, nil
}
