package cluster

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// The quickest answer must set the offset and its bound, and a silent rank 0 must end the answers.
func TestClocksAreCompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rank0, rank := net.Pipe()
		defer rank0.Close()
		const ahead = 5 * time.Millisecond
		start := time.Now()
		now := func() int64 { return int64(time.Since(start)) }
		// Each answer is on its way for one of these times after the clock was read.
		delays := []time.Duration{900 * time.Microsecond, 200 * time.Microsecond, 700 * time.Microsecond}
		answered := 0
		remoteNow := func() int64 {
			defer time.Sleep(delays[answered])
			answered++
			return now() + int64(ahead)
		}
		done := make(chan error, 1)
		go func() { done <- AnswerClock(rank, remoteNow, time.Second) }()
		got, err := MeasureClock(rank0, now, len(delays))
		if want := (Offset{Ns: int64(ahead - 100*time.Microsecond), BoundNs: int64(100 * time.Microsecond)}); got != want || err != nil {
			t.Errorf("%+v, %v, want %+v", got, err, want)
		}
		if err := <-done; !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after the last question: %v, want %v", err, os.ErrDeadlineExceeded)
		}
	})
}
