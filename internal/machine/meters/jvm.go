package meters

import (
	"fmt"
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"
)

// UnknownHeap is the heap of a JVM whose command does not give its size.
const UnknownHeap = math.MaxInt64

// JavaHeapBytes returns how far the heaps of the JVMs among the processes may grow, or 0 if there is none. root is that of the
// file system.
func JavaHeapBytes(root fs.FS, pids []int) (bytes int64) {
	for _, pid := range pids {
		command, _ := fs.ReadFile(root, fmt.Sprintf("proc/%d/cmdline", pid)) // empty if it has ended
		args := strings.Split(string(command), "\x00")
		if path.Base(args[0]) != "java" {
			continue
		}
		heap := int64(UnknownHeap)
		for _, arg := range args {
			if size, ok := strings.CutPrefix(arg, "-Xmx"); ok { // the last one counts
				heap = javaSize(size)
			}
		}
		if heap == UnknownHeap {
			return UnknownHeap
		}
		bytes += heap
	}
	return bytes
}

// javaSize parses a size such as 512m or 1G.
func javaSize(text string) int64 {
	const units, bitsPerUnit = "kmg", 10
	text = strings.ToLower(text)
	digits, shift := strings.TrimRight(text, units), 0
	if unit := text[len(digits):]; unit != "" {
		shift = bitsPerUnit * (1 + strings.Index(units, unit[:1]))
	}
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || n <= 0 || n > 1<<50>>shift {
		return UnknownHeap
	}
	return n << shift
}
