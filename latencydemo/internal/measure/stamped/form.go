package stamped

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// Form is a message of the user's with places for a text stamp. Every message of a run is a copy of it. A nil *Form stands for
// messages that begin with a binary stamp. A Form is immutable.
type Form struct {
	parts [][]byte // what stands before, between and after the places
	size  int
}

// NewForm returns the Form of a file, or nil if that does not contain the placeholder.
func NewForm(file []byte, placeholder string) *Form {
	parts := bytes.Split(file, []byte(placeholder))
	places := len(parts) - 1
	if places == 0 {
		return nil
	}
	return &Form{parts: parts, size: len(file) + places*(TextLen-len(placeholder))}
}

// Len returns the length of a message. f must not be nil.
func (f *Form) Len() int { return f.size }

// Append appends the message that has the stamp h. f must not be nil.
func (f *Form) Append(dst []byte, h Head) []byte {
	text := h.Text()
	dst = append(dst, f.parts[0]...)
	for _, part := range f.parts[1:] {
		dst = append(append(dst, text[:]...), part...)
	}
	return dst
}

// Wrap returns the message that carries a marker of StampLen bytes.
func (f *Form) Wrap(marker []byte) []byte {
	if f == nil {
		return marker
	}
	return f.Append(nil, Head(marker))
}

// Unwrap reverses Wrap. It returns any other payload as it is.
func (f *Form) Unwrap(payload []byte) []byte {
	if f == nil {
		return payload
	}
	return f.unwrapText(payload) // apart, so that the case above is inlined
}

func (f *Form) unwrapText(payload []byte) []byte {
	var h Head
	if h.read(f.place(payload)) && h.IsMarker() && f.frames(payload) {
		return append([]byte(nil), h[:]...)
	}
	return payload
}

// place returns the bytes of payload at the first place, or as many as it has.
func (f *Form) place(payload []byte) []byte {
	at := len(f.parts[0])
	return payload[min(at, len(payload)):min(at+TextLen, len(payload))]
}

// frames reports whether payload is a copy of f with the same bytes at every place. Parse checks those.
func (f *Form) frames(payload []byte) bool {
	if len(payload) != f.size || !bytes.HasPrefix(payload, f.parts[0]) {
		return false
	}
	text, rest := f.place(payload), payload[len(f.parts[0]):]
	for _, part := range f.parts[1:] {
		if !bytes.HasPrefix(rest, text) || !bytes.HasPrefix(rest[TextLen:], part) {
			return false
		}
		rest = rest[TextLen+len(part):]
	}
	return true
}

var errNoText = errors.New("no intact text stamp in its place")

// parseText is Parse for a Form that is not nil.
func (f *Form) parseText(payload []byte) (Stamp, error) {
	var h Head
	if h.read(f.place(payload)) {
		return ParseStamp(h[:])
	}
	h[PhaseSeqOffset] = 0 // the damage may have made the one phase of the other
	if moved, _, found := cutText(payload); found {
		h = moved
	}
	s, _ := ParseStamp(h[:]) // it sets the fields in any case
	return s, errNoText
}

// FindText returns the first text stamp that stands anywhere in payload.
func FindText(payload []byte) (Stamp, error) {
	h, _, found := cutText(payload)
	if !found {
		return Stamp{}, errNoText
	}
	return ParseStamp(h[:])
}

// Tagged reports whether the stamp of payload has one of the tags. The rest of it may be damaged or missing.
func (f *Form) Tagged(payload []byte, tags Tags) bool {
	if f == nil {
		return len(payload) >= publisherOffset && tags.Contain(binary.BigEndian.Uint32(payload[tagOffset:]))
	}
	s, _ := f.parseText(payload) // it sets the fields in any case
	return tags.Contain(s.Tag)
}

// MendedBy reports whether the text stamp of payload would be intact with the given tag. f must not be nil.
func (f *Form) MendedBy(payload []byte, tag uint32) bool {
	var h Head
	h.read(f.place(payload))
	binary.BigEndian.PutUint32(h[tagOffset:], tag)
	const sharedShift = 6 // the last digit of the tag also holds the two highest bits of the next byte
	for range 1 << (8 - sharedShift) {
		h[publisherOffset] += 1 << sharedShift
		if mended := h.Text(); bytes.HasSuffix(f.place(payload), mended[TextLen-sumDigits:]) {
			return true
		}
	}
	return false
}

// FormOf returns the Form of the messages that the fillers of a run make.
func FormOf(fillers []*Filler) *Form {
	if len(fillers) == 0 || !fillers[0].HasContent() {
		return nil
	}
	return fillers[0].content.Form
}
