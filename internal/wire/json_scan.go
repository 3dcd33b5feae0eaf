package wire

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"
	"unicode/utf16"
	"unicode/utf8"
)

// scanner checks the syntax of JSON text (RFC 8259) and finds the values in it. It is tuned for
// protocol messages: small objects with long base64 strings. encoding/json is unsuitable because it
//   - ignores the case of field names,
//   - accepts duplicate fields and uses the last one,
//   - accepts strings that are not UTF-8,
//   - cannot decode a message in one pass, because the type is only known after reading it.
type scanner struct {
	src []byte
	pos int // index in src of the next byte to read
}

// value is a JSON value in the source text. Its syntax has been checked.
type value struct {
	raw       []byte // source text; for a string, without the quotes
	kind      jsonKind
	escaped   bool // set for a string that contains a backslash
	duplicate bool // set by decoder if the object has this field more than once
	items     int  // number of elements of an array
}

type jsonKind byte

const (
	jsonMissing jsonKind = iota // used by decoder for an absent field
	jsonNull
	jsonBool
	jsonNumber
	jsonString
	jsonArray
	jsonObject
)

// maxDepth limits the nesting of values, and so the scanner's recursion. The protocol's own fields need
// only one level.
const maxDepth = 128

func (s *scanner) errorf(format string, args ...any) error {
	return fmt.Errorf("%w: byte %d: %s", ErrSyntax, s.pos, fmt.Sprintf(format, args...))
}

// peek skips white space and returns the next byte, or 0 at the end.
func (s *scanner) peek() byte {
	for s.pos < len(s.src) {
		switch c := s.src[s.pos]; c {
		case ' ', '\t', '\n', '\r':
			s.pos++
		default:
			return c
		}
	}
	return 0
}

// value reads one value. depth is the number of objects and arrays around it.
func (s *scanner) value(depth int) (value, error) {
	c := s.peek()
	start := s.pos
	var v value
	var err error
	switch {
	case c == '"':
		return s.text()
	case c == '{':
		v.kind = jsonObject
		err = s.object(depth, func([]byte, value) {})
	case c == '[':
		v.kind = jsonArray
		v.items, err = s.array(depth)
	case c == 'n':
		v.kind, err = jsonNull, s.literal("null")
	case c == 't':
		v.kind, err = jsonBool, s.literal("true")
	case c == 'f':
		v.kind, err = jsonBool, s.literal("false")
	case c == '-' || '0' <= c && c <= '9':
		v.kind, err = jsonNumber, s.number()
	case s.pos == len(s.src):
		err = s.errorf("unexpected end")
	default:
		err = s.errorf("unexpected %q", c)
	}
	v.raw = s.src[start:s.pos]
	return v, err
}

// object reads an object and calls visit for every field, in order, with the unescaped field name.
func (s *scanner) object(depth int, visit func(name []byte, v value)) error {
	if depth >= maxDepth {
		return s.errorf("nested deeper than %d", maxDepth)
	}
	s.pos++ // {
	if s.peek() == '}' {
		s.pos++
		return nil
	}
	for {
		if s.peek() != '"' {
			return s.errorf("want a field name")
		}
		key, err := s.text()
		if err != nil {
			return err
		}
		name, err := key.unescaped()
		if err != nil {
			return err
		}
		if s.peek() != ':' {
			return s.errorf("want ':'")
		}
		s.pos++
		v, err := s.value(depth + 1)
		if err != nil {
			return err
		}
		visit(name, v)
		switch s.peek() {
		case ',':
			s.pos++
		case '}':
			s.pos++
			return nil
		default:
			return s.errorf("want ',' or '}'")
		}
	}
}

// array reads an array and returns the number of its elements.
func (s *scanner) array(depth int) (items int, err error) {
	if depth >= maxDepth {
		return 0, s.errorf("nested deeper than %d", maxDepth)
	}
	s.pos++ // [
	if s.peek() == ']' {
		s.pos++
		return 0, nil
	}
	for {
		if _, err := s.value(depth + 1); err != nil {
			return 0, err
		}
		items++
		switch s.peek() {
		case ',':
			s.pos++
		case ']':
			s.pos++
			return items, nil
		default:
			return 0, s.errorf("want ',' or ']'")
		}
	}
}

func (s *scanner) literal(word string) error {
	if rest := s.src[s.pos:]; len(rest) < len(word) || string(rest[:len(word)]) != word {
		return s.errorf("want %s", word)
	}
	s.pos += len(word)
	return nil
}

// number reads an optional minus sign, an integer part, and an optional fraction and exponent.
func (s *scanner) number() error {
	if s.src[s.pos] == '-' {
		s.pos++
	}
	if s.pos < len(s.src) && s.src[s.pos] == '0' {
		s.pos++
	} else if err := s.digits(); err != nil {
		return err
	}
	if s.pos < len(s.src) && s.src[s.pos] == '.' {
		s.pos++
		if err := s.digits(); err != nil {
			return err
		}
	}
	if s.pos < len(s.src) && (s.src[s.pos] == 'e' || s.src[s.pos] == 'E') {
		s.pos++
		if s.pos < len(s.src) && (s.src[s.pos] == '+' || s.src[s.pos] == '-') {
			s.pos++
		}
		return s.digits()
	}
	return nil
}

// digits reads one or more decimal digits.
func (s *scanner) digits() error {
	start := s.pos
	for s.pos < len(s.src) && '0' <= s.src[s.pos] && s.src[s.pos] <= '9' {
		s.pos++
	}
	if s.pos == start {
		return s.errorf("want a digit")
	}
	return nil
}

// text reads a string, starting at its opening quote. It checks the escapes but does not replace
// them. Surrogate pairs are checked by unescape.
func (s *scanner) text() (value, error) {
	s.pos++
	start := s.pos
	v := value{kind: jsonString}
	var nonASCII uint64 // OR of the high bits seen; while it is 0, UTF-8 validation can be skipped
	for {
		// Skip eight bytes at a time, because most of a publish message is one long base64 string.
		// Stop at the first quote, backslash or control character.
		for len(s.src)-s.pos >= 8 {
			w := binary.LittleEndian.Uint64(s.src[s.pos:])
			nonASCII |= w & highBits
			if marks := markSpecial(w); marks != 0 {
				s.pos += bits.TrailingZeros64(marks) / 8
				break
			}
			s.pos += 8
		}
		if s.pos == len(s.src) {
			return v, s.errorf("string without end")
		}
		switch c := s.src[s.pos]; {
		case c == '"':
			v.raw = s.src[start:s.pos]
			s.pos++
			if nonASCII != 0 && !utf8.Valid(v.raw) {
				return v, s.errorf("string is not UTF-8")
			}
			return v, nil
		case c == '\\':
			v.escaped = true
			if err := s.escape(); err != nil {
				return v, err
			}
		case c < ' ':
			return v, s.errorf("control character in string")
		default:
			nonASCII |= uint64(c) & highBits
			s.pos++
		}
	}
}

const (
	everyByte = 0x0101010101010101 // n*everyByte repeats the byte n eight times
	highBits  = 0x8080808080808080 // the high bit of every byte
)

// markSpecial finds the first quote, backslash or control character among the eight bytes of w, and sets
// the high bit of that byte in the result. Later bytes may be false positives, so only the lowest set bit
// is meaningful.
//
// For each byte x, (x-n) &^ x has the high bit set if x < n: see "hasless" in Anderson's Bit Twiddling
// Hacks. Control characters are less than ' '. XOR turns each quote or backslash into 0, which is less
// than 1.
func markSpecial(w uint64) uint64 {
	quote, backslash := w^('"'*everyByte), w^('\\'*everyByte)
	return ((quote-everyByte)&^quote | (backslash-everyByte)&^backslash | (w-' '*everyByte)&^w) & highBits
}

// escape reads one escape sequence.
func (s *scanner) escape() error {
	rest := s.src[s.pos:]
	if len(rest) < 2 {
		return s.errorf("string without end")
	}
	switch rest[1] {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		s.pos += 2
		return nil
	case 'u':
		if len(rest) >= 6 && hex4(rest[2:6]) >= 0 {
			s.pos += 6
			return nil
		}
	}
	return s.errorf("bad escape")
}

// unescaped returns the content of a string with its escapes resolved. If the string has no escapes, the
// result aliases the source.
func (v *value) unescaped() ([]byte, error) {
	if !v.escaped {
		return v.raw, nil
	}
	return unescape(v.raw)
}

// unescape returns a copy of raw without its escapes. raw must be a string that scanner.text has
// accepted. An unpaired surrogate is an error.
func unescape(raw []byte) ([]byte, error) {
	var dst []byte
	for {
		i := bytes.IndexByte(raw, '\\')
		if i < 0 {
			return append(dst, raw...), nil
		}
		dst = append(dst, raw[:i]...)
		c := raw[i+1]
		raw = raw[i+2:]
		switch c {
		case 'b':
			dst = append(dst, '\b')
		case 'f':
			dst = append(dst, '\f')
		case 'n':
			dst = append(dst, '\n')
		case 'r':
			dst = append(dst, '\r')
		case 't':
			dst = append(dst, '\t')
		case 'u':
			r := hex4(raw)
			raw = raw[4:]
			if utf16.IsSurrogate(r) {
				if len(raw) < 6 || raw[0] != '\\' || raw[1] != 'u' {
					return nil, fmt.Errorf("%w: lone surrogate", ErrSyntax)
				}
				if r = utf16.DecodeRune(r, hex4(raw[2:])); r == utf8.RuneError {
					return nil, fmt.Errorf("%w: lone surrogate", ErrSyntax)
				}
				raw = raw[6:]
			}
			dst = utf8.AppendRune(dst, r)
		default: // " \ /
			dst = append(dst, c)
		}
	}
}

// hex4 returns the value of four hexadecimal digits, or -1 if they are invalid.
func hex4(b []byte) rune {
	var r rune
	for _, c := range b[:4] {
		lower := c | 0x20 // c in lower case, if it is a letter
		switch {
		case '0' <= c && c <= '9':
			c -= '0'
		case 'a' <= lower && lower <= 'f':
			c = lower - 'a' + 10
		default:
			return -1
		}
		r = r<<4 | rune(c)
	}
	return r
}
