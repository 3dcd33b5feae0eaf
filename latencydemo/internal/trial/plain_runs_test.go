package trial

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/cli/failures"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/presets"
)

// plainOutcome is what the bench makes of a run whose length it has chosen.
type plainOutcome struct {
	Grade            runsize.Grade
	Unsteady, Climbs bool
}

// playPlainRun runs the rules of length and steadiness against a model of a server that moves so many bytes a second, in or out.
// It gives publishes twice their share until every buffer of the plan, or the lead, is full.
func playPlainRun(p *runplan.Plan, bytesPerSec float64) (plainOutcome, time.Duration) {
	c, sizing := &p.Case, p.WithAllStreams(p.Sizing(nil))
	fanout, size := int64(c.Fanout), int64(c.MessageBytes())
	perPoll := int64(bytesPerSec * role.PollEvery.Seconds())
	room := p.FelixBuffers(sizing.WindowBytes).Total()
	if sizing.Saturating {
		room = max(perPoll/(1+fanout), 2*p.LargestBatchBytes())
	}
	meter, watch := newSizeMeter(p, sizing.WindowBytes), control.LengthWatch{Sizing: sizing}
	flow, subs := measure.Flow{{}}, make([]role.SubscriberProgress, fanout)
	var published, arrived int64
	for now := role.PollEvery; ; now += role.PollEvery {
		growth := min(room-(published-arrived), perPoll/(2+fanout))
		passed := (perPoll - growth) / (1 + fanout)
		published, arrived = published+passed+growth, arrived+passed
		for i := range subs {
			subs[i].Bytes = arrived
		}
		flow = append(flow, measure.FlowPoint{At: now, Delivered: arrived * fanout, Backlog: published - arrived})
		reached := meter.update(role.Progress{Published: published / size, PublishedBytes: published}, subs, int64(now))
		if watch.Over(reached, arrived*fanout) {
			var out plainOutcome
			reached.PeakBacklog, reached.Level = meter.peakBacklog, flow.Level(measure.LevelTolerance, 0)
			out.Grade, _ = sizing.Grade(reached)
			_, out.Unsteady = flow.Unsteady(measure.SteadyTolerance)
			_, out.Climbs = flow.Climb(measure.SteadyTolerance)
			return out, reached.Elapsed
		}
	}
}

// A cap of our own ended floods to many subscribers while the buffers were still a large part of them. However full those get,
// a seeded sample of plain commands and every flood of the built-in grids must end without a remark.
func TestPlainRunsEndWithoutRemark(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	oneOf := func(levels ...int) int { return levels[random.IntN(len(levels))] }
	var cells []workload.PlannedCase
	for range 40 {
		c := workload.Case{
			Payload: oneOf(0, 64, 256, 1024, 4096, 16384), Batch: oneOf(1, 4, 16, 64, 256),
			Fanout: oneOf(1, 2, 5, 10, 20), Publishers: oneOf(1, 2, 4, 8),
		}
		if c.Batch == 1 || random.IntN(4) == 0 {
			c.Load = workload.LoadSaturate
		}
		cells = append(cells, workload.PlannedCase{Case: c})
	}
	for _, name := range []string{"latency-matrix", "fast"} {
		grid, err := presets.Grid(name)
		if err != nil {
			t.Fatal(err)
		}
		cells = append(cells, slices.DeleteFunc(grid.Cells, func(c workload.PlannedCase) bool { return !c.Case.MeasuresThroughput() })...)
	}
	for _, cell := range cells {
		spec := runplan.Spec{Case: cell.Case}
		spec.Sizes.SetFrom(cell.Sizes)
		p, err := target.Resolve(spec)
		if err != nil {
			t.Fatal(err)
		}
		got, _ := playPlainRun(p, 200e6)
		if diff := cmp.Diff(plainOutcome{Grade: runsize.GradeSized}, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", p.Case.Key(), diff)
		}
	}
}

// Publishers fill a buffer of any size, faster than the subscriber empties it, and stop at any moment.
func TestNoValidFloodHasMostlyFilledBuffers(t *testing.T) {
	const interval = 100 * time.Millisecond
	random := rand.New(rand.NewPCG(1, 2))
	between := func(low, high float64) float64 { return low * math.Pow(high/low, random.Float64()) }
	sizing, valid := planFor(t, roundRobin).Sizing([]int{2, 2, 2, 2}), 0
	for range 3000 {
		room, passing := between(1e6, 4e9), between(1e6, 1e9)
		filling, seconds := passing*between(0.1, 100), between(0.2, 60)
		var flow measure.Flow
		for at := time.Duration(0); at.Seconds() <= seconds; at += interval {
			flow = append(flow, measure.FlowPoint{At: at, Delivered: int64(passing * at.Seconds()), Backlog: int64(min(room, filling*at.Seconds()))})
		}
		end := flow[len(flow)-1]
		sizing.Given = random.IntN(2) == 0
		grade, _ := sizing.Grade(runsize.RunProgress{
			RunBytes: end.Delivered + end.Backlog, PeakBacklog: end.Backlog, Level: flow.Level(measure.LevelTolerance, 0),
			Elapsed: end.At + time.Duration(float64(end.Backlog)/passing*1e9),
		})
		if grade != runsize.GradeSized {
			continue
		}
		valid++
		if full := end.Backlog == int64(room); end.Backlog > end.Delivered || !full && 3*end.Backlog > end.Delivered {
			t.Fatalf("valid at %+v, with room for %.0f B", end, room)
		}
	}
	if valid < 500 {
		t.Errorf("only %d runs are valid", valid)
	}
}

func TestAutomaticLengthIsBounded(t *testing.T) {
	for bytesPerSec, want := range map[float64]runsize.Grade{0.4e6: runsize.GradeCapped, 0.01e6: runsize.GradeBufferAbsorbed} {
		smallBuffers := workload.Case{
			Payload: 256, Batch: 4, TransportSet: map[string]string{"stream_recv_window": "64KiB"},
			BrokerSet: map[string]string{"subscriber_queue_max_bytes": "64KiB", "subscriber_egress_max_bytes": "64KiB"},
		}
		got, took := playPlainRun(planFor(t, smallBuffers), bytesPerSec)
		if got.Grade != want || took != runsize.MaxAutoTime {
			t.Errorf("%.0f B/s: %s after %v, want %s after %v", bytesPerSec, got.Grade, took, want, runsize.MaxAutoTime)
		}
	}
}

func TestLongFloodSaysSoEarly(t *testing.T) {
	for perSec, want := range map[int64][]time.Duration{1250: {3 * time.Second}, 6250: nil} {
		synctest.Test(t, func(t *testing.T) {
			f := &steadyFlow{perSec: perSec, most: math.MaxInt64}
			x := flowLoad(t, workload.Case{Payload: 1000, Batch: 8}, runplan.Sizes{}, f)
			var told []time.Duration
			x.plan.Overrun = func(failures.Overrun) { told = append(told, f.since().Round(time.Second)) }
			x.measure(t.Context())
			if diff := cmp.Diff(want, told); diff != "" {
				t.Errorf("%d messages/s (-want +got):\n%s", perSec, diff)
			}
		})
	}
}
