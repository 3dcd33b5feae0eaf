package resp

import (
	"bufio"
	"bytes"
	"cmp"
	"io"
	"math"
	"strconv"

	"felix/latencydemo/systems/internal/socket"
)

// Reply is the outcome of a command, or a part of it. The zero value is the null of the protocol.
type Reply struct {
	Text  string  // of a status, a string or an integer
	Items []Reply // of an array
	Err   error   // an Error of the server, or why it has not replied
}

// Int returns the number that r is.
func (r Reply) Int() (int64, error) {
	n, err := strconv.ParseInt(r.Text, 10, 64)
	if err != nil {
		return 0, cmp.Or(r.Err, socket.Garbled([]byte(r.Text)))
	}
	return n, nil
}

// At returns an item of an array, or null.
func (r Reply) At(i int) Reply {
	if i >= len(r.Items) {
		return Reply{}
	}
	return r.Items[i]
}

// Field returns a value from an array in which names and values alternate, or null.
func (r Reply) Field(name string) Reply {
	for i := 0; i < len(r.Items); i += 2 {
		if r.Items[i].Text == name {
			return r.At(i + 1)
		}
	}
	return Reply{}
}

// Count returns the number in a field, or 0 if the server does not tell it.
func (r Reply) Count(name string) int64 {
	n, _ := r.Field(name).Int()
	return n
}

// reader reads replies. Its buffer grows only to hold the longest string.
type reader struct {
	scanner *bufio.Scanner
	kind    byte // of the latest value; 0 for null
}

func newReader(from io.Reader) *reader {
	const bufferBytes = 32 << 10
	r := &reader{scanner: bufio.NewScanner(from)}
	r.scanner.Buffer(make([]byte, bufferBytes), math.MaxInt)
	r.scanner.Split(func(data []byte, _ bool) (n int, value []byte, err error) {
		const nullString, nullArray = "$-1\r\n", "*-1\r\n"
		if bytes.HasPrefix(data, []byte(nullString)) || bytes.HasPrefix(data, []byte(nullArray)) {
			r.kind = 0
			return len(nullString), data[:0], nil
		}
		r.kind, value, n, err = Cut(data)
		return n, value, err
	})
	return r
}

// deepest is far more arrays within arrays than any reply has.
const deepest = 32

// next reads a value that lies within depth arrays. After an error, the connection is of no further use.
func (r *reader) next(depth int) (Reply, error) {
	if !r.scanner.Scan() {
		return Reply{}, cmp.Or(r.scanner.Err(), io.EOF)
	}
	value := r.scanner.Bytes()
	if r.kind == KindError {
		return Reply{Err: Error(value)}, nil
	}
	if r.kind != KindArray {
		return Reply{Text: string(value)}, nil
	}
	count, ok := socket.Length(value)
	if !ok || depth == deepest {
		return Reply{}, socket.Garbled(value)
	}
	const mostReserved = 1024 // a count alone must not take the memory
	items := make([]Reply, 0, min(count, mostReserved))
	for range count {
		item, err := r.next(depth + 1)
		if err != nil {
			return Reply{}, err
		}
		items = append(items, item)
	}
	return Reply{Items: items}, nil
}
