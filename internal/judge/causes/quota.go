package causes

import (
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// These rules are about a server that is held back from outside, or holds our clients back on purpose.

const (
	stoppedAdvice = "finding what stops it: a debugger or tracer, a script that sends SIGSTOP, or a paused container"
	quotaAdvice   = "a higher quota, or a cpuset in its place"
)

func stopped(res result, share float64) *evidence {
	if !res.explains(share) {
		return nil
	}
	return seen("a signal, a debugger or a cgroup holds it for %s of the time", percent(share)).saying(stoppedAdvice)
}

func announcedQuota(res result, share float64, setting string) *evidence {
	if !res.explains(share) {
		return nil
	}
	return seen("the server throttles our clients for %s of the time", percent(share)).saying("raising " + setting)
}

// ServerQuota returns how the kernel has enforced a CPU quota of the server in the whole run. ok is false unless it had to.
func ServerQuota(r *runrecord.Record) (q runrecord.Throttling, ok bool) {
	q = optional.OrZero(optional.OrZero(r.ServerSet).Throttling)
	return q, q.Periods > 0
}

// quota is a limit of a cgroup on the CPU time.
type quota struct {
	runrecord.Throttling
	whose string
}

// bindingQuota returns the CPU quota, of the server or of the bench on any machine, that has stopped threads for longest in the
// whole run. The kernel sums that time over the CPUs, so a few short stops of many threads can make it long. So it counts only if
// most of the quota was used.
func bindingQuota(r *runrecord.Record) (q quota) {
	consider := func(whose string, of runrecord.Throttling, usedNs int64) {
		if of.Ns > q.Ns && ratio(usedNs, r.Rates.WindowNs) >= most*of.LimitCores {
			q = quota{of, whose}
		}
	}
	if ofServer, ok := ServerQuota(r); ok {
		consider("the server's", ofServer, r.ServerSet.CPUNs)
	}
	for index := range max(1, len(r.Machines)) {
		consider("the bench's", optional.OrZero(hostAt(r, index).Throttling), runNsOn(r.Activity, index))
	}
	return q
}

func cpuQuota(res result, throttled float64, q quota) *evidence {
	// A quota can set the median even of a closed loop, in which a stop holds up only the batch under way.
	stopsMostBatches := throttled >= most && res.perSec(q.Periods) >= most*res.batchesPerSec && res.medianNs >= float64(LongWait)
	if !res.explains(throttled) && !stopsMostBatches {
		return nil
	}
	return seen("%s cgroup may use %.3g CPUs, and was throttled in %d periods", q.whose, q.LimitCores, q.Periods).saying(quotaAdvice)
}
