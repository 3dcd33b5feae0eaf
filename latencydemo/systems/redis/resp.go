package redis

import (
	"fmt"

	"felix/latencydemo/systems/internal/socket"
)

// The first bytes of the values of RESP 2, the protocol of Redis.
const (
	kindStatus  = '+'
	kindError   = '-'
	kindInteger = ':'
	kindString  = '$'
	kindArray   = '*'
)

// reply is a value or an array of values, in the buffer of a connection.
type reply struct {
	kind  byte
	count int
	items [4][]byte // no reply of publish and subscribe has more
}

// read takes the reply at the start of data and returns its length, or 0 if it is incomplete.
func (r *reply) read(data []byte) (length int, err error) {
	r.count = 1
	if r.kind, r.items[0], length, err = cutValue(data); length == 0 || r.kind != kindArray {
		return length, err
	}
	var ok bool
	if r.count, ok = socket.Length(r.items[0]); !ok || r.count > len(r.items) {
		return 0, socket.Garbled(data)
	}
	for i := range r.count {
		kind, item, n, err := cutValue(data[length:])
		if n == 0 {
			return 0, err
		}
		if kind == kindArray {
			return 0, socket.Garbled(data)
		}
		r.items[i], length = item, length+n
	}
	return length, nil
}

// cutValue returns the value at the start of data, or the count of an array. n is 0 if it is incomplete.
func cutValue(data []byte) (kind byte, value []byte, n int, err error) {
	line, n, err := socket.Line(data)
	if n == 0 {
		return 0, nil, 0, err
	}
	switch kind = data[0]; kind {
	case kindStatus, kindError, kindInteger, kindArray:
		return kind, line[1:], n, nil
	case kindString:
		value, more, err := socket.Payload(data[n:], line[1:])
		if more == 0 {
			return 0, nil, 0, err
		}
		return kind, value, n + more, nil
	}
	return 0, nil, 0, socket.Garbled(data)
}

// isEvent reports whether r tells a subscriber of the named event. The channel and a value then follow the name.
func (r *reply) isEvent(name string) bool { return r.count == 3 && string(r.items[0]) == name }

// isPatternMessage reports whether r is a message for a pattern. The pattern, the channel and the payload then follow the name.
func (r *reply) isPatternMessage() bool { return r.count == 4 && string(r.items[0]) == "pmessage" }

// err returns the error that r is, or nil.
func (r *reply) err() error {
	if r.kind != kindError {
		return nil
	}
	return errorReply(r.items[0])
}

// errorReply is an error in the server's words.
type errorReply string

func (e errorReply) Error() string { return string(e) }

func command(words ...string) []byte {
	b := fmt.Appendf(nil, "%c%d%s", kindArray, len(words), socket.LineEnd)
	for _, word := range words {
		b = socket.AppendPayload(append(b, kindString), word)
	}
	return b
}

const (
	pingCommand     = "*1\r\n$4\r\nPING\r\n"
	publishStart    = "*3\r\n$7\r\nPUBLISH\r\n"
	publishOverhead = len(publishStart) + 2*(1+socket.PayloadOverhead)
)

func appendPublish[Name string | []byte](b []byte, channel Name, payload []byte) []byte {
	b = socket.AppendPayload(append(append(b, publishStart...), kindString), channel)
	return socket.AppendPayload(append(b, kindString), payload)
}
