package socket

import (
	"bytes"
	"fmt"
	"strconv"
)

// This file has what the text protocols of NATS and Redis share.

// LineEnd ends a line, and follows a payload.
const LineEnd = "\r\n"

// maxDigits is the length of the longest number that Length takes.
const maxDigits = 9

// Line returns the line at the start of data, and its length with its end. That is 0 if the line is incomplete.
func Line(data []byte) (line []byte, n int, err error) {
	const longest = 1 << 20
	i := bytes.IndexByte(data[:min(len(data), longest)], '\n')
	switch {
	case i < 0 && len(data) < longest:
		return nil, 0, nil
	case i < 1 || data[i-1] != '\r':
		return nil, 0, Garbled(data)
	}
	return data[:i-1], i + 1, nil
}

// Payload returns the payload at the start of data whose size is given in digits, and its length with the LineEnd. That is 0 if
// the payload is incomplete.
func Payload(data, digits []byte) (payload []byte, n int, err error) {
	size, ok := Length(digits)
	switch n = size + len(LineEnd); {
	case !ok:
		return nil, 0, Garbled(digits)
	case len(data) < n:
		return nil, 0, nil
	case string(data[size:n]) != LineEnd:
		return nil, 0, Garbled(data[size:])
	}
	return data[:size], n, nil
}

// Length parses a decimal number without a sign.
func Length(digits []byte) (n int, ok bool) {
	for _, d := range digits {
		if d < '0' || d > '9' {
			return 0, false
		}
		n = 10*n + int(d-'0')
	}
	return n, len(digits) > 0 && len(digits) <= maxDigits
}

// AppendPayload appends the size of payload and then payload, each with a LineEnd.
func AppendPayload[Text string | []byte](b []byte, payload Text) []byte {
	b = append(strconv.AppendInt(b, int64(len(payload)), 10), LineEnd...)
	return append(append(b, payload...), LineEnd...)
}

// PayloadOverhead is the most that AppendPayload adds to a payload.
const PayloadOverhead = len("9223372036854775807") + 2*len(LineEnd)

// Garbled returns the error for bytes that break the protocol.
func Garbled(data []byte) error {
	const shown = 24
	return fmt.Errorf("the server broke the protocol at %q", string(data[:min(len(data), shown)]))
}
