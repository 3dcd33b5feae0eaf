package jetstream

import (
	"testing"
	"time"

	"felix/latencydemo/driver"
)

func TestSyncPeriod(t *testing.T) {
	for _, tt := range []struct {
		storage, interval string
		assumed           []string
		want              time.Duration
	}{
		{"file", "500ms", nil, 500 * time.Millisecond},
		{"file", "2m", []string{setSyncInterval}, 0},
		{"file", "always", nil, 0},
		{"memory", "1s", nil, 0},
	} {
		trial := &driver.Trial{Set: map[string]string{setStorage: tt.storage, setSyncInterval: tt.interval}, Unconfirmed: tt.assumed}
		if got := (Driver{}).SyncPeriod(trial); got != tt.want {
			t.Errorf("%+v: %v", tt, got)
		}
	}
}
