package drift

import (
	"cmp"
	"slices"
	"sort"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/latencydemo/internal/measure"
)

// A server that restarts begins anew, so over the whole run its leak would look like a sawtooth. Each of its lives is judged as a run
// of its own, and the worst one counts.

// lives returns the parts of the load between the restarts, or nil if there was none.
func (r *Run) lives() (lives []span) {
	breaks := slices.Clone(r.Restarts)
	for _, s := range r.OfServer {
		if s.ServerState == store.ServerGone {
			breaks = append(breaks, span{From: s.AtNs - s.Ns, To: s.AtNs})
		}
	}
	if len(breaks) == 0 {
		return nil
	}
	slices.SortFunc(breaks, func(a, b span) int { return cmp.Compare(a.From, b.From) })
	var from int64
	for _, b := range append(breaks, span{From: r.LoadEndNs}) {
		lives, from = append(lives, span{From: from, To: max(from, min(b.From, r.LoadEndNs))}), max(from, b.To)
	}
	return lives
}

// part returns one life as a run, whose times count from its start.
func (r *Run) part(life span) *Run {
	after := func(at int64) int {
		return sort.Search(len(r.Intervals), func(i int) bool { return r.Intervals[i].AtNs > at })
	}
	shifted := func(all []store.Sample) []store.Sample {
		samples := slices.Clone(during(all, life))
		for i := range samples {
			samples[i].AtNs -= life.From
		}
		return samples
	}
	part, skipped := *r, after(life.From)
	part.LoadEndNs, part.CutShort = life.Length(), true
	part.Samples, part.OfServer = shifted(r.Samples), shifted(r.OfServer)
	part.Intervals = slices.Clone(r.Intervals[skipped:after(life.To)])
	for i := range part.Intervals {
		part.Intervals[i].AtNs -= life.From
	}
	part.Heaps = slices.Clone(r.Heaps)
	for i, h := range r.Heaps {
		part.Heaps[i].Series = h.Series.CountedFrom(life.From)
	}
	part.Joined = func(first, end int) measure.Interval { return r.Joined(skipped+first, skipped+end) }
	return &part
}

// judgeLives corrects the growth of a whole run, and returns the steepest drift of each figure.
func (r *Run) judgeLives(lives []span, whole *runrecord.Growth) (drifts []runrecord.Drift) {
	var memory, latency worstLife
	for _, life := range lives {
		part := r.part(life)
		if len(part.Intervals) == 0 {
			continue
		}
		growth, found := judgeWhole(part)
		if growth == nil {
			continue
		}
		if latency.add(growth.Latency, life); memory.add(&growth.Memory, life) {
			whole.StoredBytes, whole.FileBytes = growth.StoredBytes, growth.FileBytes
		}
		for _, d := range found {
			d.SinceNs, d.UntilNs = d.SinceNs+life.From, d.UntilNs+life.From
			if i := slices.IndexFunc(drifts, func(other runrecord.Drift) bool { return other.Of == d.Of }); i < 0 {
				drifts = append(drifts, d)
			} else if d.PerMinute/drifts[i].PerMinute > 1 {
				drifts[i] = d
			}
		}
	}
	var uptime int64
	for _, life := range lives {
		uptime += life.Length()
	}
	memory.replace(&whole.Memory, uptime)
	if whole.Latency != nil {
		latency.replace(whole.Latency, uptime)
	}
	return drifts
}

// worstLife finds the life in which a figure has proved the most growth or, if none has, has ruled out the least.
type worstLife struct {
	trend    *runrecord.Trend
	most     float64 // of all slopes
	judgedNs int64
	unseen   bool // the figure is unknown for too much of the latest life
}

// add reports whether t is the worst so far.
func (w *worstLife) add(t *runrecord.Trend, life span) (worst bool) {
	w.unseen = t != nil && t.Doubt == runrecord.DoubtUnseen
	if t == nil || t.Slope == nil {
		return false
	}
	w.judgedNs, w.most = w.judgedNs+life.Length(), max(w.most, t.Slope.Most)
	worst = w.trend == nil ||
		cmp.Or(cmp.Compare(max(0, t.Slope.Least), max(0, w.trend.Slope.Least)), cmp.Compare(t.Slope.Most, w.trend.Slope.Most)) > 0
	if worst {
		w.trend = t
	}
	return worst
}

// replace acquits the server only if most of its uptime was judged, and its end was seen.
func (w *worstLife) replace(whole *runrecord.Trend, uptime int64) {
	switch {
	case w.trend != nil && (w.trend.Slope.Least > 0 || 3*w.judgedNs >= 2*uptime && !w.unseen):
		*whole = *w.trend
		whole.Slope.Most, whole.OfOneLife = w.most, true
	case whole.Slope != nil:
		whole.Course, whole.Doubt, whole.Slope, whole.Parts = runrecord.CourseNotJudged, runrecord.DoubtRestart, nil, 0
	}
}
