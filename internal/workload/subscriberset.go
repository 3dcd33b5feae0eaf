package workload

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// SubscriberSet selects subscribers of a benchmark case, for example to make them slow. It selects a single subscriber
// ("0.3"), all subscribers of one stream ("2.*"), or all subscribers of all streams ("*").
type SubscriberSet struct {
	Stream int // zero-based stream number, or All
	Index  int // zero-based subscriber number within the stream, or All
}

// All is the wildcard for Stream and Index.
const All = -1

var errSubscriberSet = errors.New("want a subscriber: STREAM.INDEX as in 0.3, INDEX alone for stream 0, STREAM.* or *")

// ParseSubscriberSet parses "0.3", "3" (subscriber 3 of stream 0), "2.*" or "*".
func ParseSubscriberSet(text string) (SubscriberSet, error) {
	if text == "*" {
		return SubscriberSet{All, All}, nil
	}
	stream, index, hasStream := strings.Cut(text, ".")
	if !hasStream {
		stream, index = "0", text
	}
	var s SubscriberSet
	var err error
	if s.Stream, err = parseIndex(stream); err != nil {
		return s, err
	}
	if index == "*" {
		s.Index = All
		return s, nil
	}
	s.Index, err = parseIndex(index)
	return s, err
}

// parseIndex parses a number without a sign or leading zeros.
func parseIndex(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || strconv.Itoa(n) != text {
		return 0, errSubscriberSet
	}
	return n, nil
}

// String returns the text that ParseSubscriberSet can parse.
func (s SubscriberSet) String() string {
	if s.Stream == All {
		return "*"
	}
	index := "*"
	if s.Index != All {
		index = strconv.Itoa(s.Index)
	}
	return strconv.Itoa(s.Stream) + "." + index
}

// Has reports whether the set includes the subscriber with the given index within a stream.
func (s SubscriberSet) Has(stream, index int) bool {
	if s.Stream == All {
		return true
	}
	return s.Stream == stream && (s.Index == All || s.Index == index)
}

// check returns an error if the set refers to a stream or subscriber that c does not have. flag is named in the error.
func (s SubscriberSet) check(flag string, c *Case) error {
	streams := c.AllStreams()
	if s.Stream >= streams || s.Index >= c.Fanout { // Fanout is the number of subscribers per stream
		return fmt.Errorf("--%s %s: no such subscriber: the case has %d for each of its streams, 0 to %d", flag, s,
			c.Fanout, streams-1)
	}
	return nil
}
