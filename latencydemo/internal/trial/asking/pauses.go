package asking

import (
	"math"
	"slices"

	"felix/internal/judge/bycase/hist"
	"felix/internal/judge/causes"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// A server counts the pauses that it makes for a slow subscriber, whoever publishes. They are ours only if our writes were held.

// WithOwnPauses returns the nodes with no more pauses than the latencies and connections of r bear out. If that is little, the pauses
// were those of other publishers, and the subscriber is not named.
func WithOwnPauses(nodes []runrecord.ReportedNode, r *runrecord.Record) []runrecord.ReportedNode {
	const ofPauses, ofRun = 0.5, 0.1 // to bear out either share is enough
	nodes = slices.Clone(nodes)
	for i := range nodes {
		n := &nodes[i]
		if n.PausedNs == 0 && n.SlowReader == "" {
			continue
		}
		heldNs := publishersHeldNs(r)
		if heldNs == 0 || heldNs < min(ofPauses*float64(n.PausedNs), ofRun*float64(n.Ns)) {
			n.PausedNs, n.SlowReader = 0, ""
		}
		n.PausedNs = min(n.PausedNs, int64(heldNs))
	}
	return nodes
}

// publishersHeldNs returns the most for which the server can have paused our publishers, summed over them.
func publishersHeldNs(r *runrecord.Record) (ns float64) {
	for _, c := range r.Conns {
		if tcp := optional.OrZero(c.TCP); c.Role == "publisher" {
			ns += float64(tcp.RwndLimitedNs + tcp.SndbufLimitedNs)
		}
	}
	// beyond returns twice the time that the samples have taken beyond the way and the shortest pause.
	beyond := func(d *runrecord.Distribution, wayNs int64) float64 {
		if d == nil {
			return 0
		}
		return 2 * float64(d.N) * (hist.CappedMean(d, math.MaxInt64) - hist.CappedMean(d, wayNs+causes.ShortestPause))
	}
	up, down, fanout := r.ShortestRTTNs("publisher"), r.ShortestRTTNs("subscriber"), float64(max(1, r.Case.Fanout))
	l, wayNs := &r.Latency, (up+down)/2
	return max(ns, beyond(l.AckRTT, up), beyond(l.EndToEnd, wayNs)/fanout, beyond(l.OneWay, wayNs)/fanout)
}
