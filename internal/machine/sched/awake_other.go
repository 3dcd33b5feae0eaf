//go:build !linux

package sched

import (
	"errors"
	"io"
	"runtime"
	"time"
)

var errAwake = errors.New("processors cannot be kept awake on " + runtime.GOOS)

// DisableIdleHalt always returns an error on this system.
func DisableIdleHalt() (io.Closer, error) { return nil, errAwake }

// WakeTime always returns an error on this system.
func WakeTime([2]int) (time.Duration, error) { return 0, errAwake }
