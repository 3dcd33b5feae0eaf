//go:build !linux

package sched

import (
	"errors"
	"runtime"
	"time"
)

// Timer slack, the amount by which the kernel may delay waking a sleeping thread, is specific to Linux.
var errTimerSlack = errors.New("timer slack is not supported on " + runtime.GOOS)

// TimerSlack always returns an error, because this system has no timer slack.
func TimerSlack() (time.Duration, error) { return 0, errTimerSlack }

// RestartWithTimerSlack always returns an error, because this system has no timer slack.
func RestartWithTimerSlack(time.Duration) error { return errTimerSlack }

// WithTimerSlack only calls start, because this system has no timer slack.
func WithTimerSlack(_ time.Duration, start func() error) error { return start() }
