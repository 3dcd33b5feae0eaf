//go:build !linux

package alarm

import (
	"os"
	"time"
)

// newKernelTimer returns nil, because timerfd is specific to Linux. New then falls back to a time.Timer.
func newKernelTimer() *os.File { return nil }

// setKernelTimer is never called on this system.
func setKernelTimer(*os.File, time.Duration) {}

// awaitKernelTimer is never called on this system.
func awaitKernelTimer(*os.File) {}
