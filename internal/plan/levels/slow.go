package levels

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/small/quantity"
)

// Slow slows subscribers down after the warm-up, in one of two ways. "*:20MB" lets every subscriber read 20 MB/s, to show how the
// broker copes. "*:5ms" lets each work on a message for 5 ms before it acks, as an application would.
type Slow struct {
	Which       SubscriberSet
	BytesPerSec int64         // payload bytes per second, per subscriber; 0 if Time is set
	Time        time.Duration // for each message; 0 if BytesPerSec is set
}

// Slows are all slow subscribers of a case, given as `--slow SUB:TIME` or `--slow SUB:RATE`.
type Slows []Slow

// Limits of a Slow.
const (
	maxSlowBytesPerSec = 1 << 40
	minSlowTime        = time.Microsecond
	maxSlowTime        = 10 * time.Minute
)

// parseSlow parses SUBSCRIBER:TIME or SUBSCRIBER:BYTES. The size may be followed by "/s".
func parseSlow(s string) (Slow, error) {
	subscribers, amount, ok := CutTrimmed(s, ":")
	if !ok {
		return Slow{}, errors.New("want SUBSCRIBER:TIME, as *:5ms, or SUBSCRIBER:BYTES per second, as 0.3:20MB")
	}
	which, err := ParseSubscriberSet(subscribers)
	if err != nil {
		return Slow{}, err
	}
	size, perSecond := strings.CutSuffix(amount, "/s")
	bytesPerSec, sizeErr := quantity.ParseSize(size)
	each, timeErr := quantity.ParseDuration(amount)
	var ofSize *quantity.AmbiguousError
	switch {
	case sizeErr == nil && (bytesPerSec < 1 || bytesPerSec > maxSlowBytesPerSec):
		return Slow{}, errors.New("want 1 byte to 1024GiB per second")
	case sizeErr == nil:
		return Slow{Which: which, BytesPerSec: bytesPerSec}, nil
	case errors.As(sizeErr, &ofSize) && timeErr == nil: // the m of minutes and of mega
		number := strings.TrimSpace(strings.TrimSuffix(amount, "m"))
		return Slow{}, &quantity.AmbiguousError{Readings: append([]string{number + "ms", number + "min"}, ofSize.Readings...)}
	case ofSize != nil, perSecond:
		return Slow{}, sizeErr
	case timeErr != nil:
		return Slow{}, errors.New("want whole bytes per second, as 20MB, or a time for each message, as 5ms")
	case each < minSlowTime || each > maxSlowTime:
		return Slow{}, fmt.Errorf("want %s to %.0fmin for each message", ShortDuration(minSlowTime), maxSlowTime.Minutes())
	}
	return Slow{Which: which, Time: each}, nil
}

// String returns the text that parseSlow can parse. That of a time is never a size, so a release that knows only rates refuses it.
func (v Slow) String() string {
	if v.Time > 0 {
		return v.Which.String() + ":" + ShortDuration(v.Time)
	}
	return v.Which.String() + ":" + ShortSize(v.BytesPerSec)
}

// SecondsFor returns how long the subscriber takes for a message of so many bytes.
func (v Slow) SecondsFor(bytes int) float64 {
	if v.BytesPerSec > 0 {
		return float64(bytes) / float64(v.BytesPerSec)
	}
	return v.Time.Seconds()
}

// String returns the text that Set can parse.
func (v Slows) String() string { return JoinList(v) }

// Set appends to the list, because the flag is repeatable.
func (v *Slows) Set(s string) error {
	return setList(v, *v, s, parseSlow)
}

// Type returns the format, for the flag's help.
func (v Slows) Type() string { return "SUB:TIME|RATE" }

func (v Slows) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// UnmarshalText replaces all slow subscribers.
func (v *Slows) UnmarshalText(b []byte) error {
	return setList(v, nil, string(b), parseSlow)
}

// last returns the last Slow that names a subscriber, or the zero value.
func (v Slows) last(stream, index int) Slow {
	for _, s := range slices.Backward(v) {
		if s.Which.Has(stream, index) {
			return s
		}
	}
	return Slow{}
}

// Of returns the rate limit, in bytes/s, of the subscriber with the given index within a stream, or
// 0 if it has none. If several entries match, the last one wins, be that a rate or a time.
func (v Slows) Of(stream, index int) int64 { return v.last(stream, index).BytesPerSec }

// TimeOf is like Of for the time that the subscriber takes for each message.
func (v Slows) TimeOf(stream, index int) time.Duration { return v.last(stream, index).Time }

// LongestTime returns the longest time for a message, or 0 if there are only rates.
func (v Slows) LongestTime() (longest time.Duration) {
	for _, s := range v {
		longest = max(longest, s.Time)
	}
	return longest
}

// HasRate reports whether any entry is a rate in bytes.
func (v Slows) HasRate() bool {
	return slices.ContainsFunc(v, func(s Slow) bool { return s.BytesPerSec > 0 })
}
