package main

import (
	"fmt"
	"syscall"
)

func mountTmpfs(dir string, bytes int64) error {
	return syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d", bytes))
}

// unmount does not wait for open files. A process that a parallel test starts holds ours between its fork and its exec.
func unmount(dir string) error { return syscall.Unmount(dir, syscall.MNT_DETACH) }
