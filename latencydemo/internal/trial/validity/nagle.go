package validity

import (
	"felix/internal/judge/causes"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/measure"
)

// judgeNagle warns if the latencies over TCP gather at the time of a delayed ACK.
func (j *judgement) judgeNagle(m *measure.Merged) {
	const longLink = causes.DelayedACKFrom / 4 // a few of its round trips take as long
	if j.Traits.QUIC || j.Traits.OwnServer || j.Case.LatencyKind() != workload.KindLatency || j.Case.Link.RTT >= longLink {
		return
	}
	share, what := causes.ShareAtDelayedACK(m.Network.All()), "messages"
	if twoClocks := j.Learnt != nil && j.Learnt.TwoClocks; share == 0 || twoClocks { // whose difference may be as large
		share, what = causes.ShareAtDelayedACK(m.AckRTT.All()), "acks"
	}
	if share > 0 {
		j.Warn(finding.CodeNagle, "%.0f %% of the %s took 40 to 50 ms. Unless the network is that slow, suspect Nagle's algorithm: "+
			"turn on TCP_NODELAY in the server or its proxy (in Mosquitto, set_tcp_nodelay true)", 100*share, what)
	}
}
