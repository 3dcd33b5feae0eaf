//go:build !unix

package session

// WriteInBackground does nothing: on this system, terminals do not stop background processes.
func WriteInBackground() {}

// isNoSpace always returns false: a full disk is not recognised by its error code on this system.
func isNoSpace(error) bool { return false }

// freeSpace reports that the free disk space is unknown.
func freeSpace(string) (bytes uint64, known bool) { return 0, false }
