//go:build unix

package session

import (
	"errors"
	"os/signal"
	"syscall"
)

// This file holds the package's Unix system calls, for terminals and disk space.

// WriteInBackground lets this process and its children write to a terminal from a background
// process group, which is where Process.Run puts a benchmark. On a terminal set to "stty tostop",
// such a write raises SIGTTOU, which would suspend the benchmark for ever at its first output.
func WriteInBackground() { signal.Ignore(syscall.SIGTTOU) }

// isNoSpace reports whether err means that the disk is full or the user's quota is exhausted.
func isNoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
