package measure

import (
	"bytes"
	"slices"

	"felix/latencydemo/internal/measure/stamped"
)

// sorter tells the messages of other people from those for which the server must answer.
type sorter struct {
	shared      *stamped.Tags // see ReceiverConfig.Shared
	tag, stream uint32
	fillers     []*stamped.Filler
	form        *stamped.Form // of the fillers
	mended      []byte        // reused by hasDamagedTag
}

// isStranger reports whether others may use the stream, and payload bears no trace of this run. If a server destroys every
// trace of a message, the books still show it as missing.
func (s *sorter) isStranger(payload []byte) bool {
	if bytes.Equal(payload, Stranger) {
		return true
	}
	if _, isMarker := ParseMarker(s.form.Unwrap(payload)); isMarker || s.shared == nil || bytes.Equal(payload, stamped.Misaddressed) {
		return false
	}
	return !s.form.Tagged(payload, *s.shared) && !stamped.Holds(payload, s.tag, s.stream) && !s.hasDamagedTag(payload)
}

// hasDamagedTag reports whether the body or the checksum of payload derives from our tag, which its stamp does not have.
func (s *sorter) hasDamagedTag(payload []byte) bool {
	if s.form != nil {
		return s.form.MendedBy(payload, s.tag)
	}
	stamp, err := stamped.ParseStamp(payload)
	if err != nil {
		return false
	}
	s.mended, stamp.Tag = append(s.mended[:0], payload...), s.tag
	stamp.Put(s.mended)
	return slices.ContainsFunc(s.fillers, func(f *stamped.Filler) bool { return f.Proves(s.mended) })
}
