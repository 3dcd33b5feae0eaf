package workload

import (
	"errors"
	"strings"

	"felix/internal/settings"
)

// Slow limits how fast subscribers read after the warm-up, so that a benchmark can show how the
// broker copes. For example, "*:20MB" limits every subscriber to 20 MB/s.
type Slow struct {
	Which       SubscriberSet
	BytesPerSec int64 // payload bytes per second, per subscriber
}

// Slows are all slow subscribers of a case, given as `--slow SUB:RATE`.
type Slows []Slow

// maxSlowBytesPerSec is the upper limit for Slow.BytesPerSec.
const maxSlowBytesPerSec = 1 << 40

// parseSlow parses SUBSCRIBER:BYTES. The size may be followed by "/s".
func parseSlow(s string) (Slow, error) {
	subscribers, rate, ok := strings.Cut(s, ":")
	if !ok {
		return Slow{}, errors.New("want SUBSCRIBER:BYTES, in bytes per second, as *:20MB or 0.3:64KiB")
	}
	which, err := ParseSubscriberSet(subscribers)
	if err != nil {
		return Slow{}, err
	}
	bytesPerSec, err := settings.ParseSize(strings.TrimSuffix(rate, "/s"))
	if err != nil {
		return Slow{}, err
	}
	if bytesPerSec < 1 || bytesPerSec > maxSlowBytesPerSec {
		return Slow{}, errors.New("want 1 byte to 1024GiB per second")
	}
	return Slow{Which: which, BytesPerSec: bytesPerSec}, nil
}

// String returns the text that parseSlow can parse.
func (v Slow) String() string { return v.Which.String() + ":" + shortSize(v.BytesPerSec) }

// String returns the text that Set can parse.
func (v Slows) String() string { return joinList(v) }

// Set appends to the list, because the flag is repeatable.
func (v *Slows) Set(s string) error {
	all, err := parseList(*v, s, parseSlow)
	if err != nil {
		return err
	}
	*v = all
	return nil
}

// Type returns the format, for the flag's help.
func (v Slows) Type() string { return "SUB:RATE" }

func (v Slows) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// UnmarshalText replaces all slow subscribers.
func (v *Slows) UnmarshalText(b []byte) error {
	var all Slows
	if err := all.Set(string(b)); err != nil {
		return err
	}
	*v = all
	return nil
}

// Of returns the rate limit, in bytes/s, of the subscriber with the given index within a stream, or
// 0 if it is unlimited. If several limits match, the last one wins.
func (v Slows) Of(stream, index int) int64 {
	var rate int64
	for _, s := range v {
		if s.Which.Has(stream, index) {
			rate = s.BytesPerSec
		}
	}
	return rate
}
