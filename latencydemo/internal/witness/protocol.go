package witness

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"
	"strconv"
)

const (
	lineEnd      = "\r\n"
	maxWords     = 16
	maxWordBytes = 1 << 16
)

var errGarbled = errors.New("not a command")

func appendNumber(to []byte, kind byte, n int) []byte {
	return append(strconv.AppendInt(append(to, kind), int64(n), 10), lineEnd...)
}

func appendWords(to []byte, words ...[]byte) []byte {
	for _, word := range words {
		to = appendNumber(to, '$', len(word))
		to = append(append(to, word...), lineEnd...)
	}
	return to
}

func appendArray(to []byte, words ...[]byte) []byte {
	return appendWords(appendNumber(to, '*', len(words)), words...)
}

func appendDelivery(to, channel, payload []byte) []byte {
	return appendArray(to, []byte("message"), channel, payload)
}

// appendConfirmation appends the answer to the first SUBSCRIBE of a connection.
func appendConfirmation(to, channel []byte) []byte {
	to = appendWords(appendNumber(to, '*', 3), []byte("subscribe"), channel)
	return appendNumber(to, ':', 1)
}

// commandReader reads commands into memory that it uses again.
type commandReader struct {
	from  *bufio.Reader
	words [maxWords][]byte
}

func (r *commandReader) next() ([][]byte, error) {
	count, err := r.number('*', maxWords)
	if err != nil {
		return nil, err
	}
	for i := range count {
		size, err := r.number('$', maxWordBytes)
		if err != nil {
			return nil, err
		}
		line := slices.Grow(r.words[i][:0], size+len(lineEnd))[:size+len(lineEnd)]
		if _, err := io.ReadFull(r.from, line); err != nil {
			return nil, err
		}
		r.words[i] = line[:size]
	}
	return r.words[:count], nil
}

func (r *commandReader) number(kind byte, most int) (int, error) {
	line, err := r.from.ReadSlice('\n')
	if err != nil {
		return 0, err
	}
	n, err := strconv.Atoi(string(bytes.TrimSuffix(line[1:], []byte(lineEnd))))
	if err != nil || line[0] != kind || n < 0 || n > most {
		return 0, errGarbled
	}
	return n, nil
}
