//go:build linux || darwin

package host

import "golang.org/x/sys/unix"

// openFilesLimit returns how many files this process may have open, 0 if unknown.
func openFilesLimit() int {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return 0
	}
	return int(min(limit.Cur, 1<<30)) // clamp, because "unlimited" would overflow an int
}
