package driver

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestRollCallEndsOnlyDeadConnections(t *testing.T) {
	type result struct{ Ended, Named bool }
	for name, tt := range map[string]struct {
		answers, reads bool
		calledOffAfter time.Duration
		dialErr        error
		want           result
	}{
		"forgotten":               {false, true, time.Hour, nil, result{true, true}},
		"the server has paused":   {false, true, time.Hour, ErrSilent, result{}},
		"only idle":               {true, true, time.Hour, nil, result{}},
		"its subscriber is busy":  {false, false, time.Hour, nil, result{}},
		"messages flow elsewhere": {false, true, 900 * time.Millisecond, nil, result{}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got result
			ours, theirs := net.Pipe()
			s := &Server{Roll: &RollCall{}}
			conn := s.WatchConn(ours, Timeout{After: time.Hour}, func() {
				if tt.answers {
					theirs.Write([]byte("PONG"))
				}
			})
			defer conn.Close()
			ended := make(chan error, 1)
			if tt.reads {
				go func() {
					_, err := io.Copy(io.Discard, conn)
					ended <- err
				}()
			}
			synctest.Wait()
			ctx, cancel := context.WithTimeout(t.Context(), tt.calledOffAfter)
			defer cancel()
			dial := func(context.Context) error { return tt.dialErr }
			s.Roll.Call(ctx, Caller{Patience: time.Second, Dial: dial, TimedOut: func(string) { got.Named = true }})
			if synctest.Wait(); len(ended) > 0 {
				_, got.Ended = errors.AsType[*TimeoutError](<-ended)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", name, diff)
			}
		})
	}
}
