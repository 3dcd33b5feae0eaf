package workload

import (
	"errors"
	"fmt"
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
	whichText, atText, lengthText := parts[0], parts[1], parts[2]

	which, err := ParseSubscriberSet(whichText)
	if err != nil {
		return Stall{}, err
	}
	at, err := parseDuration(atText, 0)
	if err != nil {
		return Stall{}, fmt.Errorf("start of the stall: %w", err)
	}
	length, err := parseDuration(lengthText, time.Nanosecond)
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
func (v Stalls) String() string { return joinList(v) }

// Set appends to the list, because the flag is repeatable.
func (v *Stalls) Set(s string) error {
	all, err := parseList(*v, s, parseStall)
	if err != nil {
		return err
	}
	*v = all
	return nil
}

// Type returns the format, for the flag's help.
func (v Stalls) Type() string { return "SUB:AT:FOR" }

func (v Stalls) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// UnmarshalText replaces all stalls.
func (v *Stalls) UnmarshalText(b []byte) error {
	var all Stalls
	if err := all.Set(string(b)); err != nil {
		return err
	}
	*v = all
	return nil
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
