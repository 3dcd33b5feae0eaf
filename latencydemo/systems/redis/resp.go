package redis

import (
	"strconv"

	"felix/latencydemo/systems/internal/socket"
	"felix/latencydemo/systems/redis/resp"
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
	if r.kind, r.items[0], length, err = resp.Cut(data); length == 0 || r.kind != resp.KindArray {
		return length, err
	}
	var ok bool
	if r.count, ok = socket.Length(r.items[0]); !ok || r.count > len(r.items) {
		return 0, socket.Garbled(data)
	}
	for i := range r.count {
		kind, item, n, err := resp.Cut(data[length:])
		if n == 0 {
			return 0, err
		}
		if kind == resp.KindArray {
			return 0, socket.Garbled(data)
		}
		r.items[i], length = item, length+n
	}
	return length, nil
}

// isEvent reports whether r tells a subscriber of the named event. The channel and a value then follow the name.
func (r *reply) isEvent(name string) bool { return r.count == 3 && string(r.items[0]) == name }

// isPatternMessage reports whether r is a message for a pattern. The pattern, the channel and the payload then follow the name.
func (r *reply) isPatternMessage() bool { return r.count == 4 && string(r.items[0]) == "pmessage" }

// err returns the error that r is, or nil.
func (r *reply) err() error {
	if r.kind != resp.KindError {
		return nil
	}
	return resp.Error(r.items[0])
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }

func command(words ...string) []byte { return resp.AppendCommand(nil, words...) }

const (
	pingCommand     = "*1\r\n$4\r\nPING\r\n"
	publishStart    = "*3\r\n$7\r\nPUBLISH\r\n"
	publishOverhead = len(publishStart) + 2*(1+socket.PayloadOverhead)
)

func appendPublish[Name string | []byte](b []byte, channel Name, payload []byte) []byte {
	b = socket.AppendPayload(append(append(b, publishStart...), resp.KindString), channel)
	return socket.AppendPayload(append(b, resp.KindString), payload)
}
