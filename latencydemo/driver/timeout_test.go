package driver

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var oneSecond = Timeout{Setting: "ping_timeout=1s", After: time.Second}

func TestWatchConnNamesItsTimeout(t *testing.T) {
	for _, tt := range []struct {
		why            string
		faultAt, ended time.Duration
	}{
		{"after the fault", 0, time.Second},
		{"the fault comes during the silence", 10 * time.Second, 10 * time.Second},
		{"long before the fault", time.Hour, 30 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			var named []string
			var pings atomic.Int64
			s := &Server{
				TimedOut: func(setting string) { named = append(named, setting) },
				FaultDue: func() bool { return time.Since(began) >= tt.faultAt },
			}
			ours, _ := net.Pipe()
			_, err := s.WatchConn(ours, oneSecond, func() { pings.Add(1) }).Read(make([]byte, 1))
			if _, ok := errors.AsType[*TimeoutError](err); !ok || !slices.Equal(named, []string{oneSecond.Setting}) || pings.Load() != 1 {
				t.Errorf("%s: error %v, named %q, %d pings", tt.why, err, named, pings.Load())
			}
			if late := time.Since(began) - tt.ended; late < 0 || late > time.Second/looksPerTimeout {
				t.Errorf("%s: ended after %v, want %v", tt.why, time.Since(began), tt.ended)
			}
		})
	}
}

func TestWatchConnSparesASlowServerAndASlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		conn := new(Server).WatchConn(ours, oneSecond, func() {
			time.Sleep(700 * time.Millisecond)
			_, _ = theirs.Write([]byte{0})
		})
		defer conn.Close()
		for range 2 {
			if _, err := io.ReadFull(conn, make([]byte, 20)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}
	})
}

func TestAPauseOfTheBenchIsNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		looks, expired := 0, make(chan error)
		state := func() (uint64, bool) {
			if looks++; looks == 2 {
				time.Sleep(time.Minute)
			}
			return 0, true
		}
		resumed := time.Now().Add(time.Minute)
		defer new(Server).Watch(oneSecond, Watched{State: state, Expire: func(err error) { expired <- err }})()
		if err := <-expired; err == nil || time.Since(resumed) < time.Second {
			t.Errorf("expired %v after the pause", time.Since(resumed))
		}
	})
}

func TestTimeoutRefusesBadValues(t *testing.T) {
	for value, valid := range map[string]bool{"100ms": true, "1h": true, "99ms": false, "61m": false, "-1s": false, "": false, "soon": false} {
		if _, err := (&Trial{Set: map[string]string{"wait": value}}).Timeout("wait"); (err == nil) != valid {
			t.Errorf("%q: %v", value, err)
		}
	}
}
