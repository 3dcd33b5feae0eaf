//go:build !linux

package sched

import "errors"

// Background does nothing on this system.
type Background struct{}

// GoToBackground always returns an error on this system.
func GoToBackground() (*Background, error) { return nil, errors.ErrUnsupported }

// Begin does nothing on this system.
func (*Background) Begin() {}

// End does nothing on this system.
func (*Background) End() {}
