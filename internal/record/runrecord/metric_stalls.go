package runrecord

import (
	"math"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/small/optional"
)

// Stalls is the time in a minute for which messages were held up, other than by the bench or the machine. Unlike a percentile, it
// shows a pause however rare that is. Only runs that are long enough for Record.Growth have it.
const Stalls Metric = "stall_ns_per_min"

// MinStall is the least Episode.Weight that counts as a stall. A busy machine has shorter ones all the time.
const MinStall = 50 * time.Millisecond

var stallsMetric = MetricInfo{
	Metric: Stalls, Kind: CostMetric, Label: "stalls", PlainName: "time in stalls", Unit: NsPerMinute, Value: stallsPerMinute,
	Meaningful: func(c *Case) bool {
		return c.Load == workload.LoadOpen && timesSingleMessages(c) && time.Duration(optional.OrZero(c.DurationNs)) >= MinGrowthTime
	},
	OnlyShown: true, Exempt: "it is 0 in a sound run, and so has no ratio",
	Export: MetricExport{BenchUnit: "stall-ns/min", Name: "stalls", Unit: "ms/min", Divisor: 1e6},
}

// AddStall counts an episode that is long enough. One whose cause is unknown may be the server's, as all are with a server elsewhere.
func (t *EpisodeTotals) AddStall(e *Episode) {
	switch ns := e.Weight(); {
	case ns < int64(MinStall) || e.Evidence.Planned != "" || e.Evidence.Sign == SignPlanned:
	case e.Cause == EpisodeBench || e.Cause == EpisodeMachine:
		t.ExcusedStallNs += ns
	default:
		t.StallNs += ns
	}
}

// stallsPerMinute is unknown if the bench or the machine has held messages up for a good part of the run. A stall of the server then
// lies in theirs, or is nothing unusual.
func stallsPerMinute(r *Record) float64 {
	totals := optional.OrZero(r.EpisodeTotals)
	if r.Growth == nil || GoodPart*max(totals.ExcusedStallNs, r.longestOwnLateness()) >= r.Rates.WindowNs {
		return math.NaN()
	}
	return r.perMinute(totals.StallNs)
}

// ExcusedStallsPerMinute is the value of Stalls for the bench and the machine.
func (r *Record) ExcusedStallsPerMinute() float64 {
	return r.perMinute(optional.OrZero(r.EpisodeTotals).ExcusedStallNs)
}

func (r *Record) perMinute(ns int64) float64 {
	return float64(ns) / time.Duration(r.Rates.WindowNs).Minutes()
}

// longestOwnLateness returns for how long the latest process of the bench was late in all, in ns.
func (r *Record) longestOwnLateness() (longest int64) {
	for _, p := range optional.OrZero(r.OwnDelays).Processes {
		var sum int64
		for _, ns := range p.NsByCause {
			sum += ns
		}
		longest = max(longest, sum)
	}
	return longest
}
