//go:build !linux

package broker

// threadID returns 0: thread ids are known only on Linux.
func threadID() int { return 0 }
