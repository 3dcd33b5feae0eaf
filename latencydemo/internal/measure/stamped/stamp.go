package stamped

import (
	"encoding/binary"
	"errors"
)

// Stamp identifies a benchmark message and carries its send time, so that a subscriber can measure latency and detect
// lost, duplicate and reordered messages. Without a Form, it occupies the first 32 bytes of each payload, big-endian:
//
//	offset 0  4 bytes  Tag        identifies the run, to detect messages from other runs
//	       4  2        Publisher  index of the publisher, the low 16 bits
//	       6  2        Stream     logical stream (topic) of the message, the low 16 bits
//	       8  1        Phase      warm-up or measurement
//	       9  1                   the high 4 bits of Publisher, then those of Stream
//	      10  6        Seq        counts from 0 per (publisher, stream, phase)
//	      16  8        Intended   scheduled send time, in ns on the machine's monotonic clock
//	      24  8        Sent       time of the hand-over to the client library, on the same clock
type Stamp struct {
	Tag       uint32
	Publisher uint32
	Stream    uint32
	Phase     Phase
	Seq       uint64 // at most MaxSeq; higher bits are lost
	Intended  int64
	Sent      int64
}

// StampLen is the size of a stamp in bytes, and therefore the smallest payload.
const StampLen = 32

// Offsets of the fields in an encoded stamp. Bytes 8 to 15 are one 64-bit word, in which Seq takes
// the low seqBits bits.
const (
	tagOffset       = 0
	publisherOffset = 4
	streamOffset    = 6
	PhaseSeqOffset  = 8
	highBitsOffset  = 9
	intendedOffset  = 16
	sentOffset      = 24

	seqBits    = 48
	phaseShift = 56

	// The two parts of the number of a publisher or stream.
	lowBits  = 16
	highBits = 4
	highMask = 1<<highBits - 1
)

// MaxSeq is the largest sequence number that fits into a stamp.
const MaxSeq = 1<<seqBits - 1

// The number of publishers and streams that a stamp can tell apart.
const (
	MaxStampPublishers = 1 << (lowBits + highBits)
	MaxStampStreams    = 1 << (lowBits + highBits)
)

// Put writes s into the first StampLen bytes of dst. It panics if dst is shorter.
func (s Stamp) Put(dst []byte) {
	_ = dst[StampLen-1] // early bounds check
	binary.BigEndian.PutUint32(dst[tagOffset:], s.Tag)
	binary.BigEndian.PutUint16(dst[publisherOffset:], uint16(s.Publisher))
	binary.BigEndian.PutUint16(dst[streamOffset:], uint16(s.Stream))
	high := s.Publisher>>lowBits&highMask<<highBits | s.Stream>>lowBits&highMask
	binary.BigEndian.PutUint64(dst[PhaseSeqOffset:], uint64(s.Phase)<<phaseShift|uint64(high)<<seqBits|(s.Seq&MaxSeq))
	binary.BigEndian.PutUint64(dst[intendedOffset:], uint64(s.Intended))
	binary.BigEndian.PutUint64(dst[sentOffset:], uint64(s.Sent))
}

// Errors returned by ParseStamp.
var (
	ErrStampShort = errors.New("payload too short for a stamp")
	ErrStampPhase = errors.New("stamp of an unknown phase")
)

// ParseStamp decodes the stamp at the start of src without allocating. If the error is ErrStampPhase, all fields are still
// set, so that the caller can recognise a message from another run by its Tag.
func ParseStamp(src []byte) (Stamp, error) { return (*Form)(nil).Parse(src) }

// Parse is ParseStamp for a message of f. A text stamp that is damaged or has moved is an error too, which leaves the fields set
// as far as they can be read.
func (f *Form) Parse(src []byte) (Stamp, error) {
	if len(src) < StampLen {
		return Stamp{}, ErrStampShort
	}
	if f != nil {
		return f.parseText(src)
	}
	high := uint32(src[highBitsOffset])
	s := Stamp{
		Tag:       binary.BigEndian.Uint32(src[tagOffset:]),
		Publisher: high>>highBits<<lowBits | uint32(binary.BigEndian.Uint16(src[publisherOffset:])),
		Stream:    high&highMask<<lowBits | uint32(binary.BigEndian.Uint16(src[streamOffset:])),
		Phase:     Phase(src[PhaseSeqOffset]),
		Seq:       binary.BigEndian.Uint64(src[PhaseSeqOffset:]) & MaxSeq,
		Intended:  int64(binary.BigEndian.Uint64(src[intendedOffset:])),
		Sent:      int64(binary.BigEndian.Uint64(src[sentOffset:])),
	}
	if s.Phase != PhaseWarmup && s.Phase != PhaseMeasure {
		return s, ErrStampPhase
	}
	return s, nil
}

// Phase is the part of a run that a message belongs to: the warm-up, or the measurement after it.
type Phase uint8

// Phases start at 1, so that an all-zero payload is not a valid stamp.
const (
	PhaseWarmup  Phase = 1
	PhaseMeasure Phase = 2
)

// PhaseArrayLen is the length of an array that is indexed by Phase. Element 0 is unused.
const PhaseArrayLen = PhaseMeasure + 1

// Valid reports whether p is one of the phases.
func (p Phase) Valid() bool { return p == PhaseWarmup || p == PhaseMeasure }

// Identity returns the bytes of a payload's stamp that hold Publisher, Stream, Phase and Seq, or nil if it has no valid stamp.
func Identity(payload []byte) []byte {
	if _, err := ParseStamp(payload); err == nil {
		return payload[publisherOffset:intendedOffset]
	}
	if h, _, found := cutText(payload); found && !h.IsMarker() {
		return append([]byte(nil), h[publisherOffset:intendedOffset]...)
	}
	return nil
}
