// Package disk finds out which file system holds the files of a server, and so whether a sync reaches a disk.
package disk

import "fmt"

// InMemory reports whether a file system of this type keeps its files in memory, so that syncing them does nothing.
func InMemory(fileSystem string) bool { return fileSystem == "tmpfs" || fileSystem == "ramfs" }

// PathInProcess returns the name under which this process finds an absolute path of another, which may run in a container.
// It works only on Linux.
func PathInProcess(pid int, path string) string { return fmt.Sprintf("/proc/%d/root%s", pid, path) }

// FileSystemOfOpenFile is FileSystemOf for a file that the process has open and whose path contains part. It works only on
// Linux.
func FileSystemOfOpenFile(pid int, part string) string {
	link, _ := openFile(pid, part)
	return FileSystemOf(link)
}
