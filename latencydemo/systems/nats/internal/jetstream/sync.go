package jetstream

import (
	"time"

	"felix/latencydemo/driver"
)

// SyncPeriod implements driver.Syncer.
func (Driver) SyncPeriod(t *driver.Trial) time.Duration {
	period, err := time.ParseDuration(t.Set[setSyncInterval])
	if err != nil || t.Assumed(setSyncInterval) || !anyStream(t, setStorage, "file") { // always is no duration
		return 0
	}
	return period
}
