package drift

import (
	"math"
	"slices"
	"sort"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
)

// Store is what a sound server holds in memory.
type Store struct {
	driver.Retention
	Earlier int64 // messages that were published before the measurement
	// HeapBytes is how far the heap of a JVM may grow, or 0 if the server is not known to be one.
	HeapBytes int64
	// For StatisticsTime, the server's statistics of its connections grow by up to StatisticsPerSec bytes a second.
	StatisticsPerSec float64
	StatisticsTime   time.Duration
}

// judgeMemory fills in the memory's part of g. The rise is set if the memory grows.
func (r *Run) judgeMemory(bins []span, g *runrecord.Growth) (found rise) {
	all := r.curveOf(bins, func(s span) float64 { return lowestOf(during(r.OfServer, s), ownBytes) })
	g.Memory = runrecord.Trend{Course: runrecord.CourseNotJudged, Doubt: r.obstacle(bins, all, false)}
	if g.Memory.Doubt == "" {
		found = r.judgeWithoutStore(all, r.fullHeapBytes(), g)
		g.Memory = r.asFarAsSeen(g.Memory, bins, all)
		if g.Memory.Course != runrecord.CourseGrows {
			found = r.judgeHeaps(bins, g)
		}
	}
	if g.Memory.Course == runrecord.CourseGrows && !g.Memory.OfHeap { // let it begin at the RSS of that time, as the time line shows it
		bin := bins[sort.Search(len(bins)-1, func(i int) bool { return float64(bins[i].To) > found.fromAt })]
		rss := lowestOf(during(r.OfServer, bin), func(s *store.Sample) float64 { return optional.OrNaN(s.LowestRSSBytes()) })
		found.from, found.to = rss, rss+found.to-found.from
	}
	seen := slices.DeleteFunc(slices.Clone(during(r.OfServer, span{To: r.LoadEndNs})), func(s store.Sample) bool { return s.ServerRSSBytes == nil })
	if len(seen) > 1 {
		first, last := &seen[0], &seen[len(seen)-1]
		g.Memory.From, g.Memory.To, g.Memory.Ns = float64(*first.ServerRSSBytes), float64(*last.ServerRSSBytes), last.AtNs-first.AtNs
		g.FileBytes = max(0, optional.OrZero(last.ServerFileBytes)-optional.OrZero(first.ServerFileBytes))
		g.StoredBytes = max(0, min(g.StoredBytes, *last.ServerRSSBytes-*first.ServerRSSBytes-g.FileBytes))
		g.Reported, g.FixedHeap = r.Reported, r.fullHeapBytes() > 0
	}
	return found
}

// ownBytes returns the server's lowest memory without the pages of files, or NaN.
func ownBytes(s *store.Sample) float64 {
	return optional.OrNaN(s.LowestRSSBytes()) - float64(optional.OrZero(s.ServerFileBytes))
}

func lowestOf(samples []store.Sample, value func(*store.Sample) float64) float64 {
	lowest := math.Inf(1)
	for i := range samples {
		if v := value(&samples[i]); v < lowest {
			lowest = v
		}
	}
	return lowest
}

// judgeWithoutStore accuses the server only of what remains without the most that its store can take, and acquits it only of what
// remains without the least.
func (r *Run) judgeWithoutStore(all curve, fullHeapBytes float64, g *runrecord.Growth) rise {
	least, most := r.stored(all)
	without := func(stored []float64) curve {
		taken := 0.0 // never more than the memory has risen
		return all.mapped(func(i int, p point) float64 {
			if r.Store.Garbage || i == 0 || stored[i] > stored[i-1] {
				taken = max(0, min(stored[i], p.value-all[0].value))
			}
			return p.value - taken
		})
	}
	rest := without(most)
	trend, found := memory.judge(rest)
	strict := trend
	if !slices.Equal(least, most) {
		var steady rise
		strict, steady = memory.judge(without(least))
		// Subtracting a smooth estimate turns the pauses of a lumpy rise into falls, which hide that it is steady.
		if strict.Course == runrecord.CourseGrows && trend.Course != runrecord.CourseGrows {
			if remains, ok := memory.remainder(steady, rest); ok {
				trend, found = remains.trend(), remains
			}
		}
	}
	trend.Slope.Most = max(trend.Slope.Most, strict.Slope.Most)
	rises := func(t runrecord.Trend) bool {
		return t.Course == runrecord.CourseGrows || t.Course == runrecord.CourseUndecided
	}
	switch {
	case rises(trend) && all.last().value < fullHeapBytes:
		trend.Course, trend.Doubt, trend.Slope.Least = runrecord.CourseUndecided, runrecord.DoubtHeap, min(0, trend.Slope.Least)
	case !rises(trend) && rises(strict):
		trend.Course, trend.Doubt = runrecord.CourseUndecided, strict.Doubt
		if most[len(most)-1]-least[len(least)-1] >= (all.last().value-all[0].value-least[len(least)-1])/2 {
			trend.Doubt = runrecord.DoubtStore
		}
	case !rises(trend) && strict.Course != runrecord.CourseLevel:
		trend.Course = strict.Course
	}
	g.Memory, g.StoredBytes = trend, int64(all.last().value-rest.last().value)
	return found
}

// stored bounds by how much the store has made the memory rise, at each point.
func (r *Run) stored(all curve) (least, most []float64) {
	s, c := &r.Store, r.Case
	copies := float64(1 + workload.RepliesPerMessage(&c.Case))
	room := float64(s.Kept) * float64(c.AllStreams())
	published, unread := r.published(), r.unread()
	at := func(p point) int {
		return min(len(r.Intervals)-1, sort.Search(len(r.Intervals), func(i int) bool { return float64(r.Intervals[i].AtNs) >= p.at }))
	}
	kept := func(p point) float64 { return min(room, float64(s.Earlier)+published[at(p)]) }

	first, full := kept(all[0]), 0
	for i, p := range all {
		if kept(p) > kept(all[full]) {
			full = i
		}
	}
	// Without garbage, the store takes no more once it is full, so what it has taken by then is all.
	each, slack := copies*s.MostBytes, 0.0
	if s.Garbage {
		slack = first * (each - s.LeastBytes)
	} else if full > 0 {
		each = max(s.LeastBytes, min(each, (all[full].value-all[0].value)/(kept(all[full])-first)))
	}
	for _, p := range all {
		added := kept(p) - first
		statistics := s.StatisticsPerSec * min(s.StatisticsTime, time.Duration(p.at)).Seconds()
		least = append(least, added*s.LeastBytes)
		most = append(most, slack+added*each+unread[at(p)]*float64(max(1, c.Fanout))*s.UnreadBytes+statistics)
	}
	return least, most
}

// published returns the messages until the end of each interval.
func (r *Run) published() []float64 {
	sums, sum := make([]float64, len(r.Intervals)), 0.0
	for i := range r.Intervals {
		sum += float64(r.Intervals[i].Published)
		sums[i] = sum
	}
	return sums
}

// unread returns for each interval the messages that have piled up for the slowest subscribers. It never falls, because a server
// seldom gives memory back. A backlog that clears during the load counts only if the case has planned it.
func (r *Run) unread() []float64 {
	backlog := make([]float64, len(r.Intervals))
	planned := workload.Has(&r.Case.Case, workload.PausedSubscribers) || len(r.Case.Stall) > 0
	for i := range r.Intervals {
		backlog[i] = float64(max(0, r.Intervals[i].BacklogBytes)) / float64(r.Case.MessageBytes())
		if i > 0 && (planned || r.Intervals[i].AtNs > r.LoadEndNs) {
			backlog[i] = max(backlog[i], backlog[i-1])
		}
	}
	for i := len(backlog) - 2; i >= 0; i-- {
		backlog[i] = min(backlog[i], backlog[i+1])
	}
	return backlog
}
