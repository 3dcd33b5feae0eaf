package episode

import (
	"math"
	"slices"
	"time"

	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
)

const (
	// minDriftTime is the shortest time in which a drift is looked for. In less, caches and compilers are still warming up.
	minDriftTime = int64(25 * time.Second)
	// minDriftShare is by how much the highest value must exceed the lowest.
	minDriftShare = 0.2
	driftParts    = measure.TrendSlices
)

// figure is something that can drift.
type figure struct {
	of    runrecord.DriftOf
	falls bool               // when it gets worse
	least float64            // change that is worth a word
	in    func(Span) float64 // NaN if it is unknown
}

// Drifts returns the figures that kept getting worse, in the whole run or else in its last half, quarter and so on.
func Drifts(r *Run) (drifts []runrecord.Drift) {
	c := r.Case
	changesByDesign := c.Ramp > 0 || c.Backlog > 0 || c.Fault.Planned() || c.Load == workload.LoadBurst || c.LeavesUnread()
	if changesByDesign || r.Turns && c.MeasuresThroughput() {
		return nil
	}
	for _, f := range r.figures() {
		const shortestPart = 8 // of the run
		for length := r.LoadEndNs; length >= max(minDriftTime, r.LoadEndNs/shortestPart); length /= 2 {
			if d, ok := f.drift(Span{From: r.LoadEndNs - length, To: r.LoadEndNs}); ok {
				d.Reported = len(r.Reported) > 0 && (d.Of == runrecord.DriftServerCPU || d.Of == runrecord.DriftServerMemory)
				if d.Of != runrecord.DriftServerMemory || !r.storeExplains(d) {
					drifts = append(drifts, d)
				}
				break
			}
		}
	}
	return drifts
}

func (r *Run) figures() (figures []figure) {
	const leastLatency, leastCPU, leastBytes = 50e3, 0.03, 8e6
	if !r.Untimed && !r.Case.MeasuresThroughput() {
		figures = append(figures, figure{runrecord.DriftLatency, false, leastLatency, func(s Span) float64 {
			joined, _ := r.joined(s)
			return optional.OrNaN(joined.P50Ns)
		}})
	}
	if r.Case.Load != workload.LoadOpen {
		figures = append(figures, figure{runrecord.DriftRate, true, 0, func(s Span) float64 {
			joined, length := r.joined(s)
			return float64(joined.Delivered) / time.Duration(length).Seconds()
		}})
	}
	usage := &r.Observed
	if len(r.Reported) > 0 {
		usage = &Observed{Samples: store.AsSamples(r.Reported)}
	}
	return append(figures,
		figure{runrecord.DriftServerCPU, false, leastCPU, func(s Span) float64 { return serverCPU(usage.During(s)) }},
		figure{runrecord.DriftServerMemory, false, leastBytes, func(s Span) float64 { return serverMemory(usage.During(s)) }})
}

// joined returns the whole intervals within s as one, and its length.
func (r *Run) joined(s Span) (iv measure.Interval, lengthNs int64) {
	each, origin := r.Merged.IntervalNs(), r.interval(0).From
	first, end := max(0, (s.From-origin+each-1)/each), min(int64(len(r.Merged.Intervals)), (s.To-origin)/each)
	if first >= end {
		return iv, 0
	}
	return r.Merged.Joined(int(first), int(end)), (end - first) * each
}

func serverCPU(samples []store.Sample) float64 {
	var used, length float64
	for _, sample := range samples {
		if sample.ServerCPUNs != nil {
			used, length = used+float64(*sample.ServerCPUNs), length+float64(sample.Ns)
		}
	}
	return used / length
}

func serverMemory(samples []store.Sample) float64 {
	var bytes []float64
	for _, sample := range samples {
		if sample.ServerRSSBytes != nil {
			bytes = append(bytes, float64(*sample.ServerRSSBytes))
		}
	}
	if len(bytes) == 0 {
		return math.NaN()
	}
	return stat.Median(bytes)
}

// storeExplains reports whether the server's memory has grown by no more than keeping the messages takes.
func (r *Run) storeExplains(d runrecord.Drift) bool {
	const copies, indexBytes = 3, 100 // room for a garbage collector, and for each message's entry
	sent, _ := r.joined(Span{From: d.SinceNs, To: d.UntilNs})
	return r.Stores && d.To-d.From <= copies*float64(sent.PublishedBytes+indexBytes*sent.Published)
}

func (f figure) drift(s Span) (d runrecord.Drift, ok bool) {
	var values [driftParts]float64
	part := s.Length() / driftParts
	for i := range values {
		from := s.From + int64(i)*part
		if values[i] = f.in(Span{From: from, To: from + part}); !optional.Finite(values[i]) {
			return d, false
		}
	}
	rising := values
	if f.falls {
		slices.Reverse(rising[:])
	}
	first, last := rising[0], rising[driftParts-1]
	if last-first <= max(f.least, minDriftShare*first) || !measure.Climbs(rising[:], 1) || !risesThroughout(rising) {
		return d, false
	}
	return runrecord.Drift{
		Of: f.of, SinceNs: s.From, UntilNs: s.To, From: values[0], To: values[driftParts-1],
		PerMinute: medianSlope(values[:]) / time.Duration(part).Minutes(),
	}, true
}

// risesThroughout reports whether each fifth of the values lies well above the one before. Neither a step does that, nor a rise
// that levels off.
func risesThroughout(values [driftParts]float64) bool {
	const fifths, leastShare = driftParts / 2, 0.08 // of the whole rise; an even one has 0.25 in each
	fifth := func(i int) float64 { return values[2*i] + values[2*i+1] }
	rise := fifth(fifths-1) - fifth(0)
	for i := 1; i < fifths; i++ {
		if fifth(i)-fifth(i-1) <= max(0, leastShare*rise) {
			return false
		}
	}
	return true
}

// medianSlope returns the median of the slopes between all pairs of values (the Theil-Sen estimator).
func medianSlope(values []float64) float64 {
	var slopes []float64
	for i, later := range values {
		for k, earlier := range values[:i] {
			slopes = append(slopes, (later-earlier)/float64(i-k))
		}
	}
	return stat.Median(slopes)
}
