package stamped

import (
	"bytes"
	"encoding/binary"
	"iter"
)

// Head is what a binary message begins with: an encoded Stamp, or a marker of the same length.
//
// A text stamp spells a Head in letters and digits, which no format needs to escape. After textMark come the four 64-bit words of
// the Head and a checksum, each as a number in base 32.
type Head [StampLen]byte

// TextLen is the length of a text stamp.
const TextLen = len(textMark) + StampLen/wordLen*wordDigits + sumDigits

const (
	// textMark begins with a letter, so that no parser takes a stamp for a number. Its digits are not in the alphabet, so no stamp
	// can seem to begin within another.
	textMark = "x9081"
	alphabet = "abcdefghijklmnopqrstuvwxyz234567"

	digitBits  = 5
	digitMask  = 1<<digitBits - 1
	notADigit  = 1 << digitBits
	wordDigits = 13 // the first has a bit to spare, which must be 0
	sumDigits  = 7
)

var digitValues = func() (values [256]byte) {
	for c := range values {
		values[c] = notADigit
	}
	for value, c := range alphabet {
		values[c] = byte(value)
	}
	return values
}()

// checksum is a polynomial of the words, modulo a prime of 35 bits. It shows every change of one or two digits, and all but one in
// 3e10 of the others. Package crc32 would move each Head to the heap.
func (h *Head) checksum() uint64 {
	const prime, factor = 31_415_926_541, 161_803_399
	sum := uint64(1)
	for at := 0; at < StampLen; at += wordLen {
		sum = (sum + binary.BigEndian.Uint64(h[at:])%prime) * factor % prime
	}
	return sum
}

// Text returns the text stamp of h.
func (h *Head) Text() (text [TextLen]byte) {
	rest := text[copy(text[:], textMark):]
	for at := 0; at < StampLen; at += wordLen {
		putDigits(rest[:wordDigits], binary.BigEndian.Uint64(h[at:]))
		rest = rest[wordDigits:]
	}
	putDigits(rest, h.checksum())
	return text
}

// TextPrefixLen returns how much of a text stamp depends only on the first n bytes of its Head.
func TextPrefixLen(n int) int { return len(textMark) + n/wordLen*wordDigits }

func putDigits(dst []byte, n uint64) {
	for i := len(dst) - 1; i >= 0; i-- {
		dst[i] = alphabet[n&digitMask]
		n >>= digitBits
	}
}

func parseDigits(src []byte) (n uint64, ok bool) {
	var seen byte
	for _, c := range src {
		value := digitValues[c]
		n, seen = n<<digitBits|uint64(value&digitMask), seen|value
	}
	return n, seen < notADigit
}

// read sets h from the text stamp at the start of src, and reports whether that is intact. If it is damaged or cut, only the
// affected parts of h are wrong.
func (h *Head) read(src []byte) (intact bool) {
	var text [TextLen]byte
	copy(text[:], src)
	intact = string(text[:len(textMark)]) == textMark
	rest := text[len(textMark):]
	for at := 0; at < StampLen; at += wordLen {
		n, ok := parseDigits(rest[:wordDigits])
		fitsWord := digitValues[rest[0]] <= digitMask>>1
		binary.BigEndian.PutUint64(h[at:], n)
		intact, rest = intact && ok && fitsWord, rest[wordDigits:]
	}
	sum, ok := parseDigits(rest)
	return intact && ok && sum == h.checksum()
}

// readAnyCase is read for a text that a service may have put into capitals.
func (h *Head) readAnyCase(text [TextLen]byte) bool {
	if h.read(text[:]) {
		return true
	}
	for i, c := range text {
		if 'A' <= c && c <= 'Z' {
			text[i] += 'a' - 'A'
		}
	}
	return h.read(text[:])
}

// cutText returns the first intact text stamp in payload, and what follows it.
func cutText(payload []byte) (h Head, rest []byte, found bool) {
	for len(payload) >= TextLen {
		at := bytes.Index(payload[1:], []byte(textMark[1:])) // the digits, which have no case
		if at < 0 || len(payload)-at < TextLen {
			break
		}
		if h.readAnyCase([TextLen]byte(payload[at:])) {
			return h, payload[at+TextLen:], true
		}
		payload = payload[at+1:]
	}
	return Head{}, nil, false
}

// Texts yields the intact text stamps that stand anywhere in payload, in their order. It yields each only once, because a service
// may copy a value into several fields.
func Texts(payload []byte) iter.Seq[Head] {
	return func(yield func(Head) bool) {
		seen := map[Head]bool{} // allocates only beyond 8 stamps
		for h, rest, found := cutText(payload); found; h, rest, found = cutText(rest) {
			if !seen[h] && !yield(h) {
				return
			}
			seen[h] = true
		}
	}
}

// SoleText returns the text stamp of a payload that has exactly one. A service has joined one with several from all that it got,
// so it may also hold the data of other people.
func SoleText(payload []byte) (sole Head, ok bool) {
	for h := range Texts(payload) {
		if ok {
			return Head{}, false
		}
		sole, ok = h, true
	}
	return sole, ok
}

// IsMarker reports whether the Head of an intact text stamp belongs to a message that tests a stream, and not to a load.
func (h *Head) IsMarker() bool { return !Phase(h[PhaseSeqOffset]).Valid() }
