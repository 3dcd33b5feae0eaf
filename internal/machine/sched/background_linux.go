package sched

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Background lets a process compute beside a measurement. The lowest priority alone does not: a thread that is given its share
// runs until the kernel's next tick, which can be 4 or 10 ms away, and a thread that has just woken may wait for that. So while
// the process works, it keeps to one processor, on which a thread of the usual priority wakes every chooseEvery. Each time, the
// kernel chooses anew who runs there. A nil Background does nothing.
type Background struct {
	allowed []int
	begun   chan struct{}

	mu    sync.Mutex   // held while tasks changes
	tasks atomic.Int32 // that are being worked on
}

const chooseEvery = 50 * time.Microsecond

// GoToBackground gives this process the lowest priority, for good.
func GoToBackground() (*Background, error) {
	allowed, err := Affinity()
	if err != nil {
		return nil, err
	}
	const workerCollectorAndWaker = 3
	runtime.GOMAXPROCS(workerCollectorAndWaker)
	b, waker := &Background{allowed: allowed, begun: make(chan struct{}, 1)}, make(chan int)
	go func() {
		runtime.LockOSThread() // the runtime starts no other thread from this one, so none inherits its priority
		waker <- unix.Gettid()
		b.keepWaking()
	}()
	return b, lowerPriorityExcept(<-waker)
}

func (b *Background) keepWaking() {
	for range b.begun {
		for b.tasks.Load() > 0 {
			nap()
		}
	}
}

// nap keeps its place in the runtime, which the slow threads would have to give back. The collector can stop the caller only at a
// call, and would wait for ever if there were none.
//
//go:noinline
func nap() {
	pause := unix.NsecToTimespec(int64(chooseEvery))
	_, _, _ = unix.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&pause)), 0, 0)
}

// Begin announces a task, and End its end. Tasks may overlap.
func (b *Background) Begin() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.tasks.Add(1) > 1 {
		return
	}
	var cpu uint32 // the kernel has just chosen it, as one with room
	if _, _, errno := unix.RawSyscall(unix.SYS_GETCPU, uintptr(unsafe.Pointer(&cpu)), 0, 0); errno == 0 {
		_ = SetAffinity([]int{int(cpu)}) // the task is done all the same
	}
	select {
	case b.begun <- struct{}{}:
	default:
	}
}

// End follows each Begin.
func (b *Background) End() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.tasks.Add(-1) == 0 {
		_ = SetAffinity(b.allowed) // otherwise the next task has the same processor
	}
}
