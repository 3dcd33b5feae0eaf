package service

import (
	"runtime/debug"
	"sync"
	"time"
)

// memoryLimitInterval is how often the memory limit is recomputed. Between updates the limit may be too
// low, which costs extra garbage collection but never makes an allocation fail.
const memoryLimitInterval = time.Second

// startMemoryLimit sets the Go runtime's memory limit to limit(), immediately and then every
// memoryLimitInterval. Calling restore stops the updates and restores the previous limit.
func startMemoryLimit(limit func() int64) (restore func()) {
	previous := debug.SetMemoryLimit(limit())
	quit := make(chan struct{})
	var updater sync.WaitGroup
	updater.Go(func() {
		tick := time.Tick(memoryLimitInterval)
		for {
			select {
			case <-tick:
				debug.SetMemoryLimit(limit())
			case <-quit:
				return
			}
		}
	})
	return func() {
		close(quit)
		updater.Wait()
		debug.SetMemoryLimit(previous)
	}
}
