package workload

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// SubscriberSet selects subscribers of a benchmark case, for example to make them slow. It is
// written in one of these forms:
//
//	2.3   subscriber 3 of stream 2
//	3     subscriber 3 of stream 0
//	2.*   all subscribers of stream 2
//	*     all subscribers of all streams
type SubscriberSet struct {
	Stream int // zero-based stream number, or All
	Index  int // zero-based subscriber number within the stream, or All
}

// All is the wildcard for Stream and Index.
const All = -1

var errSubscriberSet = errors.New(
	"want a subscriber: STREAM.INDEX as in 0.3, INDEX alone for stream 0, STREAM.* or *")

// ParseSubscriberSet parses any of the forms listed at SubscriberSet.
func ParseSubscriberSet(text string) (SubscriberSet, error) {
	if text == "*" {
		return SubscriberSet{Stream: All, Index: All}, nil
	}
	streamText, indexText, hasStream := strings.Cut(text, ".")
	if !hasStream {
		streamText = "0"
		indexText = text
	}
	stream, err := parseIndex(streamText)
	if err != nil {
		return SubscriberSet{}, err
	}
	if indexText == "*" {
		return SubscriberSet{Stream: stream, Index: All}, nil
	}
	index, err := parseIndex(indexText)
	return SubscriberSet{Stream: stream, Index: index}, err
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

// checkExists returns an error, naming the flag, if the set refers to a stream or subscriber that
// c does not have. All is negative and therefore always passes.
func (s SubscriberSet) checkExists(flag string, c *Case) error {
	streams := c.AllStreams()
	subscribersPerStream := c.Fanout
	if s.Stream >= streams || s.Index >= subscribersPerStream {
		return fmt.Errorf("--%s %s: no such subscriber: the case has %d for each of its streams, 0 to %d",
			flag, s, subscribersPerStream, streams-1)
	}
	return nil
}
