package procfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
)

// CPUNsByCPU returns the CPU time of a process by the number of the CPU, or nil if it is unknown. It charges
// each thread to the CPU on which it ran last, so it is exact for threads that are pinned to one CPU.
func CPUNsByCPU(pid int) map[int]int64 { return cpuNsByCPU(os.DirFS("/"), pid) }

func cpuNsByCPU(root fs.FS, pid int) map[int]int64 {
	const processorField = 36
	tids, err := ThreadIDs(root, pid)
	if err != nil {
		return nil
	}
	ns := map[int]int64{}
	for _, tid := range tids {
		// An error means that the thread has exited.
		if _, n, err := ReadStat(root, ThreadDir(pid, tid), UtimeField, StimeField, processorField); err == nil {
			user, system, cpu := n[0], n[1], int(n[2])
			ns[cpu] += (user + system) * int64(CPUTick)
		}
	}
	return ns
}

// The fields of a stat file that hold CPU times, in units of CPUTick.
const (
	UtimeField = 11
	StimeField = 12
)

// ReadStat returns the name and the given fields from the stat file of a process or thread. The file looks like
// "42 (my server) S 1 ...". The name may contain spaces, so fields are counted from the last ")".
func ReadStat(root fs.FS, procDir string, indexes ...int) (name string, numbers []int64, err error) {
	const maxBits = 48
	b, err := fs.ReadFile(root, procDir+"/stat")
	if err != nil {
		return "", nil, errors.New(ErrorText(err))
	}
	stat := string(b)
	nameEnd := strings.LastIndexByte(stat, ')')
	fields := strings.Fields(stat[nameEnd+1:])
	if nameEnd < 0 || len(fields) <= slices.Max(indexes) {
		return "", nil, fmt.Errorf("/%s/stat has an unknown format", procDir)
	}
	numbers = make([]int64, len(indexes))
	for i, index := range indexes {
		if numbers[i], err = strconv.ParseInt(fields[index], 10, maxBits); err != nil {
			return "", nil, fmt.Errorf("/%s/stat has an unknown format: %w", procDir, err)
		}
	}
	return stat[strings.IndexByte(stat, '(')+1 : nameEnd], numbers, nil
}

// PeakMemory returns the peak resident memory of a process in bytes, or nil if unknown.
func PeakMemory(root fs.FS, procDir string) *int64 {
	status, _ := fs.ReadFile(root, procDir+"/status") // empty after an error
	if n, ok := ParseKiB(status, "VmHWM"); ok {
		return new(int64(n))
	}
	return nil
}

// UserOf returns the effective user id of a process.
func UserOf(root fs.FS, pid int) (uid int, known bool) {
	status, _ := fs.ReadFile(root, fmt.Sprintf("proc/%d/status", pid)) // empty after an error
	_, ids, _ := strings.Cut(string(status), "\nUid:")
	var realUID int
	_, err := fmt.Sscan(ids, &realUID, &uid)
	return uid, err == nil
}
