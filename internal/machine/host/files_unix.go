//go:build linux || darwin

package host

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// openFilesLimit returns how many files this process may have open, 0 if unknown.
func openFilesLimit() int {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return 0
	}
	return int(min(limit.Cur, 1<<30)) // clamp, because "unlimited" would overflow an int
}

// ShareFileLimit lets future child processes open as many files as this one. Go raises its own limit to the hard limit, but
// gives children the original one, often 1,024, unless the program has set the limit itself.
func ShareFileLimit() error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return err
	}
	return syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)
}

// FreeSpace returns how many bytes this user may still write to the file system of dir.
func FreeSpace(dir string) (bytes uint64, known bool) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil || fs.Blocks == 0 {
		return 0, false
	}
	return fs.Bavail * uint64(fs.Bsize), true
}
