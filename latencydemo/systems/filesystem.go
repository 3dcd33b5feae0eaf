package systems

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// inMemory reports whether a file system of this type keeps its files in memory, so that syncing them does nothing.
func inMemory(fileSystem string) bool { return fileSystem == "tmpfs" || fileSystem == "ramfs" }

// pathInProcess returns the name under which this process finds an absolute path of another, which may run in a container.
// It works only on Linux.
func pathInProcess(pid int, path string) string { return fmt.Sprintf("/proc/%d/root%s", pid, path) }

// fileSystemOfOpenFile is fileSystemOf for a file that the process has open and whose path contains part. It works only on
// Linux.
func fileSystemOfOpenFile(pid int, part string) string {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // fails only for a malformed pattern
	for _, link := range links {
		if path, err := os.Readlink(link); err == nil && strings.Contains(path, part) {
			return fileSystemOf(link)
		}
	}
	return ""
}
