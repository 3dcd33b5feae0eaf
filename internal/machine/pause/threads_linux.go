package pause

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"felix/internal/machine/procfs"
)

// threadWaits tells how long the threads of this process have been runnable but waiting for a CPU. It keeps their files open, and
// reads them with raw calls, because an ordinary one wakes the runtime's monitor thread. It allocates only for a new thread: in a
// broker's process, its garbage would count as the broker's.
type threadWaits struct {
	dir     int    // /proc/self/task; negative if it cannot be opened
	links   uint32 // of dir, which has one for each thread
	threads map[string]*threadWait
	most    int       // threads that are watched
	known   bool      // the kernel keeps these statistics
	text    [100]byte // of the file that was read last
}

type threadWait struct {
	file   int
	waited time.Duration
}

func openThreadWaits(most int) *threadWaits {
	dir, err := unix.Open("/proc/self/task", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		dir = -1
	}
	return &threadWaits{dir: dir, most: most, threads: map[string]*threadWait{}}
}

// sinceLastCall returns how long the threads have waited for a CPU. It returns zeros if the kernel does not tell.
func (w *threadWaits) sinceLastCall() (all waits) {
	w.openNewThreads()
	for id, t := range w.threads {
		n, _, errno := unix.RawSyscall6(unix.SYS_PREAD64, uintptr(t.file), uintptr(unsafe.Pointer(&w.text)), uintptr(len(w.text)), 0, 0, 0)
		if errno != 0 { // the thread has ended
			_ = unix.Close(t.file)
			delete(w.threads, id)
			w.links = 0 // another may have taken its place
			continue
		}
		times := procfs.ParseThreadTimes(unsafe.String(&w.text[0], n))
		w.known = w.known || times.RunNs > 0 // a kernel without them shows zeros
		waited := time.Duration(max(0, times.RunQueueNs))
		all.add(waited - t.waited)
		t.waited = waited
	}
	return all
}

// read replaces the totals with those of the live threads, and reports whether the kernel tells them.
func (w *threadWaits) read(totals waitTotals) (known bool) {
	w.sinceLastCall()
	clear(totals)
	for id, t := range w.threads {
		totals[id] = t.waited
	}
	return w.known
}

func (w *threadWaits) openNewThreads() {
	var stat unix.Statx_t
	var emptyPath byte
	_, _, errno := unix.RawSyscall6(unix.SYS_STATX, uintptr(w.dir), uintptr(unsafe.Pointer(&emptyPath)), unix.AT_EMPTY_PATH,
		unix.STATX_NLINK, uintptr(unsafe.Pointer(&stat)), 0)
	if errno == 0 && stat.Nlink == w.links {
		return
	}
	w.links = stat.Nlink
	if _, err := unix.Seek(w.dir, 0, unix.SEEK_SET); err != nil {
		return
	}
	for _, id := range entryNames(w.dir) {
		if w.threads[id] != nil || len(w.threads) == w.most {
			continue
		}
		if file, err := unix.Openat(w.dir, id+"/schedstat", unix.O_RDONLY|unix.O_CLOEXEC, 0); err == nil {
			w.threads[id] = &threadWait{file: file}
		}
	}
}

func (w *threadWaits) close() {
	for _, t := range w.threads {
		_ = unix.Close(t.file) // nothing was written
	}
	_ = unix.Close(w.dir)
}
