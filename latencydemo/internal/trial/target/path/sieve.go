package path

import (
	"bytes"
	"context"
	"sync/atomic"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

// sieve is a subscription to the far end. It delivers the messages of the load, the marker for each probe, and measure.Stranger for
// each message of other people. With binary stamps, it ends at the first message that the middle has changed.
type sieve struct {
	driver.Subscription
	tag, stream uint32
	probe       probe
	text        *textProbe                // takes the place of probe; nil if the stamps are binary
	intact      func(payload []byte) bool // see role.Access
	strangers   *atomic.Int64
	arrived     *atomic.Int64 // messages of the load
}

func changedError(format string, args ...any) error {
	code := finding.CodePathChanged
	return &cli.UsageError{Err: code.Errorf(format, args...), Hint: code.Info().Hint}
}

func (s *sieve) Run(ctx context.Context, deliver func([][]byte)) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var changed error
	out := &delivery{deliver: deliver}
	err := s.Subscription.Run(ctx, func(payloads [][]byte) {
		if changed != nil {
			return
		}
		for i := 0; i < len(payloads) && changed == nil; i++ {
			if s.text != nil {
				changed = s.sortText(payloads[i], out)
				continue
			}
			var payload []byte
			payload, changed = s.sort(payloads[i])
			out.add(payload)
		}
		if out.flush(); changed != nil {
			stop()
		}
	})
	if changed != nil {
		return changed
	}
	return err
}

// sort returns what to deliver for a payload. With an error that is nil, which counts as one corrupt message.
func (s *sieve) sort(payload []byte) ([]byte, error) {
	stamp, err := stamped.ParseStamp(payload)
	switch ofLoad := err == nil && stamp.Tag == s.tag; {
	case ofLoad && s.intact != nil && !s.intact(payload):
		return nil, changedError("the path has changed a message, which arrived with %d bytes", len(payload))
	case ofLoad:
		s.arrived.Add(1)
		return payload, nil
	case bytes.Equal(payload, driver.Misaddressed()):
		return payload, nil
	case s.probe.isIn(payload):
		return s.probe.markerOf(payload)
	case stamped.Holds(payload, s.tag, s.stream):
		return nil, changedError("the path has wrapped a message, which arrived with %d bytes", len(payload))
	}
	s.strangers.Add(1)
	return measure.Stranger, nil
}

// Unwrap implements marker.Wrapper.
func (s *sieve) Unwrap() driver.Subscription { return s.Subscription }
