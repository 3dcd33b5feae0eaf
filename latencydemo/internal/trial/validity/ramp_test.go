package validity

import (
	"math"
	"strings"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/runplan"
)

// Real ramps depend on the machine that runs the test. These are computed, so each has one right answer.
func TestCapacityOfComputedRamps(t *testing.T) {
	never := math.Inf(1)
	for _, tt := range []struct {
		name     string
		limit    float64 // what the system can deliver, in messages/s
		slowFrom float64 // from this rate on, every message takes 10 ms longer
		noise    string
		sparse   bool    // no interval has enough messages for a median
		want     float64 // the capacity of a valid run, to within 10 %
		reason   string
	}{
		{name: "a limit", limit: 1000, slowFrom: never, noise: "quiet", want: 1000},
		{name: "a limit on a busy machine", limit: 1000, slowFrom: never, noise: "contaminated", want: 1000},
		{name: "a system that is slow before its limit", limit: 1000, slowFrom: 400, noise: "quiet", want: 400},
		{name: "a busy machine that is slow before the limit", limit: 1000, slowFrom: 400, noise: "contaminated", reason: "busy machine"},
		{name: "slow at the end, without a limit", limit: never, slowFrom: 2000, noise: "quiet", reason: "followed until the end"},
		{name: "no limit", limit: never, slowFrom: never, noise: "quiet", reason: "followed until the end"},
		{name: "slow from the start", limit: 1000, slowFrom: 0, noise: "quiet", reason: "late from the start"},
		{name: "too few messages", limit: never, slowFrom: never, noise: "quiet", sparse: true, reason: "followed until the end"},
		{name: "too few messages, and behind", limit: 100, slowFrom: never, noise: "quiet", sparse: true, reason: "late from the start"},
	} {
		x := &judgement{Plan: &runplan.Plan{}}
		x.Case = workload.Case{Rate: 300, Ramp: workload.Ramp(time.Second), Fanout: 1, Batch: 1, Publishers: 1}
		series := computeRamp(x, tt.limit, tt.slowFrom)
		r := &runrecord.Record{Host: runrecord.Host{Noise: &runrecord.Noise{Grade: tt.noise}}}
		for at, i := range series {
			if tt.sparse {
				series[at].P50Ns = nil
			}
			r.Intervals = append(r.Intervals, runrecord.Interval{AtNs: i.AtNs, Delivered: int64(i.Delivered)})
		}
		x.verdict.Capacity = x.findCapacity(series)
		x.judgeCapacity(r)

		got, reasons := runrecord.CapacityMsgsPerSec.Value(x.verdict.Onto(r)), strings.Join(x.verdict.Findings.Reasons().Texts(), "; ")
		if tt.reason == "" && (reasons != "" || !(math.Abs(got/tt.want-1) < 0.1)) {
			t.Errorf("%s: capacity %.0f, reasons %q; want a valid %.0f", tt.name, got, reasons, tt.want)
		}
		if !strings.Contains(reasons, tt.reason) {
			t.Errorf("%s: capacity %.0f, reasons %q; want %q", tt.name, got, reasons, tt.reason)
		}
	}
}

// The publishers stop in the middle of an interval. What they no longer publish in it does not show that they were too slow.
func TestWhenARampIsGeneratorBound(t *testing.T) {
	for _, tt := range []struct {
		published []uint64 // in intervals of 100 ms, in each of which 100 messages are due
		tooSlow   bool
	}{
		{[]uint64{100, 100, 100, 100, 1, 0}, false},
		{[]uint64{100, 100, 60, 60, 1, 0}, true},
	} {
		x := &judgement{Plan: &runplan.Plan{}}
		x.Case = workload.Case{Rate: 1000, Ramp: workload.Ramp(time.Hour)}
		var late []measure.Interval
		for i, n := range tt.published {
			late = append(late, measure.Interval{AtNs: int64(i+1) * int64(100*time.Millisecond), Published: n})
		}
		if x.judgeRamp(late); (len(x.verdict.Findings.Reasons().Texts()) > 0) != tt.tooSlow {
			t.Errorf("%v: reasons %q", tt.published, x.verdict.Findings.Reasons().Texts())
		}
	}
}

// computeRamp returns the intervals of x's ramp through one queue. The ramp ends after 3 s, or when it has fallen behind.
func computeRamp(x *judgement, limit, slowFrom float64) []measure.Interval {
	const step = 50 * time.Millisecond
	var series []measure.Interval
	watch := control.RampWatch{Case: &x.Case}
	queued, total := 0.0, 0.0
	for at := step; at <= 3*time.Second && !x.FellBehind; at += step {
		rate := x.Case.RateAt(at - step/2)
		published := rate * step.Seconds()
		delivered := min(queued+published, limit*step.Seconds())
		queued += published - delivered
		total += delivered
		latency := 100*time.Microsecond + time.Duration(queued/limit*float64(time.Second))
		if rate >= slowFrom {
			latency += 10 * time.Millisecond
		}
		series = append(series, measure.Interval{
			AtNs: int64(at), Published: uint64(published), Delivered: uint64(delivered), P50Ns: new(int64(latency)),
		})
		x.FellBehind = watch.FellBehind(at, int64(total))
	}
	return series
}
