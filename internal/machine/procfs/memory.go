package procfs

import (
	"io/fs"
	"path"
	"strconv"
	"strings"
)

// MemoryRoom says how far a process can grow before the kernel kills something for lack of memory.
type MemoryRoom struct {
	Size, Free int64 // in bytes; cached files count as free
	ByCgroup   bool  // the limit is that of a container or a service, and not the machine's memory
}

// MemoryRoomOf returns the tightest of the limits that apply to a process.
func MemoryRoomOf(root fs.FS, pid int) (room MemoryRoom, known bool) {
	memberships, err := fs.ReadFile(root, path.Join("proc", strconv.Itoa(pid), "cgroup"))
	machine := namedNumbers(root, "proc/meminfo")
	if _, told := machine["MemAvailable:"]; err != nil || !told {
		return room, false
	}
	room = MemoryRoom{Size: machine["MemTotal:"] << 10, Free: machine["MemAvailable:"] << 10}
	for _, g := range cgroupsOf(memberships, "memory") {
		if limited, has := g.memoryRoom(root); has && limited.Free < room.Free {
			room = limited
		}
	}
	return room, true
}

func (g cgroup) memoryRoom(root fs.FS) (room MemoryRoom, limited bool) {
	dir, limitFile, usageFile, prefix := path.Join(CgroupMount, "memory", g.path), "memory.limit_in_bytes", "memory.usage_in_bytes", "total_"
	if g.version2 {
		dir, limitFile, usageFile, prefix = path.Join(CgroupMount, g.path), "memory.max", "memory.current", ""
	}
	number := func(file string) (int64, bool) {
		text, _ := fs.ReadFile(root, path.Join(dir, file))                  // a missing file holds no number either
		n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 62) // v1 writes nearly 2^63 for no limit, and v2 "max"
		return n, err == nil
	}
	if room.Size, limited = number(limitFile); !limited {
		return room, false
	}
	used, _ := number(usageFile)
	stat := namedNumbers(root, path.Join(dir, "memory.stat"))
	reclaimable := stat[prefix+"active_file"] + stat[prefix+"inactive_file"] + stat["slab_reclaimable"]
	return MemoryRoom{Size: room.Size, Free: room.Size - used + reclaimable, ByCgroup: true}, true
}

// namedNumbers reads a file whose lines begin with a name and a number. It returns none for a file that cannot be read.
func namedNumbers(root fs.FS, file string) map[string]int64 {
	numbers := map[string]int64{}
	text, _ := fs.ReadFile(root, file)
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) >= 2 {
			numbers[fields[0]], _ = strconv.ParseInt(fields[1], 10, 64)
		}
	}
	return numbers
}
