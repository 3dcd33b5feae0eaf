package recorder

import (
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/finalread"
	"felix/latencydemo/internal/measure/stamped"
)

// path returns the ends of a path with what was seen there, or nil, and Evidence.MissingInWarmup.
func (j *job) path(counts *runrecord.Counts) (_ *runrecord.Path, missingInWarmup int64) {
	if j.Description.Path == nil {
		return nil, 0
	}
	p := *j.Description.Path
	p.Others = counts.Others
	if !j.leftUnderWay(stamped.PhaseMeasure) {
		p.Owed = counts.NotAwaited
	}
	if counts.Missing()+p.Owed > 0 {
		p.WaitedNs, p.Near.Dropped, p.Far.Dropped = int64(j.Ends.Waited), j.Ends.NearDropped, j.Ends.FarDropped
		p.Near.Holds, p.Far.Holds = heldAt(j.NearSearches), heldAt(j.Searches)
	}
	return &p, warmupLedger(j).Lost
}

// nodes returns those to which the clients have connected, or nil unless the server was running already.
func (j *job) nodes() *runrecord.Nodes {
	nodes := j.NodesInUse()
	if path := j.Description.Path; path != nil && nodes != nil {
		nodes.Subscribers = path.Far.Nodes
	}
	return nodes
}

// setAsideOwed takes out of the losses of a path what its near end may still hand to the middle.
func setAsideOwed(owed map[string]int64, accounts []measure.SubscriberAccount) {
	for i := range accounts {
		a := &accounts[i]
		if n := min(owed[a.ID], a.Lost, a.Unaccounted); n > 0 {
			a.NotAwaited, a.Lost, a.Unaccounted = n, a.Lost-n, a.Unaccounted-n
			a.Unknown, a.Gone = append(a.Unknown, a.Gone...), nil // only their number is known
		}
	}
}

// heldAt sums up the searches at one end, or returns nil if there are none.
func heldAt(searches map[string]*finalread.Search) *runrecord.Holding {
	if searches == nil {
		return nil
	}
	held := &runrecord.Holding{Exact: true}
	for _, s := range searches {
		held.Deliveries += s.Found()
		held.Exact = held.Exact && (s.Complete || s.Done())
	}
	return held
}
