package runrecord

import (
	"math"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/small/optional"
)

// MinGrowthTime is the shortest load of which the growth is recorded. In less, caches and compilers are still warming up.
const MinGrowthTime = 25 * time.Second

// Growth tells how the server's memory and the latency went during a long run, whether or not they drift.
type Growth struct {
	Memory  Trend  `json:"memory"`            // of the server, in bytes
	Latency *Trend `json:"latency,omitempty"` // of the median, in ns; missing if the case has no latency
	// Reported says that the server has told its memory itself.
	Reported bool `json:"reported,omitempty"`
	// FixedHeap says that the server has a heap of a fixed size, as a JVM does. A leak within that shows only with Trend.OfHeap.
	FixedHeap bool `json:"fixed_heap,omitempty"`
	// StoredBytes is the part of the memory's rise that the messages take which the server still holds in memory.
	StoredBytes int64 `json:"stored_bytes,omitempty"`
	// FileBytes is the part of it that lies in pages of files, which the kernel can take back.
	FileBytes int64 `json:"file_bytes,omitempty"`
}

// Trend is how one figure went.
type Trend struct {
	Course Course `json:"course"`          // the shape of the curve
	Doubt  Doubt  `json:"doubt,omitempty"` // why the course is undecided or not judged
	// From is the figure at the start of the load, with nothing subtracted. It is missing if the figure was not seen.
	From  float64 `json:"from,omitempty"`
	To    float64 `json:"to,omitempty"`    // the same at the end
	Ns    int64   `json:"ns,omitempty"`    // the time between the two
	Parts int     `json:"parts,omitempty"` // into how many parts the run was cut to judge the figure
	Slope *Slope  `json:"slope,omitempty"` // missing if the course is not judged
	// OfOneLife says that the server has or may have restarted, and that all this is about the worst stretch without a restart.
	OfOneLife bool `json:"of_one_life,omitempty"`
	// OfHeap says that course and slope are those of the heap after its collections, as the server reports it.
	OfHeap bool `json:"of_heap,omitempty"`
}

// Slope is the growth that lasts until the end of a run, in a minute. That of the memory is without Growth.StoredBytes and
// Growth.FileBytes. All three figures can be 0 or negative.
type Slope struct {
	PerMinute float64 `json:"per_minute"` // the best estimate
	Least     float64 `json:"least"`      // what the run has proved; at most 0 if the rise may yet end
	Most      float64 `json:"most"`       // what it has not ruled out
}

// Course is the shape of a figure's curve.
type Course string

const (
	CourseLevel     Course = "level"      // it does not rise, or by too little for a drift
	CourseSawtooth  Course = "sawtooth"   // it rises and falls back, as with a garbage collector
	CourseLevelsOff Course = "levels-off" // it has risen and then stopped, as with a cache that fills
	CourseGrows     Course = "grows"      // it keeps rising; Record.Drift has it too
	CourseUndecided Course = "undecided"  // it rises, but the run cannot tell whether that lasts
	CourseNotJudged Course = "not-judged"
)

// Doubt says why a run cannot tell whether a figure keeps growing.
type Doubt string

const (
	DoubtShort     Doubt = "short"      // the rise may be a warm-up, a cache that fills, a step or one tooth of a sawtooth
	DoubtHeap      Doubt = "heap"       // the server's heap may still be filling up to its fixed size
	DoubtNative    Doubt = "native"     // the heap has no leak, so it either fills or the rise lies outside it
	DoubtStore     Doubt = "store"      // the messages that the server holds may take that much
	DoubtReturns   Doubt = "returns"    // it only returns to a level that the run has had before
	DoubtMachine   Doubt = "machine"    // it goes with the load of other programs, or with the speed of the machine
	DoubtUnseen    Doubt = "unseen"     // the figure is unknown, at least for a part of the run
	DoubtFewCycles Doubt = "few-cycles" // the load has not repeated often enough
	DoubtRestart   Doubt = "restart"    // the server has not run for long enough without a restart, as far as is known
	DoubtPlanned   Doubt = "planned"    // the case changes the figure on purpose, as with a ramp or a fault
)

// The metrics of growth have a sign, so no ratio compares them. They serve limits.
const (
	RSSGrowth Metric = "rss_growth_bytes_per_min"
	P50Growth Metric = "p50_growth_ns_per_min"
)

// The units of those metrics.
const (
	BytesPerMinute = "B/min"
	NsPerMinute    = "ns/min"
)

const hasASign = "it can be 0 or negative, and so has no ratio"

var growthMetrics = []MetricInfo{
	{
		Metric: RSSGrowth, Kind: GrowthMetric, Label: "rss-growth", PlainName: "growth of the server's memory", Unit: BytesPerMinute,
		Value:      func(r *Record) float64 { return r.memoryTrend().perMinute() },
		Meaningful: func(c *Case) bool { return c.ShowsGrowth() && hasServerProcess(c) && !c.ChangesByDesign() },
		OnlyShown:  true, Exempt: hasASign,
		Export: MetricExport{BenchUnit: "RSS-growth-B/min", Name: "RSS growth", Unit: "MB/min", Divisor: 1e6},
	},
	{
		Metric: P50Growth, Kind: GrowthMetric, Label: "p50-growth", PlainName: "growth of the median latency", Unit: NsPerMinute,
		Value: func(r *Record) float64 { return r.latencyTrend().perMinute() },
		Meaningful: func(c *Case) bool {
			return c.ShowsGrowth() && c.HasLatencyTrend() && !c.ChangesByDesign() && !workload.Has(&c.Case, workload.PlannedPileUp)
		},
		OnlyShown: true, Exempt: hasASign,
		Export: MetricExport{BenchUnit: "p50-growth-ns/min", Name: "p50 growth", Unit: "us/min", Divisor: 1e3},
	},
}

// ShowsGrowth reports whether the case asks for a load of at least MinGrowthTime.
func (c *Case) ShowsGrowth() bool {
	if c.DurationNs != nil {
		return time.Duration(*c.DurationNs) >= MinGrowthTime
	}
	return c.Rate > 0 && float64(optional.OrZero(c.Total))/c.Rate >= MinGrowthTime.Seconds()
}

// ChangesByDesign reports whether the case changes the load or the server for good, so that no growth can be judged.
func (c *Case) ChangesByDesign() bool { return workload.Has(&c.Case, workload.LastingChange) }

// HasLatencyTrend reports whether the case has a latency whose growth means something.
func (c *Case) HasLatencyTrend() bool { return !c.MeasuresThroughput() && !c.RunKind().End.Untimed }

// Trend returns what stands behind a metric of growth. It returns nil for any other metric, and if the record lacks it.
func (m Metric) Trend(r *Record) *Trend {
	switch m {
	case RSSGrowth:
		return r.memoryTrend()
	case P50Growth:
		return r.latencyTrend()
	}
	return nil
}

func (r *Record) memoryTrend() *Trend {
	if r.Growth == nil {
		return nil
	}
	return &r.Growth.Memory
}

func (r *Record) latencyTrend() *Trend { return optional.OrZero(r.Growth).Latency }

func (t *Trend) perMinute() float64 {
	if t == nil || t.Slope == nil {
		return math.NaN()
	}
	return t.Slope.PerMinute
}
