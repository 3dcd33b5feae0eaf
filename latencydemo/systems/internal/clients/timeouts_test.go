package clients

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/driver"
)

type attempt struct {
	Took      time.Duration
	Connected bool
}

// connect dials a server that needs the given time to accept a client, whose ping_timeout is 1 s.
func connect(t *testing.T, s *driver.Server, takes time.Duration) attempt {
	began := time.Now()
	err := ToConnect(t.Context(), s, driver.Timeout{After: time.Second}, func(ctx context.Context) error {
		select {
		case <-time.After(takes):
		case <-ctx.Done():
		}
		return ctx.Err()
	})
	return attempt{time.Since(began), err == nil}
}

// The client that asks whether a server is ready has the settings of the case, but knows nothing of its fault.
func TestTimeToConnectApartFromAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if diff := cmp.Diff(attempt{2 * time.Second, true}, connect(t, &driver.Server{}, 2*time.Second)); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}

func TestTimeToConnectAfterAFault(t *testing.T) {
	const ms, frozen = time.Millisecond, time.Hour
	for _, tt := range []struct {
		name   string
		before []time.Duration // how long the server takes to accept each client
		after  time.Duration
		want   attempt
	}{
		{"a distant server is back", []time.Duration{1200 * ms}, 1300 * ms, attempt{1300 * ms, true}},
		{"logins wait for each other", []time.Duration{1500 * ms, 100 * ms}, 2000 * ms, attempt{2000 * ms, true}},
		{"a near server is frozen", []time.Duration{2 * ms}, frozen, attempt{1002 * ms, false}},
		{"a distant server is frozen", []time.Duration{1200 * ms}, frozen, attempt{2200 * ms, false}},
		{"a very slow server is frozen", []time.Duration{4500 * ms}, frozen, attempt{ConnectTimeout, false}},
	} {
		synctest.Test(t, func(t *testing.T) {
			due := false
			s := &driver.Server{FaultDue: func() bool { return due }, ConnectTime: new(atomic.Int64)}
			for _, takes := range tt.before {
				connect(t, s, takes)
			}
			due = true
			got := []attempt{connect(t, s, tt.after), connect(t, s, tt.after)} // the first must not lengthen the second
			if diff := cmp.Diff([]attempt{tt.want, tt.want}, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tt.name, diff)
			}
		})
	}
}
