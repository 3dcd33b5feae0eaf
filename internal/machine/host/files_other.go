//go:build !linux && !darwin

package host

// openFilesLimit returns 0, because the limit on open files is unknown on this system.
func openFilesLimit() int { return 0 }

// ShareFileLimit does nothing on this system.
func ShareFileLimit() error { return nil }

// FreeSpace is unknown on this system.
func FreeSpace(string) (bytes uint64, known bool) { return 0, false }
