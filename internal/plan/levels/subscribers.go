package levels

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Stall makes subscribers stop reading for a while, so that a benchmark can show how the broker
// copes. For example, "0.3:1s:5s" pauses subscriber 3 of stream 0 for five seconds, starting one
// second into the measurement.
type Stall struct {
	Which SubscriberSet
	At    time.Duration // start, counted from the end of the warm-up
	For   time.Duration // length of the stall
}

// Stalls are all stalls of a case, given as `--stall SUB:AT:FOR`.
type Stalls []Stall

// maxStallTime is the upper limit for both At and For.
const maxStallTime = 10 * time.Minute

// parseStall parses SUBSCRIBER:AT:FOR.
func parseStall(s string) (Stall, error) {
	parts := strings.Split(s, ":")
	if len(parts) != 3 {
		return Stall{}, errors.New("want SUBSCRIBER:AT:FOR, as 0.3:1s:5s or *:500ms:2s")
	}
	whichText, atText, lengthText := strings.TrimSpace(parts[0]), parts[1], parts[2]

	which, err := ParseSubscriberSet(whichText)
	if err != nil {
		return Stall{}, err
	}
	at, err := ParseDuration(atText, 0)
	if err != nil {
		return Stall{}, fmt.Errorf("start of the stall: %w", err)
	}
	length, err := ParseDuration(lengthText, time.Nanosecond)
	if err != nil {
		return Stall{}, fmt.Errorf("length of the stall: %w", err)
	}
	if at > maxStallTime || length > maxStallTime {
		return Stall{}, fmt.Errorf("want at most %v", maxStallTime)
	}
	return Stall{Which: which, At: at, For: length}, nil
}

// String returns the text that parseStall can parse.
func (v Stall) String() string { return fmt.Sprintf("%v:%v:%v", v.Which, v.At, v.For) }

// String returns the text that Set can parse.
func (v Stalls) String() string { return JoinList(v) }

// Set appends to the list, because the flag is repeatable.
func (v *Stalls) Set(s string) error {
	return setList(v, *v, s, parseStall)
}

// Type returns the format, for the flag's help.
func (v Stalls) Type() string { return "SUB:AT:FOR" }

func (v Stalls) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// UnmarshalText replaces all stalls.
func (v *Stalls) UnmarshalText(b []byte) error {
	return setList(v, nil, string(b), parseStall)
}

// Until returns the time from the end of the warm-up to the end of the last stall, or 0 if there is none.
func (v Stalls) Until() time.Duration {
	var end time.Duration
	for _, s := range v {
		end = max(end, s.At+s.For)
	}
	return end
}

// Longest returns the duration of the longest stall, or 0 if there is none.
func (v Stalls) Longest() time.Duration {
	var longest time.Duration
	for _, s := range v {
		longest = max(longest, s.For)
	}
	return longest
}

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
	return s.Stream == All || s.Stream == stream && (s.Index == All || s.Index == index)
}
