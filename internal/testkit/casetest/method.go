package casetest

import "felix/internal/record/runrecord"

// WithLoops makes a latency trial one that ran with the busy loops of a method. Greedy ones triple its p99.
func WithLoops(r *runrecord.Record, method runrecord.Method) {
	r.Method, r.Host.AwakeBy = method, new(runrecord.AwakeByLoops)
	if d := r.Latency.EndToEnd; method == runrecord.MethodGreedyLoops {
		d.P99Ns = new(3 * *d.P99Ns)
	}
}
