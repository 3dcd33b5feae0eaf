// Package resp speaks RESP 2, the protocol of Redis. It has the frames for the connections of the load, and a client for all commands
// that wait for their replies.
package resp

import (
	"strconv"

	"felix/latencydemo/systems/internal/socket"
)

// The first bytes of values.
const (
	KindStatus  = '+'
	KindError   = '-'
	KindInteger = ':'
	KindString  = '$'
	KindArray   = '*'
)

// Cut returns the value at the start of data, or the count of an array. n is 0 if it is incomplete.
func Cut(data []byte) (kind byte, value []byte, n int, err error) {
	line, n, err := socket.Line(data)
	if n == 0 {
		return 0, nil, 0, err
	}
	switch kind = data[0]; kind {
	case KindStatus, KindError, KindInteger, KindArray:
		return kind, line[1:], n, nil
	case KindString:
		value, more, err := socket.Payload(data[n:], line[1:])
		if more == 0 {
			return 0, nil, 0, err
		}
		return kind, value, n + more, nil
	}
	return 0, nil, 0, socket.Garbled(data)
}

// Error is an error in the server's words.
type Error string

func (e Error) Error() string { return string(e) }

// AppendCommand appends the frame of a command.
func AppendCommand(b []byte, words ...string) []byte {
	b = append(strconv.AppendInt(append(b, KindArray), int64(len(words)), 10), socket.LineEnd...)
	for _, word := range words {
		b = socket.AppendPayload(append(b, KindString), word)
	}
	return b
}
