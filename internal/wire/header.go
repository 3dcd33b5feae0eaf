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

// Append appends the header, HeaderLen bytes, to dst.
func (h Header) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, magic)
	dst = binary.BigEndian.AppendUint16(dst, version)
	dst = binary.BigEndian.AppendUint16(dst, uint16(h.Flags))
	return binary.BigEndian.AppendUint32(dst, uint32(h.Length))
}

// Put overwrites the first HeaderLen bytes of dst with the header. dst must be at least that long.
func (h Header) Put(dst []byte) { h.Append(dst[:0:HeaderLen]) }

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
	if v := binary.BigEndian.Uint16(src[4:]); v != version {
		return Header{}, fmt.Errorf("%w %d: want %d", ErrVersion, v, version)
	}
	if maxFrameBytes <= 0 {
		maxFrameBytes = DefaultMaxFrameBytes
	}
	flags := Flags(binary.BigEndian.Uint16(src[6:]))
	length := binary.BigEndian.Uint32(src[8:])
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

// maxInitialAlloc is the maximum that ReadFrame allocates before any byte of the body has arrived. Without
// this cap, an attacker could force an allocation of maxFrameBytes by sending only a header.
const maxInitialAlloc = 64 << 10

// ReadFrame reads one frame from r and returns its header and body. The body is stored in buf if buf has
// enough capacity; buf may be nil. Errors are as for ReadHeader, plus io.ErrUnexpectedEOF if r ends within
// the body.
func ReadFrame(r io.Reader, maxFrameBytes int, buf []byte) (Header, []byte, error) {
	h, err := ReadHeader(r, maxFrameBytes)
	if err != nil {
		return Header{}, nil, err
	}
	body := buf[:0]
	for len(body) < h.Length {
		if len(body) == cap(body) {
			grown := make([]byte, len(body), min(h.Length, max(maxInitialAlloc, 2*len(body))))
			copy(grown, body)
			body = grown
		}
		n, err := io.ReadFull(r, body[len(body):min(h.Length, cap(body))])
		body = body[:len(body)+n]
		if err == io.EOF { // r ended between two reads of the body
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return h, nil, err
		}
	}
	return h, body, nil
}
