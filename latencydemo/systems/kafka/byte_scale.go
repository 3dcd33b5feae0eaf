package kafka

// byteScale converts the offsets of a log to bytes, which no request does. It has at least two marks, in order, and interpolates
// between them.
type byteScale []mark

type mark struct{ offset, bytes int64 }

// after returns the bytes from an offset to the end.
func (s byteScale) after(offset int64) int64 {
	end := s[len(s)-1]
	for i, from := range s[:len(s)-1] {
		if to := s[i+1]; offset < to.offset {
			share := float64(max(0, offset-from.offset)) / float64(max(1, to.offset-from.offset))
			return end.bytes - from.bytes - int64(share*float64(to.bytes-from.bytes))
		}
	}
	return 0
}

// extend moves the end. It keeps the old one as a mark only if that lies at least step bytes after the one before.
func (s *byteScale) extend(end, grown, step int64) {
	marks := *s
	last := marks[len(marks)-1]
	if end <= last.offset && grown == 0 {
		return
	}
	if last.bytes-marks[len(marks)-2].bytes < step && grown < step {
		marks = marks[:len(marks)-1]
	}
	*s = append(marks, mark{max(end, last.offset), last.bytes + grown})
}

// forget drops the marks that no offset from start on needs.
func (s *byteScale) forget(start int64) {
	for len(*s) > 2 && (*s)[1].offset <= start {
		*s = (*s)[1:]
	}
}
