package measure

import (
	"encoding/binary"
	"errors"
)

// Stamp identifies a benchmark message and carries its send time, so that a subscriber can measure latency and detect
// lost, duplicate and reordered messages. It occupies the first 32 bytes of each payload, big-endian:
//
//	offset 0  4 bytes  Tag        identifies the run, to detect messages from other runs
//	       4  2        Publisher  index of the publisher
//	       6  2        Stream     logical stream (topic) of the message
//	       8  1        Phase      warm-up or measurement
//	       9  7        Seq        counts from 0 per (publisher, stream, phase)
//	      16  8        Intended   scheduled send time, in ns on the machine's monotonic clock
//	      24  8        Sent       time of the hand-over to the client library, on the same clock
type Stamp struct {
	Tag       uint32
	Publisher uint16
	Stream    uint16
	Phase     Phase
	Seq       uint64 // at most MaxSeq; higher bits are lost
	Intended  int64
	Sent      int64
}

// StampLen is the size of a stamp in bytes, and therefore the smallest payload.
const StampLen = 32

// Offsets of the fields in an encoded stamp. Phase and Seq share one 64-bit word, in which Seq takes
// the low seqBits bits.
const (
	tagOffset       = 0
	publisherOffset = 4
	streamOffset    = 6
	phaseSeqOffset  = 8
	intendedOffset  = 16
	sentOffset      = 24

	seqBits = 56
)

// MaxSeq is the largest sequence number that fits into a stamp.
const MaxSeq = 1<<seqBits - 1

// The number of publishers and streams that the 16-bit fields of a stamp can tell apart.
const (
	maxStampPublishers = 1 << 16
	maxStampStreams    = 1 << 16
)

// Put writes s into the first StampLen bytes of dst. It panics if dst is shorter.
func (s Stamp) Put(dst []byte) {
	_ = dst[StampLen-1] // early bounds check
	binary.BigEndian.PutUint32(dst[tagOffset:], s.Tag)
	binary.BigEndian.PutUint16(dst[publisherOffset:], s.Publisher)
	binary.BigEndian.PutUint16(dst[streamOffset:], s.Stream)
	binary.BigEndian.PutUint64(dst[phaseSeqOffset:], uint64(s.Phase)<<seqBits|(s.Seq&MaxSeq))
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
func ParseStamp(src []byte) (Stamp, error) {
	if len(src) < StampLen {
		return Stamp{}, ErrStampShort
	}
	s := Stamp{
		Tag:       binary.BigEndian.Uint32(src[tagOffset:]),
		Publisher: binary.BigEndian.Uint16(src[publisherOffset:]),
		Stream:    binary.BigEndian.Uint16(src[streamOffset:]),
		Phase:     Phase(src[phaseSeqOffset]),
		Seq:       binary.BigEndian.Uint64(src[phaseSeqOffset:]) & MaxSeq, // masks out the phase byte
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

// phaseArrayLen is the length of an array that is indexed by Phase. Element 0 is unused.
const phaseArrayLen = PhaseMeasure + 1

func (p Phase) valid() bool { return p == PhaseWarmup || p == PhaseMeasure }
