//go:build !linux && !darwin

package systems

// fileSystemOf returns "", because the type of a file system is unknown here.
func fileSystemOf(string) string { return "" }
