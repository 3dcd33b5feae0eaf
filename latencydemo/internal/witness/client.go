package witness

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"
)

// Job is an open loop from one publisher to one subscriber.
type Job struct {
	Port             int           // of the server, on loopback
	Interval         time.Duration // between two messages
	Payload          int           // bytes
	Warmup, Messages int
}

// Reading has percentiles of the time from when a message was due until it had arrived.
type Reading struct{ P50, P99, P999 time.Duration }

const (
	channel     = "witness"
	numberBytes = 8 // a payload ends with the number of its message

	// maxUnderWay is how many overdue messages the client sends before it reads, few enough for the buffers of any socket.
	maxUnderWay = 64
)

func (j Job) measure() (Reading, error) {
	pub, err := dial(j.Port)
	if err != nil {
		return Reading{}, err
	}
	defer pub.Close()
	sub, err := dial(j.Port)
	if err != nil {
		return Reading{}, err
	}
	defer sub.Close()
	timer, err := newTimer()
	if err != nil {
		return Reading{}, err
	}
	defer timer.Close()

	latencies, err := j.exchange(pub, sub, timer.sleep)
	if err != nil {
		return Reading{}, err
	}
	return readingOf(latencies), nil
}

// exchange returns the latency of each measured message. Its loop allocates nothing.
func (j Job) exchange(pub, sub io.ReadWriter, sleep func(time.Duration) error) ([]time.Duration, error) {
	payload := make([]byte, j.Payload)
	publish := appendArray(nil, []byte("PUBLISH"), []byte(channel), payload)
	delivery := appendDelivery(nil, []byte(channel), payload)
	ack, confirmation := appendNumber(nil, ':', 1), appendConfirmation(nil, []byte(channel))
	buffer := make([]byte, max(len(delivery), len(confirmation)))
	expect := func(from io.Reader, want []byte) error {
		got := buffer[:len(want)]
		if _, err := io.ReadFull(from, got); err != nil {
			return err
		}
		if !bytes.Equal(got, want) {
			return errWrongAnswer
		}
		return nil
	}

	if _, err := sub.Write(appendArray(nil, []byte("SUBSCRIBE"), []byte(channel))); err != nil {
		return nil, err
	}
	if err := expect(sub, confirmation); err != nil {
		return nil, err
	}

	publishes, acks, deliveries := bufio.NewWriter(pub), bufio.NewReader(pub), bufio.NewReader(sub)
	latencies := make([]time.Duration, j.Warmup+j.Messages)
	start, sent := time.Now(), 0
	overdue := func(message int) time.Duration { return time.Since(start) - time.Duration(message)*j.Interval }
	for i := range latencies {
		for early := -overdue(i); early > 0; early = -overdue(i) {
			if err := sleep(early); err != nil {
				return nil, err
			}
		}
		for allArrived := sent == i; allArrived && sent < min(len(latencies), i+maxUnderWay) && overdue(sent) >= 0; sent++ {
			_, _ = publishes.Write(numbered(publish, sent)) // Flush returns the error
		}
		if err := publishes.Flush(); err != nil {
			return nil, err
		}
		if err := expect(deliveries, numbered(delivery, i)); err != nil {
			return nil, fmt.Errorf("message %d: %w", i, err)
		}
		latencies[i] = overdue(i)
		if err := expect(acks, ack); err != nil {
			return nil, fmt.Errorf("the ack of message %d: %w", i, err)
		}
	}
	return latencies[j.Warmup:], nil
}

var errWrongAnswer = errors.New("the server has sent something else")

// numbered writes the number of a message into a frame that ends with a payload.
func numbered(frame []byte, number int) []byte {
	binary.BigEndian.PutUint64(frame[len(frame)-len(lineEnd)-numberBytes:], uint64(number))
	return frame
}

// readingOf takes percentiles by the nearest rank.
func readingOf(latencies []time.Duration) Reading {
	slices.Sort(latencies)
	at := func(perMille int) time.Duration { return latencies[(len(latencies)*perMille-1)/1000] }
	return Reading{P50: at(500), P99: at(990), P999: at(999)}
}
