package hedge

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestFirst(t *testing.T) {
	const s, none = time.Second, -1
	for _, tt := range []struct {
		why       string
		takes     []time.Duration // by attempt; negative if it then fails
		winner    int
		after     time.Duration
		discarded int64
	}{
		{"a quick one stays alone", []time.Duration{s, s}, 0, s, 0},
		{"a silent one holds up nothing", []time.Duration{time.Hour, s}, 1, 11 * s, 1},
		{"a slow one has its time", []time.Duration{30 * s, -s}, 0, 30 * s, 0},
		{"after a failure the next begins at once", []time.Duration{-s, s}, 1, 2 * s, 0},
		{"all fail", []time.Duration{-30 * s, -s}, none, 30 * s, 0},
		{"the context ends", []time.Duration{time.Hour}, none, time.Minute, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			try := func(_ context.Context, i int) (int, error) {
				if time.Sleep(tt.takes[i].Abs()); tt.takes[i] < 0 {
					return 0, errors.New("refused")
				}
				return i, nil
			}
			var discarded atomic.Int64
			began := time.Now()
			winner, err := Attempts[int]{Count: len(tt.takes), Stagger: 10 * s, Try: try, Discard: func(int) { discarded.Add(1) }}.First(ctx)
			if err != nil {
				winner = none
			}
			after := time.Since(began)
			time.Sleep(2 * time.Hour)
			if winner != tt.winner || after != tt.after || discarded.Load() != tt.discarded {
				t.Errorf("%s: attempt %d after %v, %d discarded", tt.why, winner, after, discarded.Load())
			}
		})
	}
}
