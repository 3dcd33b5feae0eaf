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
			reached.PeakBacklog = meter.peakBacklog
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

func TestAutomaticLengthIsBounded(t *testing.T) {
	for bytesPerSec, want := range map[float64]runsize.Grade{1.4e6: runsize.GradeCapped, 0.1e6: runsize.GradeBufferAbsorbed} {
		got, took := playPlainRun(planFor(t, workload.Case{Payload: 256, Batch: 4}), bytesPerSec)
		if got.Grade != want || took != runsize.MaxAutoTime {
			t.Errorf("%.0f B/s: %s after %v, want %s after %v", bytesPerSec, got.Grade, took, want, runsize.MaxAutoTime)
		}
	}
}

func TestLongFloodSaysSoEarly(t *testing.T) {
	for perSec, want := range map[int64][]time.Duration{5_000: {3 * time.Second}, 25_000: nil} {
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
