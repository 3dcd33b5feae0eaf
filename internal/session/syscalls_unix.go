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

// freeSpace returns how many bytes this user may still write to the file system of dir.
func freeSpace(dir string) (bytes uint64, known bool) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		return 0, false
	}
	return fs.Bavail * uint64(fs.Bsize), true
}
