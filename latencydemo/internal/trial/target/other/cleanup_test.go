package other

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
)

func TestCleanUpGoesOnWhileItProgresses(t *testing.T) {
	const sessions, left = 64, "cleaning up on the server: session 8, session 9 may be left: "
	for name, tt := range map[string]struct {
		answer      func(ctx context.Context, request int) error // each takes a second before it
		wantSeconds int
		want        []string
	}{
		"slow": {func(context.Context, int) error { return nil }, sessions, nil},
		"fails once": {func(_ context.Context, n int) error {
			if n == 5 {
				return errors.New("busy")
			}
			return nil
		}, sessions + 1, nil},
		"refuses the last two": {func(_ context.Context, n int) error {
			if n > sessions-2 {
				return errors.New("no")
			}
			return nil
		}, sessions, []string{left + "no"}},
		"falls silent": {func(ctx context.Context, n int) error {
			if n > sessions-2 {
				<-ctx.Done()
			}
			return ctx.Err()
		}, sessions - 2 + 10, []string{left + "the server has deleted nothing for 10s"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &runningServer{otherSystem: &otherSystem{}, target: &driver.Server{}}
			own, requests, began := s.target.Own(), 0, time.Now()
			for i := range sessions {
				own.Add(driver.Object{Kind: "session", Name: strconv.Itoa(i)})
			}
			s.remove = func(ctx context.Context) error {
				for _, o := range own.All() {
					role.Sleep(ctx, time.Second)
					requests++
					if err := errors.Join(tt.answer(ctx, requests), ctx.Err()); err != nil {
						return err
					}
					own.Drop(o)
				}
				return nil
			}
			if diff := cmp.Diff(tt.want, s.cleanUp(t.Context())); diff != "" || time.Since(began)/time.Second != time.Duration(tt.wantSeconds) {
				t.Errorf("%s: took %v, want %d s\n%s", name, time.Since(began), tt.wantSeconds, diff)
			}
		})
	}
}
