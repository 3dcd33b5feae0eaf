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

func (s byteScale) total() int64 { return s[len(s)-1].bytes - s[0].bytes }

// inLog returns the scale of a whole log of a known size, given s as the estimate of its unread part, and that of the bytes before.
// Samples can miss a few large messages. The bytes that neither estimate explains therefore count as the last to be read.
func (s byteScale) inLog(start, read, size int64) byteScale {
	end := s[len(s)-1]
	unexplained := max(0, size-read-s.total())
	whole := byteScale{{start, 0}}
	for _, m := range s[:len(s)-1] {
		whole = append(whole, mark{m.offset, max(0, size-unexplained-(end.bytes-m.bytes))})
	}
	// Two marks at the end make a step: only a reader of everything is past those bytes.
	return append(whole, mark{end.offset, size - unexplained}, mark{end.offset, size})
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
