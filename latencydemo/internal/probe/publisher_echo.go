package probe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// Ack tracks the echo of one frame, which confirms that the frame was delivered. An Ack must be used only by the goroutine
// that published the frame.
type Ack struct {
	matcher *echoMatcher
	buf     *buffer   // holds frame
	frame   []byte    // the frame as sent, for comparison with the echo
	at      time.Time // arrival time of the echo; zero until then
	err     error     // errEcho if the echo differs from frame
}

// errEcho is returned if an echo differs from the frame that was sent.
var errEcho = errors.New("echo: the frame that came back differs from the one sent")

// At returns the arrival time of the echo, or the zero time if Wait has not seen the echo yet.
func (a *Ack) At() time.Time { return a.at }

// Wait blocks until the echo arrives or ctx is done. It returns an error if the echo differs from the frame. Wait reads
// from the stream directly, so the round trip does not include waking another goroutine.
func (a *Ack) Wait(ctx context.Context) error {
	for a.at.IsZero() && a.err == nil {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := a.matcher.matchNext(ctx); err != nil {
			return err
		}
	}
	return a.err
}

// echoMatcher pairs the echoes on a publisher's stream with the frames that were sent. Echoes arrive
// in the order of the frames, so the next echo always belongs to the oldest pending frame.
type echoMatcher struct {
	publisher   *publisherStream
	reader      *reader
	interrupter interrupter // unblocks reads when the context of Ack.Wait is done

	pending   []*Ack    // frames whose echo has not arrived, oldest first
	latest    chunk     // the most recently read echoes
	latestAt  time.Time // when latest arrived
	unmatched []byte    // the part of latest that has not been compared yet
}

func newEchoMatcher(p *publisherStream) *echoMatcher {
	return &echoMatcher{
		publisher:   p,
		reader:      newReader(p.stream, &p.reads),
		interrupter: interrupter{setDeadline: p.stream.SetReadDeadline},
	}
}

// matchNext compares the next echo with the oldest pending frame, and stores the result in the
// frame's Ack.
func (m *echoMatcher) matchNext(ctx context.Context) error {
	if m.publisher.err != nil {
		return m.publisher.err
	}
	if len(m.unmatched) == 0 {
		if err := m.readEchoes(ctx); err != nil {
			return err
		}
	}
	oldest := m.pending[0]
	m.pending = m.pending[1:]
	echoLen := min(len(oldest.frame), len(m.unmatched))
	echo := m.unmatched[:echoLen]
	m.unmatched = m.unmatched[echoLen:]

	if bytes.Equal(oldest.frame, echo) {
		oldest.at = m.latestAt
	} else {
		oldest.err = errEcho
		m.publisher.err = errEcho // the start of the next echo can no longer be found
	}
	oldest.buf.release()
	oldest.buf = nil
	oldest.frame = nil
	return nil
}

// readEchoes blocks until more echoes arrive.
func (m *echoMatcher) readEchoes(ctx context.Context) error {
	if m.latest.buf != nil {
		m.latest.buf.release()
		m.latest.buf = nil
	}
	m.interrupter.watch(ctx)
	c, err := m.reader.next()
	switch {
	case err == nil:
		m.latest = c
		m.latestAt = time.Now()
		m.unmatched = c.frames
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, io.EOF):
		return fmt.Errorf("echo: %w", net.ErrClosed)
	default:
		return fmt.Errorf("echo: %w", err)
	}
}
