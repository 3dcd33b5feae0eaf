//go:build !unix

package session

// WriteInBackground does nothing: on this system, terminals do not stop background processes.
func WriteInBackground() {}

// isNoSpace always returns false: a full disk is not recognised by its error code on this system.
func isNoSpace(error) bool { return false }

// freeSpace reports that the free disk space is unknown.
func freeSpace(string) (bytes uint64, known bool) { return 0, false }

// tryLockFile locks nothing and always succeeds, because this system has no locks that are released when a process exits.
func tryLockFile(string) (release func(), locked bool, err error) { return func() {}, true, nil }
