// Package threads runs a server on one thread while it is small and more threads would not help, and otherwise on all.
//
// A message passes through several goroutines of quic-go and Felix. If Go has an idle thread, each hand-over wakes it, which takes
// longer than the work itself.
package threads

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/machine/host"
)

// Use tells how a process has used its threads since it began to adapt them.
type Use struct {
	Limit    int   `json:"limit"` // GOMAXPROCS when it uses all
	OneNs    int64 `json:"one_ns"`
	AllNs    int64 `json:"all_ns"`
	Switches int64 `json:"switches"`
}

// Since returns the use after an earlier one. Either may be nil.
func (u *Use) Since(before *Use) *Use {
	if u == nil || before == nil {
		return u
	}
	return &Use{Limit: u.Limit, OneNs: u.OneNs - before.OneNs, AllNs: u.AllNs - before.AllNs, Switches: u.Switches - before.Switches}
}

// process is global, as GOMAXPROCS is.
var process struct {
	sync.Mutex
	adapts, all bool
	use         Use
	countedAt   time.Time
	borrowers   int
	borrowed    bool // since the last reading
}

// Size counts what makes a piece of a server's work long, and how much work it has had.
type Size struct {
	Clients int // open connections, and their subscriptions

	// Messages counts those that it has received so far. Without them, nothing shows that more threads make a server slower.
	Messages uint64
}

var handshakes atomic.Int64

// NoteHandshake tells that a client is connecting. A storm of them gets all threads while it lasts.
func NoteHandshake() { handshakes.Add(1) }

// Borrow gives the process all threads for a long piece of work that is no part of its load, such as an admin page. They go back
// soon after the call of done.
func Borrow() (done func()) {
	addBorrowers(1)
	useAll(true)
	return func() { addBorrowers(-1) }
}

func addBorrowers(n int) {
	process.Lock()
	defer process.Unlock()
	process.borrowers, process.borrowed = process.borrowers+n, true
}

// takeBorrowed reports whether the threads were borrowed since its last call.
func takeBorrowed() (borrowed bool) {
	process.Lock()
	defer process.Unlock()
	borrowed, process.borrowed = process.borrowed, process.borrowers > 0
	return borrowed
}

// Current returns the use so far, or nil if the process does not adapt its threads.
func Current() *Use {
	process.Lock()
	defer process.Unlock()
	if !process.adapts {
		return nil
	}
	count()
	return new(process.use)
}

// count brings process.use up to date. The caller holds the lock.
func count() {
	now, spent := time.Now(), &process.use.OneNs
	if process.all {
		spent = &process.use.AllNs
	}
	*spent += int64(now.Sub(process.countedAt))
	process.countedAt = now
}

// Adapt changes GOMAXPROCS with the present load and clients of the servers in this process, until stop is called, which restores
// Go's own choice. It does nothing if the variable GOMAXPROCS is set, if there is only one CPU, or if the process adapts already.
func Adapt(servers ...func() Size) (stop func()) {
	process.Lock()
	defer process.Unlock()
	if noCPUTime := host.OwnCPUNs() == 0; process.adapts || noCPUTime || os.Getenv("GOMAXPROCS") != "" || runtime.GOMAXPROCS(0) == 1 {
		return func() {}
	}
	process.adapts, process.all, process.countedAt, process.use = true, false, time.Now(), Use{Limit: runtime.GOMAXPROCS(1)}
	quit := make(chan struct{})
	go govern(servers, quit)
	return sync.OnceFunc(func() {
		quit <- struct{}{}
		process.Lock()
		defer process.Unlock()
		process.adapts = false
		runtime.SetDefaultGOMAXPROCS()
	})
}

func govern(servers []func() Size, quit <-chan struct{}) {
	var g governor
	m, timer := newMeter(servers), time.NewTimer(interval)
	for {
		select {
		case <-quit:
			return
		case <-timer.C:
		}
		r := m.read()
		useAll(g.needsAll(r))
		if r.isLarge() {
			timer.Reset(largeInterval)
		} else {
			timer.Reset(interval) // a ticker would follow a late reading with a short one
		}
	}
}

func useAll(all bool) {
	process.Lock()
	defer process.Unlock()
	if all = all || process.borrowers > 0; all == process.all || !process.adapts {
		return
	}
	count()
	process.all = all
	process.use.Switches++
	if all {
		runtime.SetDefaultGOMAXPROCS() // which follows the limit of the cgroup
		process.use.Limit = runtime.GOMAXPROCS(0)
	} else {
		runtime.GOMAXPROCS(1)
	}
}
