package usage

import (
	"fmt"
	"net/netip"

	"felix/internal/host"
	"felix/internal/host/sched"
	"felix/latencydemo/internal/trial/role"
)

// WatchedProcess measures the CPU time and memory of a local server that does not report them itself, by asking the kernel. Call
// find first, mark at the end of the warm-up, and result at the end of the trial.
type WatchedProcess struct {
	PID       int        // 0 if the process was not found, or mark could not read its usage
	lookupErr error      // why the process or its usage is unavailable
	atMark    host.Usage // usage at the time of mark
}

// Find looks up the process that owns the server socket at addr. network is "udp" or "tcp".
func (w *WatchedProcess) Find(network, addr string) {
	remote, err := netip.ParseAddrPort(addr)
	if err != nil {
		w.lookupErr = err
		return
	}
	w.PID, w.lookupErr = host.SocketOwner(network, remote)
}

// Mark records the current usage as the baseline for result.
func (w *WatchedProcess) Mark() {
	if w.PID == 0 {
		return
	}
	var err error
	w.atMark, err = host.UsageOf(w.PID)
	if err != nil {
		w.PID = 0 // without a baseline, result must not report a usage
		w.lookupErr = err
	}
}

// CPUs returns the processors that the process may use, or nil if they are unknown.
func (w *WatchedProcess) CPUs() []int {
	if w.PID == 0 {
		return nil
	}
	cpus, _ := sched.AffinityOf(w.PID)
	return cpus
}

// Result returns the resource usage of the process since mark. If the usage is unavailable, the result has a warning instead.
// hint is appended to that warning, to tell the user how to obtain the figures.
func (w *WatchedProcess) Result(hint string) role.ProcessResult {
	r := role.ProcessResult{Name: "broker", Pid: w.PID, FromOutside: true}
	if w.PID != 0 {
		now, err := host.UsageOf(w.PID)
		if err == nil {
			r.Usage = now.Sub(w.atMark)
			r.CPUs = w.CPUs()
			return r
		}
		w.lookupErr = err
	}
	if w.lookupErr != nil {
		r.Warn = []string{fmt.Sprintf("the broker's CPU time is unknown: %v%s", w.lookupErr, hint)}
	}
	return r
}
