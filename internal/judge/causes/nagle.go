package causes

import (
	"iter"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// With Nagle's algorithm, a server holds a small write back until its last one is acknowledged, and Linux delays that ACK by
// 40 ms and up to a tick of its timer.
const (
	DelayedACKFrom = 39 * time.Millisecond
	delayedACKTo   = 51 * time.Millisecond
)

func atDelayedACK(d time.Duration) bool { return d >= DelayedACKFrom && d < delayedACKTo }

// ShareAtDelayedACK takes times in ns, each with its count. It returns the share of them that are those of a delayed ACK, or 0 unless
// they gather there. A queue or a pause gives as many that are somewhat shorter or longer.
func ShareAtDelayedACK(counts iter.Seq2[int64, int64]) float64 {
	const (
		width      = delayedACKTo - DelayedACKFrom
		leastShare = 0.01 // it sets the p99
		contrast   = 5
	)
	var all, within, beside int64
	for ns, n := range counts {
		all += n
		if d := time.Duration(ns); atDelayedACK(d) {
			within += n
		} else if atDelayedACK(d-width) || atDelayedACK(d+width) {
			beside += n
		}
	}
	if within < runrecord.MinSamplesBeyond || within < contrast*beside || ratio(within, all) < leastShare {
		return 0
	}
	return ratio(within, all)
}

const nagleAdvice = "TCP_NODELAY in the server and in any proxy"

// nagle names less than a segment that lies unsent for most of a latency, although no window holds it. Bytes also lie unsent while
// the path is down, which raises their mean and leaves the median latency alone.
func nagle(res result, c *workload.Case, conns senders, pathWasDown bool) *evidence {
	if pathWasDown || c.Unpaced() || res.medianNs == 0 {
		return nil
	}
	for _, s := range conns {
		unsentNs := s.timeFor(s.tcp.NotSentMeanBytes)
		free := max(s.byWindow, s.byCongestion) < negligible && !s.loses() && s.queuedNs() == 0
		if s.Role == roleServer && free && s.tcp.NotSentMeanBytes < s.tcp.MSSBytes && unsentNs >= max(float64(ms), most*res.medianNs) {
			return seen("the server's socket holds small writes for %s", duration(min(unsentNs, res.meanNs))).saying(nagleAdvice)
		}
	}
	return nil
}

// nagleOutOfSight goes by the times alone. They also fit a server that sleeps for as long, so they count only if nothing else is seen.
func nagleOutOfSight(res result, gathered bool, server program) *evidence {
	if !gathered || !atDelayedACK(time.Duration(res.medianNs)) || server.seen() {
		return nil
	}
	return seen("the latencies gather at %s, the time of a delayed ACK", duration(res.medianNs)).saying(nagleAdvice)
}
