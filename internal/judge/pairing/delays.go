package pairing

import (
	"felix/internal/judge/compare"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// ClientDelays names the side whose client has delayed a percentile. The zero value means neither.
type ClientDelays struct {
	Side  string // Base or Head
	Pairs int    // in which only that side has the percentile obscured
}

// ClientDelaysIn finds the delays that are not the bench's, although they were in its process. Felix's client runs there, so one
// trial cannot tell a stall of the client from one of the bench or the machine. Valid pairs can, because those hit both sides alike.
//
// One side alone must have the delays in most pairs, or a test of the typical pair would not see them, and would pass.
func ClientDelaysIn(pairs []*Pair, m runrecord.Metric) ClientDelays {
	const level = compare.Alpha // it raises no alarm: it only lets the usual test see the pairs
	base, head := ClientDelays{Side: Base}, ClientDelays{Side: Head}
	for _, p := range pairs {
		switch inBase, inHead := m.Obscured(p.Base) != nil, m.Obscured(p.Head) != nil; {
		case inBase == inHead || !p.ComparesClients():
		case inBase:
			base.Pairs++
		default:
			head.Pairs++
		}
	}
	fewer, more := base, head
	if fewer.Pairs > more.Pairs {
		fewer, more = more, fewer
	}
	if 2*more.Pairs <= len(pairs) || stat.BinomialCDF(fewer.Pairs, fewer.Pairs+more.Pairs, 0.5) > level {
		return ClientDelays{}
	}
	return more
}

// Found reports whether either side has such delays.
func (d ClientDelays) Found() bool { return d.Pairs > 0 }

// ComparesClients reports whether each side has brought its own client, and the bench has done the same work for both.
func (p *Pair) ComparesClients() bool {
	return !HasSeparateServer(p.Base) && !HasSeparateServer(p.Head) && p.Base.Case.Key == p.Head.Case.Key
}

// HasSeparateServer reports whether the server of a trial is another program than the latencydemo with the clients.
func HasSeparateServer(r *runrecord.Record) bool {
	return r.Case.System != workload.SystemFelix || r.BenchBuild != nil || r.Case.Topology == workload.TopologyExternal
}
