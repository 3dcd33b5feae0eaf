package redis

import (
	"testing"
	"time"

	"felix/latencydemo/driver"
)

func TestSyncPeriod(t *testing.T) {
	for _, tt := range []struct {
		appendOnly, fsync string
		assumed           []string
		want              time.Duration
	}{
		{"yes", "everysec", nil, time.Second},
		{"yes", "everysec", []string{setAppendFsync}, 0},
		{"no", "everysec", nil, 0},
		{"yes", "always", nil, 0},
	} {
		trial := &driver.Trial{Set: map[string]string{setAppendOnly: tt.appendOnly, setAppendFsync: tt.fsync}, Unconfirmed: tt.assumed}
		if got := (streams{}).SyncPeriod(trial); got != tt.want {
			t.Errorf("%+v: %v", tt, got)
		}
	}
}
