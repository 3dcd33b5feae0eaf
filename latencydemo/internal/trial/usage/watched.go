package usage

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"time"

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

// lookupTimeout is how long Find waits for the addresses of a name.
const lookupTimeout = 5 * time.Second

// Find looks up the process that owns the server socket at addr. network is "udp" or "tcp".
func (w *WatchedProcess) Find(network, addr string) {
	hostname, service, err := net.SplitHostPort(addr)
	if err != nil {
		w.lookupErr = err
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	port, err := net.DefaultResolver.LookupPort(ctx, network, service)
	if err != nil {
		w.lookupErr = err
		return
	}
	var ips []netip.Addr
	ips, w.lookupErr = net.DefaultResolver.LookupNetIP(ctx, "ip", hostname)
	for _, ip := range ips { // localhost may have two addresses, and the server only one
		if w.PID, w.lookupErr = host.SocketOwner(network, netip.AddrPortFrom(ip.Unmap(), uint16(port))); w.lookupErr == nil {
			return
		}
	}
}

// Forget makes Result report the usage as unknown, for the given reason.
func (w *WatchedProcess) Forget(why error) { w.PID, w.lookupErr = 0, why }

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

// HandOver keeps the usage of a process that is about to be killed. Result adds it to the usage of the process that PID
// names by then, since the start of that one.
func (w *WatchedProcess) HandOver() {
	if last, err := host.UsageOf(w.PID); err == nil {
		w.atMark = w.atMark.Sub(last)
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
