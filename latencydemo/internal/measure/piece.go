package measure

import (
	"encoding/binary"
	"slices"
)

// While a long run goes on, its senders and receivers hand out their time series in pieces. From the first piece on, each keeps a
// copy of the intervals of 100 ms that have not been taken yet.

// Piece holds the intervals that one Sender or Receiver has finished since its previous piece. The first has all so far, if it
// is taken within alwaysFineIntervals.
type Piece struct {
	Publisher uint32 `json:"p,omitempty"`  // of a Sender
	FirstAt   int64  `json:"at,omitempty"` // likewise; see SenderResult
	ID        string `json:"id,omitempty"` // of a Receiver
	Stream    uint32 `json:"s,omitempty"`  // likewise
	Series    []byte `json:"series"`       // empty if nothing has happened
}

// Pieces are those of several senders and receivers.
type Pieces struct {
	Sent     []Piece `json:"sent,omitempty"`
	Received []Piece `json:"received,omitempty"`
}

// TakePiece adds the intervals that have ended by now to pieces. Any goroutine may call it, but not during Result.
func (r *Receiver) TakePiece(now int64, pieces *Pieces) {
	r.recording.Lock()
	defer r.recording.Unlock()
	s := r.series
	isFirst := s.untaken == nil // that piece tells of a receiver even if nothing ever reaches it
	if isFirst {
		s.untaken = &untaken{}
		if s.archive == nil {
			*s.untaken = untaken{packedIntervals{packed: slices.Clone(s.packed), lastPacked: s.lastPacked}, s.lastPackedMissing}
		}
	}
	if now >= s.end {
		s.flush()
	}
	s.untaken.lastMissing = 0
	if series := s.untaken.take(); len(series) > 0 || isFirst {
		pieces.Received = append(pieces.Received, Piece{ID: r.cfg.ID, Stream: r.cfg.Stream, Series: series})
	}
}

// TakePiece is like that of a Receiver. Without subscribers, it also adds the completed messages.
func (s *Sender) TakePiece(now int64, pieces *Pieces) {
	if s.ends != nil {
		s.ends.TakePiece(now, pieces)
	}
	s.recording.Lock()
	defer s.recording.Unlock()
	if s.untaken == nil {
		s.untaken = s.series.clone()
	}
	if now >= s.untaken.end {
		s.untaken.flush()
	}
	if series := s.untaken.take(); len(series) > 0 {
		pieces.Sent = append(pieces.Sent, Piece{Publisher: s.cfg.Publisher, FirstAt: s.firstAt, Series: series})
	}
}

// take returns the finished intervals, and lets the series begin anew.
func (s *packedIntervals) take() []byte {
	series := slices.Clone(s.packed)
	s.packed, s.lastPacked = s.packed[:0], 0
	return series
}

// untaken holds intervals in the format of a receiverSeries.
type untaken struct {
	packedIntervals
	lastMissing int64
}

// add copies the current interval of s. rest is what follows its counts.
func (u *untaken) add(s *receiverSeries, rest []byte) {
	u.number = s.number
	u.packNumber()
	u.pack(s.messages)
	u.pack(s.bytes)
	u.packSigned(s.missing - u.lastMissing)
	u.packed, u.lastMissing = append(u.packed, rest...), s.missing
}

// clone returns a series with the same content, which never lengthens its intervals.
func (s *senderSeries) clone() *senderSeries {
	c := &senderSeries{packedIntervals: s.packedIntervals, activeStreams: slices.Clone(s.activeStreams)}
	c.packed = slices.Clone(s.packed)
	for _, stream := range s.activeStreams {
		*c.byStream.at(stream) = s.byStream.get(stream)
	}
	return c
}

// heldPiece is the series of a Piece that has been checked.
type heldPiece struct {
	series      []byte
	first, last int64 // interval numbers
	missing     int64 // of the last interval of a receiver
}

// joinPieces returns one series. The deltas in the first interval of each piece count from 0, and then from the piece before.
func joinPieces(pieces []heldPiece, ofReceiver bool) (series []byte) {
	var before heldPiece
	for _, p := range pieces {
		d := seriesDecoder{unread: p.series}
		series = binary.AppendUvarint(series, d.read()-uint64(before.last))
		if ofReceiver {
			messages, bytes, missing := d.read(), d.read(), d.readSigned()
			series = binary.AppendUvarint(binary.AppendUvarint(series, messages), bytes)
			series = binary.AppendVarint(series, missing-before.missing)
		}
		series, before = append(series, d.unread...), p
	}
	return series
}
