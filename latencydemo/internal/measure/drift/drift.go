// Package drift judges how the figures of a long run go: the server's memory and load, the latency and the rate. It tells a rise that
// lasts from a warm-up, a sawtooth and a cache that fills. It only computes: all its times are ns since the first measured publish.
package drift

import (
	"math"
	"slices"
	"sort"
	"time"

	"felix/internal/judge/causes"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
)

// Run is what is known of a run.
type Run struct {
	Case      *runrecord.Case
	LoadEndNs int64
	Untimed   bool // the clocks of publishers and subscribers differ too much for latencies
	Turns     bool // the publishers rest while other trials run
	CutShort  bool // the load has not lasted as long as planned, or not yet

	Intervals  []measure.Interval
	IntervalNs int64
	Joined     func(first, end int) measure.Interval // returns Intervals[first:end] as one

	Samples  []store.Sample // of the machine
	OfServer []store.Sample // the same, unless Reported
	Reported bool           // the server has told its figures itself
	Store    Store
	Heaps    []Heap        // of all nodes, or none
	Restarts []causes.Span // the outages in which the server may have restarted
}

type span = causes.Span

// Judge returns the growth of a run, and the figures that drift. The growth is nil if the run is too short.
func Judge(r *Run) (growth *runrecord.Growth, drifts []runrecord.Drift) {
	growth, drifts = judgeWhole(r)
	if lives := r.lives(); growth != nil && lives != nil {
		drifts = r.judgeLives(lives, growth)
	}
	return growth, drifts
}

// judgeWhole is Judge for a server that has not restarted.
func judgeWhole(r *Run) (growth *runrecord.Growth, drifts []runrecord.Drift) {
	const lastMessage = time.Second // is due this much before the end of a slow load
	if max(r.LoadEndNs, r.plannedEnd()) < int64(runrecord.MinGrowthTime-lastMessage) {
		return nil, nil
	}
	c, bins := r.Case, r.bins()
	judge := func(f *figure, points curve) runrecord.Trend {
		trend, rise := f.judge(points)
		if trend.Course == runrecord.CourseGrows {
			drifts = append(drifts, r.driftOf(f, rise))
		}
		return trend
	}
	growth = &runrecord.Growth{}
	// More than a second's messages wait for subscribers that the case holds back.
	heldBack := workload.Has(&c.Case, workload.PausedSubscribers) || c.LeavesUnread() && slices.Max(r.unread()) > max(1, c.Rate)
	if c.HasLatencyTrend() {
		points := r.curveOf(bins, r.latency)
		trend := runrecord.Trend{Course: runrecord.CourseNotJudged, Doubt: r.obstacle(bins, points, heldBack)}
		if trend.Doubt == "" {
			trend = r.asFarAsSeen(judge(latency, points), bins, points)
		}
		setEnds(&trend, points)
		growth.Latency = &trend
	}
	if onPurpose := heldBack || c.Load == workload.LoadBurst || r.Turns && c.MeasuresThroughput(); !onPurpose {
		if points := r.curveOf(bins, r.rate); c.Load != workload.LoadOpen && r.obstacle(bins, points, false) == "" {
			judge(rate, points.negated())
		}
		if points := r.curveOf(bins, r.serverCPU); r.obstacle(bins, points, false) == "" {
			judge(serverCPU, points)
		}
	}
	if rise := r.judgeMemory(bins, growth); growth.Memory.Course == runrecord.CourseGrows {
		d := r.driftOf(memory, rise)
		d.Reported = d.Reported || growth.Memory.OfHeap
		drifts = append(drifts, d)
	}
	return growth, drifts
}

// plannedEnd returns the end of a load that may finish with a rest, and otherwise 0.
func (r *Run) plannedEnd() int64 {
	if !workload.Has(&r.Case.Case, workload.CyclingRate) || r.CutShort {
		return 0
	}
	return min(optional.OrZero(r.Case.DurationNs), r.LoadEndNs+int64(r.Case.Shape().Cycle()))
}

// bins cuts the load into short stretches of equal length. Each has whole cycles of a rate profile, so that its waves do not show.
func (r *Run) bins() (bins []span) {
	const (
		mostBins        = 300
		leastDeliveries = 40 // for a median
	)
	end := r.LoadEndNs
	length := max(int64(time.Second), end/mostBins, r.IntervalNs)
	if rate := r.Case.Rate; rate > 0 {
		length = max(length, min(end/fewestBins, int64(leastDeliveries/rate*float64(time.Second))))
	}
	if cycle := int64(r.Case.Shape().Cycle()); cycle > 0 {
		end, length = max(end, r.plannedEnd()), (length+cycle-1)/cycle*cycle
	}
	const missingShare = 50 // the last bin may lack one part in so many
	for from := int64(0); from+length-length/missingShare <= end; from += length {
		bins = append(bins, span{From: from, To: from + length})
	}
	return bins
}

// obstacle says why a figure cannot be judged, or returns "". planned says that the case changes this figure on purpose.
func (r *Run) obstacle(bins []span, points curve, planned bool) runrecord.Doubt {
	switch {
	case planned || r.Case.ChangesByDesign():
		return runrecord.DoubtPlanned
	case len(bins) < fewestBins && workload.Has(&r.Case.Case, workload.CyclingRate):
		return runrecord.DoubtFewCycles
	case len(points) < fewestBins || points.longestGap(bins[len(bins)-1].To) > float64(r.LoadEndNs)/3:
		return runrecord.DoubtUnseen
	}
	return ""
}

// asFarAsSeen withdraws the trend of a curve whose end was not seen. A drift stays proved, but nothing bounds it.
func (r *Run) asFarAsSeen(t runrecord.Trend, bins []span, points curve) runrecord.Trend {
	if r.Turns || !points.endsUnseen(bins[len(bins)-1].To) {
		return t
	}
	if t.Doubt = runrecord.DoubtUnseen; t.Course != runrecord.CourseGrows {
		t = runrecord.Trend{Course: runrecord.CourseNotJudged, Doubt: t.Doubt}
	}
	return t
}

// curveOf returns a figure in each bin in which it is known.
func (r *Run) curveOf(bins []span, in func(span) float64) (points curve) {
	for _, bin := range bins {
		if value := in(bin); optional.Finite(value) {
			points = append(points, point{at: float64(bin.From+bin.To) / 2, value: value, machine: machineIn(during(r.Samples, bin))})
		}
	}
	return points
}

func (r *Run) driftOf(f *figure, s rise) runrecord.Drift {
	d := runrecord.Drift{Of: f.of, SinceNs: int64(s.since), UntilNs: r.LoadEndNs, From: s.from, To: s.to, PerMinute: s.slope * minute}
	if f == rate {
		d.From, d.To, d.PerMinute = -d.From, -d.To, -d.PerMinute
	}
	d.Reported = r.Reported && (f == serverCPU || f == memory)
	return d
}

// joined returns the intervals of s as one, and its length.
func (r *Run) joined(s span) (iv measure.Interval, lengthNs int64) {
	each := r.IntervalNs
	nearest := func(at int64) int64 { return (at - (r.Intervals[0].AtNs - each) + each/2) / each }
	first, end := max(0, nearest(s.From)), min(int64(len(r.Intervals)), nearest(s.To))
	if first >= end {
		return iv, 0
	}
	return r.Joined(int(first), int(end)), (end - first) * each
}

func (r *Run) latency(s span) float64 {
	if r.Untimed {
		return math.NaN()
	}
	joined, _ := r.joined(s)
	return optional.OrNaN(joined.P50Ns)
}

func (r *Run) rate(s span) float64 {
	joined, length := r.joined(s)
	return float64(joined.Delivered) / time.Duration(length).Seconds()
}

func (r *Run) serverCPU(s span) float64 {
	var used, length float64
	for _, sample := range during(r.OfServer, s) {
		if sample.ServerCPUNs != nil {
			used, length = used+float64(*sample.ServerCPUNs), length+float64(sample.Ns)
		}
	}
	return used / length
}

// during returns the samples that end within s.
func during(samples []store.Sample, s span) []store.Sample {
	after := func(at int64) int {
		return sort.Search(len(samples), func(i int) bool { return samples[i].AtNs > at })
	}
	return samples[after(s.From):after(s.To)]
}
