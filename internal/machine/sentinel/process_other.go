//go:build !linux

package sentinel

import (
	"errors"
	"io"
)

// Process cannot exist on this system.
type Process struct{}

// Start always returns an error on this system.
func Start([]string, Plan) (*Process, error) { return nil, errors.ErrUnsupported }

func (*Process) PID() int       { return 0 }
func (*Process) Take() Readings { return Readings{} }
func (*Process) LetHalt()       {}
func (*Process) Stop()          {}

// Main always returns an error on this system.
func Main(string, io.Reader, io.Writer) error { return errors.ErrUnsupported }
