package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// Space returns the size of the file system that holds path, and how much of it an ordinary user can still write, in bytes.
func Space(path string) (size, free int64, known bool) {
	var fs unix.Statfs_t
	if err := unix.Statfs(path, &fs); err != nil || fs.Blocks == 0 {
		return 0, 0, false
	}
	return int64(fs.Blocks) * int64(fs.Bsize), int64(fs.Bavail) * int64(fs.Bsize), true
}

// DirOfOpenFile returns the PathInProcess of what precedes part in the path of a file that the process has open, or "".
func DirOfOpenFile(pid int, part string) string {
	_, path := openFile(pid, part)
	if dir, _, found := strings.Cut(path, part); found {
		return PathInProcess(pid, dir)
	}
	return ""
}

// openFile returns a link in /proc to a file that the process has open and whose path contains part, and that path.
func openFile(pid int, part string) (link, path string) {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // fails only for a malformed pattern
	for _, link := range links {
		if path, err := os.Readlink(link); err == nil && strings.Contains(path, part) {
			return link, path
		}
	}
	return "", ""
}
