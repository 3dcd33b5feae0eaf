//go:build !linux

package broker

// allowedCPUs returns nil, because shards are pinned only on Linux.
func allowedCPUs() []int { return nil }

// pin does nothing on this platform.
func pin([]int, int) error { return nil }
