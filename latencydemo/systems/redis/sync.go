package redis

import (
	"time"

	"felix/latencydemo/driver"
)

// SyncPeriod implements driver.Syncer.
func (streams) SyncPeriod(t *driver.Trial) time.Duration {
	if t.Set[setAppendOnly] != "yes" || t.Set[setAppendFsync] != "everysec" || t.Assumed(setAppendOnly, setAppendFsync) {
		return 0
	}
	return time.Second
}
