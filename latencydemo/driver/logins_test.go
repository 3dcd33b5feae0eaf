package driver

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestLoginsOfManyClients(t *testing.T) {
	const clients, answerTime = 500, 10 * time.Millisecond
	type result struct {
		Refused, In, Pauses int
		Final               bool
	}
	until := func(end time.Duration, err error) func(time.Duration) error {
		return func(now time.Duration) error {
			if now < end {
				return err
			}
			return nil
		}
	}
	for name, tt := range map[string]struct {
		answer func(now time.Duration) error
		want   result
	}{
		"accepted":         {until(0, nil), result{In: clients}},
		"changed password": {until(time.Hour, ErrLogin), result{Refused: 2, Pauses: 1, Final: true}},
		"starting":         {until(3*time.Second, ErrLogin), result{Refused: 1, In: clients, Pauses: 1}},
		"away":             {until(3*time.Second, io.EOF), result{In: clients}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var (
				got     result
				mu      sync.Mutex
				running sync.WaitGroup
			)
			l, start := new(Logins), time.Now()
			l.OnPause(func(string) { got.Pauses++ })
			logIn := func() error {
				end, err := l.Begin(context.Background(), "node")
				if err != nil {
					return err
				}
				time.Sleep(answerTime)
				err = tt.answer(time.Since(start))
				end(err)
				mu.Lock()
				defer mu.Unlock()
				if err == nil {
					got.In++
				} else if errors.Is(err, ErrLogin) {
					got.Refused++
				}
				return err
			}
			for range clients {
				running.Go(func() {
					for l.Try(logIn) != nil && l.Err() == nil {
						time.Sleep(100 * time.Millisecond)
					}
				})
			}
			running.Wait()
			got.Final = l.Err() != nil
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", name, diff)
			}
		})
	}
}

func TestRefusalsOfSeparateOutagesAreNotFinal(t *testing.T) {
	for apart, final := range map[time.Duration]bool{10 * time.Second: true, time.Hour: false} {
		synctest.Test(t, func(t *testing.T) {
			var l Logins
			for range 2 {
				_ = l.Try(func() error { return ErrLogin })
				time.Sleep(apart)
			}
			if got := l.Err() != nil; got != final {
				t.Errorf("%v apart: final is %t", apart, got)
			}
		})
	}
}

func TestUnansweredLoginHoldsUpOnlyItsNodeAndOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Logins
		var got []time.Duration
		start := time.Now()
		for _, node := range []string{"frozen", "other", "frozen"} {
			end, err := l.Begin(t.Context(), node)
			if err != nil {
				t.Fatal(err)
			}
			defer end(io.EOF)
			got = append(got, time.Since(start))
		}
		if diff := cmp.Diff([]time.Duration{0, 0, longestTurn}, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}
