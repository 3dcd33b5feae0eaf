package measure

import (
	"bytes"
	"slices"
	"time"

	"felix/latencydemo/internal/measure/stamped"
)

// Sorter tells the messages of other people from those for which the server must answer.
type Sorter struct {
	Shared      *stamped.Tags // see ReceiverConfig.Shared
	Tag, Stream uint32
	Fillers     []*stamped.Filler
	Form        *stamped.Form // of the fillers
	Intruded    func()        // is called for each message of others that is not OfBench; may be nil
	mended      []byte        // reused by hasDamagedTag
}

// FromOthers reports whether others may use the stream, and payload bears no trace of this run. If a server destroys every
// trace of a message, the books still show it as missing.
func (s *Sorter) FromOthers(payload []byte) bool {
	if bytes.Equal(payload, Stranger) {
		return true
	}
	if _, isMarker := ParseMarker(s.Form.Unwrap(payload)); isMarker || s.Shared == nil || bytes.Equal(payload, stamped.Misaddressed) {
		return false
	}
	if s.Form.Tagged(payload, *s.Shared) || stamped.Holds(payload, s.Tag, s.Stream) || s.hasDamagedTag(payload) {
		return false
	}
	if s.Intruded != nil && !OfBench(payload) {
		s.Intruded()
	}
	return true
}

// CrowdMark begins every message of a crowd.
const CrowdMark = "latencydemo-crowd "

// OfBench reports whether a payload is a marker or a message of any run, such as one that runs beside this one.
func OfBench(payload []byte) bool {
	if _, hasText := stamped.SoleText(payload); hasText || bytes.HasPrefix(payload, []byte(markerPrefix)) || bytes.HasPrefix(payload, []byte(CrowdMark)) {
		return true
	}
	// One byte makes a stamp valid, so its times must fit too: both count from the start of a machine, and lie close together.
	const longestUptime, longestDelay = int64(10 * 365 * 24 * time.Hour), int64(time.Hour)
	s, err := stamped.ParseStamp(payload)
	first, last := min(s.Intended, s.Sent), max(s.Intended, s.Sent)
	return err == nil && int64(time.Second) < first && last < longestUptime && last-first < longestDelay
}

// hasDamagedTag reports whether the body or the checksum of payload derives from our tag, which its stamp does not have.
func (s *Sorter) hasDamagedTag(payload []byte) bool {
	if s.Form != nil {
		return s.Form.MendedBy(payload, s.Tag)
	}
	stamp, err := stamped.ParseStamp(payload)
	if err != nil {
		return false
	}
	s.mended, stamp.Tag = append(s.mended[:0], payload...), s.Tag
	stamp.Put(s.mended)
	return slices.ContainsFunc(s.Fillers, func(f *stamped.Filler) bool { return f.Proves(s.mended) })
}
