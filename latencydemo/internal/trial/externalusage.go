package trial

import (
	"fmt"
	"net/netip"

	"felix/internal/host"
)

// watchedProcess measures the CPU time and memory of a local server that does not report them itself, by asking the kernel. Call
// find first, mark at the end of the warm-up, and result at the end of the trial.
type watchedProcess struct {
	pid       int        // 0 if the process was not found, or mark could not read its usage
	lookupErr error      // why the process or its usage is unavailable
	atMark    host.Usage // usage at the time of mark
}

// find looks up the process that owns the server socket at addr. network is "udp" or "tcp".
func (w *watchedProcess) find(network, addr string) {
	remote, err := netip.ParseAddrPort(addr)
	if err != nil {
		w.lookupErr = err
		return
	}
	w.pid, w.lookupErr = host.SocketOwner(network, remote)
}

// mark records the current usage as the baseline for result.
func (w *watchedProcess) mark() {
	if w.pid == 0 {
		return
	}
	var err error
	w.atMark, err = host.UsageOf(w.pid)
	if err != nil {
		w.pid = 0 // without a baseline, result must not report a usage
		w.lookupErr = err
	}
}

// cpus returns the processors that the process may use, or nil if they are unknown.
func (w *watchedProcess) cpus() []int {
	if w.pid == 0 {
		return nil
	}
	cpus, _ := host.AffinityOf(w.pid)
	return cpus
}

// result returns the resource usage of the process since mark. If the usage is unavailable, the result has a warning instead.
// hint is appended to that warning, to tell the user how to obtain the figures.
func (w *watchedProcess) result(hint string) processResult {
	r := processResult{Name: "broker", Pid: w.pid, FromOutside: true}
	if w.pid != 0 {
		now, err := host.UsageOf(w.pid)
		if err == nil {
			r.Usage = now.Sub(w.atMark)
			r.CPUs = w.cpus()
			return r
		}
		w.lookupErr = err
	}
	if w.lookupErr != nil {
		r.Warn = []string{fmt.Sprintf("the broker's CPU time is unknown: %v%s", w.lookupErr, hint)}
	}
	return r
}
