package noise

import (
	"io/fs"
	"math"
	"os"
	"regexp"
	"time"

	"felix/internal/machine/procfs"
)

// The kernel has threads of its own that write pages out, commit journals and complete requests. A server that syncs each message
// keeps them busy for a good part of a CPU. The kernel does not tell for whom they work, so their time is divided by what was written.

// DiskWork is what the whole machine has done for files during the sampling period.
type DiskWork struct {
	ThreadsNs    int64 `json:"threads_ns"`    // CPU time of the kernel's threads that do such work
	WrittenBytes int64 `json:"written_bytes"` // in whole pages, as they became dirty
}

// diskThread matches the kernel's workers, and the threads of file systems, RAID, encryption and the interrupts of disks.
var diskThread = regexp.MustCompile(`^(kworker/|jbd2/|xfs|btrfs|f2fs|txg_|z_|md\d+_raid|dmcrypt|loop\d|irq/\d+-(nvme|ahci|virtio\d+-req))`)

// IsDiskThread reports whether a thread of the kernel with that name may work for those who write files.
func IsDiskThread(name string) bool { return diskThread.MatchString(name) }

// diskReading holds the counters behind DiskWork.
type diskReading struct {
	ticks        map[int]int64 // by process id
	writtenPages int64
}

// readDisk finds no threads where those of the kernel are hidden, as in a container.
func readDisk(root fs.FS) diskReading {
	const kthreadd, parentField = 2, 1
	r := diskReading{ticks: map[int]int64{}}
	if name, _, _ := procfs.ReadStat(root, procDir(kthreadd), parentField); name != "kthreadd" {
		return r
	}
	for _, pid := range listProcesses(root) {
		name, n, err := procfs.ReadStat(root, procDir(pid), parentField, procfs.UtimeField, procfs.StimeField)
		if err == nil && n[0] == kthreadd && IsDiskThread(name) {
			r.ticks[pid] = n[1] + n[2]
		}
	}
	vmstat, _ := fs.ReadFile(root, "proc/vmstat") // without it, nothing counts as written
	r.writtenPages = procfs.NumberAfter(string(vmstat), "\nnr_dirtied ")
	return r
}

func (r diskReading) since(before diskReading) (w DiskWork) {
	for pid, ticks := range r.ticks { // workers come and go, but end only after minutes without work
		w.ThreadsNs += max(0, ticks-before.ticks[pid]) * int64(procfs.CPUTick)
	}
	w.WrittenBytes = max(0, r.writtenPages-before.writtenPages) * int64(os.Getpagesize())
	return w
}

// WrittenBy returns Trial.WrittenBytes for a server on this machine. counted is nil if it belongs to another user. All that is
// written then counts as that of a server which stores its messages.
func WrittenBy(counted *int64, stores bool) int64 {
	switch {
	case counted != nil:
		return *counted
	case stores:
		return math.MaxInt64
	}
	return 0
}

// NsFor returns the part of the threads' time that is due to some of the written bytes. The workers have other jobs too, so a line
// in a log must not account for all of it.
func (w DiskWork) NsFor(bytes int64) int64 {
	const mostPerPage = 500 * time.Microsecond // several times what it takes to sync a single page
	if bytes = min(bytes, w.WrittenBytes); bytes <= 0 {
		return 0
	}
	share := float64(bytes) / float64(w.WrittenBytes)
	return min(int64(share*float64(w.ThreadsNs)), bytes/int64(os.Getpagesize())*int64(mostPerPage))
}
