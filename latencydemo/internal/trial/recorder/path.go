package recorder

import (
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
)

// recordPath adds the ends of a path with what was seen there, and has the path judged.
func (j *job) recordPath(r *runrecord.Record) {
	if j.Description.Path == nil {
		return
	}
	r.Path = new(*j.Description.Path)
	if r.Nodes != nil {
		r.Nodes.Subscribers = r.Path.Far.Nodes
	}
	r.Path.Others = r.Counts.Others
	if r.Counts.Missing() > 0 {
		r.Path.Near.Holds, r.Path.Far.Holds = heldAt(j.NearSearches), heldAt(j.Searches)
	}
	j.JudgePath(r, warmupLedger(j).Lost)
}

// heldAt sums up the searches at one end, or returns nil if there are none.
func heldAt(searches map[string]*measure.Search) *runrecord.Holding {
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
