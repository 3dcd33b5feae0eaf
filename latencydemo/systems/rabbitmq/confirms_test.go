package rabbitmq

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"felix/latencydemo/driver"
)

func TestOnlyANewChannelThatWaitsIsGivenUp(t *testing.T) {
	o, err := parseOptions(trialOf(t, caseWith(t)))
	must(t, err)
	for _, tt := range []struct {
		unconfirmed       int
		answered, givenUp bool
	}{{1, false, true}, {0, false, false}, {1, true, false}} {
		synctest.Test(t, func(t *testing.T) {
			ours, _ := net.Pipe()
			p := &publishers{Failure: driver.NewFailure(), options: o, server: &driver.Server{}}
			ch := &channel{conn: &conn{socket: &socket{Conn: ours}}, window: make(driver.Window, 1)}
			defer p.watchFirstConfirm(ch)()
			must(t, ch.window.Enter(t.Context(), tt.unconfirmed))
			ch.answered.Store(tt.answered)
			time.Sleep(time.Hour)
			if _, givenUp := errors.AsType[*driver.TimeoutError](p.Err()); givenUp != tt.givenUp {
				t.Errorf("%+v: %v", tt, p.Err())
			}
		})
	}
}
