package series

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/cli"
)

func TestBlockedStderrHoldsUpNoTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unread, stderr := io.Pipe()
		defer unread.Close()
		live, began := cli.NewLive(stderr), time.Now()
		v := startVoice(live)
		for range 10_000 {
			v.say(func() { live.Println("a line") })
			v.show("a bar")
		}
		if v.close(); time.Since(began) != time.Second {
			t.Errorf("the result has waited for %v, want 1s", time.Since(began))
		}
	})
}
