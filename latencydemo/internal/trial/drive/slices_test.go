package drive

import (
	"context"
	"io"
	"math"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/machine/baton"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/runplan"
)

// slicedArm is one of several trials that share a simulated machine.
type slicedArm struct {
	pipe
	starts   time.Duration // when it is ready
	sizes    runplan.Sizes
	thorough bool    // of the first arm, for all
	restCPU  float64 // the share of a CPU that its server uses all the time; NaN = unknown

	slices      runrecord.Slices
	lead        *runrecord.Lead
	warmupBytes int64
	markedAt    time.Duration
	endedAt     time.Duration
	err         error
}

func (a *slicedArm) rate() float64 {
	return float64(a.delivered[0]-a.warmupBytes) / time.Duration(a.slices.OwnNs).Seconds()
}

func (a *slicedArm) inFlight() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.backlog
}

// run runs the phases of a trial.
func (a *slicedArm) run(ctx context.Context, pubs *publishers, seat *baton.Seat) {
	defer seat.Leave()
	server := func() (int64, bool) { return int64(a.restCPU * float64(time.Since(a.began))), !math.IsNaN(a.restCPU) }
	clients := func() (int64, bool) { // 1 ns for each byte
		a.mu.Lock()
		defer a.mu.Unlock()
		return a.delivered[0], true
	}
	pubs.Attach(&Slicer{Turns: seat, Server: server, Clients: clients})
	time.Sleep(a.starts)
	if _, a.err = pubs.Warmup(ctx); a.err != nil {
		return
	}
	a.warmupBytes, a.markedAt = a.delivered[0], time.Since(a.began)
	pubs.generators[0].sender.Mark()
	_, a.err = pubs.Measure(ctx)
	a.slices, a.lead, a.endedAt = pubs.slicer.result, pubs.leadResult, time.Since(a.began)
}

// share runs the arms in slices, and fails the test if two of them ever have messages in flight at once.
func share(t *testing.T, arms ...*slicedArm) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var lines []io.ReadWriter
		var trials sync.WaitGroup
		for i, a := range arms {
			a.sizes.Turn = runplan.Turn{Number: i + 1, Of: len(arms), Sliced: true}
			lose := a.lose
			a.lose = func(at time.Duration, stream int) bool { // called at each publish, with the lock of a
				for _, other := range arms {
					if other != a && other.err == nil && other.inFlight() > 0 {
						t.Errorf("at %v arm %d published while another had messages in flight", at, i+1)
					}
				}
				return lose != nil && lose(at, stream)
			}
			pubs := a.connect(t, workload.Case{Payload: 1024, Batch: 4}, a.sizes)
			ours, theirs := net.Pipe()
			lines = append(lines, ours)
			trials.Go(func() { a.run(t.Context(), pubs, baton.NewSeat(theirs)) })
		}
		baton.Conductor{Thorough: arms[0].thorough}.Conduct(lines...)
		trials.Wait()
	})
}

func autoArm(rate func(time.Duration) float64) *slicedArm {
	return &slicedArm{pipe: pipe{rate: rate, delay: 100 * time.Microsecond}, sizes: runplan.Sizes{Warmup: -1}}
}

func wantNear(t *testing.T, what string, got, want, tolerance float64) {
	t.Helper()
	if !(math.Abs(got/want-1) <= tolerance) {
		t.Errorf("%s = %.4g, want %.4g within %v %%", what, got, want, 100*tolerance)
	}
}

// Each arm gets its own rate from equally many whole slices, whichever goes first, however late one starts.
func TestSlicesMeasureEachArm(t *testing.T) {
	for _, rates := range [][]float64{{10e6, 10e6}, {10e6, 9e6}, {9e6, 10e6}, {10e6, 2e6, 5e6}} {
		var arms []*slicedArm
		for _, rate := range rates {
			arms = append(arms, autoArm(steady(rate)))
		}
		arms[1].starts = 20 * time.Second // longer than the idle timeout
		share(t, arms...)
		for i, a := range arms {
			if a.err != nil || a.slices.Count != runsize.Slices(0) || a.lead.Limited {
				t.Fatalf("%v, arm %d: %v, %+v, %+v", rates, i+1, a.err, a.slices, a.lead)
			}
			wantNear(t, "rate", a.rate(), rates[i], 0.02)
			if rates[i] == rates[0] { // otherwise the arms may learn of their last deliveries a feedbackPause apart
				wantNear(t, "ratio to the first arm", a.rate()/arms[0].rate(), 1, 0.001)
			}
			if drain := a.slices.OwnNs - int64(a.slices.Count)*int64(runsize.SliceTime); drain <= 0 || drain != a.slices.DrainNs {
				t.Errorf("%v, arm %d: %+v, want whole slices and their drains", rates, i+1, a.slices)
			}
			if a.markedAt < arms[1].starts || a.endedAt != arms[0].endedAt {
				t.Errorf("%v, arm %d measured from %v to %v, want all to end at %v", rates, i+1, a.markedAt, a.endedAt, arms[0].endedAt)
			}
		}
	}
}

// The machine loses a third of its speed during the measurement, which one trial after the other would take for a regression.
func TestSlicesShareTheMachinesSpeed(t *testing.T) {
	machine := func(at time.Duration) float64 {
		if at > 2500*time.Millisecond {
			return 7e6
		}
		return 10e6
	}
	first, second := autoArm(machine), autoArm(machine)
	share(t, first, second)
	wantNear(t, "second/first", second.rate()/first.rate(), 1, 0.03)
	if took := second.endedAt; took > 4*time.Second {
		t.Errorf("the pair took %v, want at most 4 s", took)
	}
}

// A server that starts slowly makes the lead grow. The slices must not spend their time on draining it.
func TestSlicesDrainInTime(t *testing.T) {
	warming := func(at time.Duration) float64 {
		return 10e6 * min(1, 0.02*math.Exp2(float64(at/(250*time.Millisecond))))
	}
	arm := autoArm(warming)
	arm.sizes.WarmupTime = 3 * time.Second
	share(t, arm, autoArm(steady(10e6)))
	wantNear(t, "rate", arm.rate(), 10e6, 0.02)
	if drain := time.Duration(arm.slices.DrainNs) / time.Duration(arm.slices.Count); drain > runsize.SliceTime*5/4 {
		t.Errorf("a slice took %v to drain, with %+v", drain, arm.lead)
	}
}

// An arm that needs long for its last messages pays for that itself, and the other loses nothing.
func TestSliceThatOverruns(t *testing.T) {
	const stall = 4 * time.Second
	once := true
	late, other := autoArm(nil), autoArm(steady(10e6))
	late.pipe.rate = func(at time.Duration) float64 {
		if once && at > time.Second {
			once = false
			return 4096 / stall.Seconds()
		}
		return 10e6
	}
	share(t, late, other)
	if late.err != nil || other.err != nil || time.Duration(late.slices.LongestNs) < stall {
		t.Fatalf("errors %v and %v, slices %+v: want a slice of %v", late.err, other.err, late.slices, stall)
	}
	wantNear(t, "rate of the other", other.rate(), 10e6, 0.02)
	if late.rate() > 2.5e6 {
		t.Errorf("rate of the late arm = %.4g, want a fifth of 10e6", late.rate())
	}
}

// An arm whose messages stop arriving fails alone.
func TestSlicesOutliveAnArm(t *testing.T) {
	broken, other := autoArm(steady(10e6)), autoArm(steady(10e6))
	broken.lose = func(at time.Duration, _ int) bool { return at > time.Second }
	share(t, broken, other)
	if broken.err == nil || other.err != nil || other.slices.Count != runsize.Slices(0) {
		t.Errorf("errors %v and %v after %d slices, want only the first to fail", broken.err, other.err, other.slices.Count)
	}
}

func TestSlicesBeginWhenAllAreWarm(t *testing.T) {
	none, long := autoArm(steady(10e6)), autoArm(steady(10e6))
	none.sizes = runplan.Sizes{Duration: 120 * time.Millisecond}
	long.sizes = runplan.Sizes{Duration: 120 * time.Millisecond, WarmupTime: time.Second}
	share(t, none, long)
	wantNear(t, "the warm-ups' difference", float64(long.warmupBytes-none.warmupBytes), 10e6, 0.07)
	if none.markedAt < time.Second || none.slices.Count != 3 {
		t.Errorf("%d slices from %v on, want 3 after the other's warm-up", none.slices.Count, none.markedAt)
	}
}

// writeBehind is a server of 12 MB/s whose batches pass a buffer that drains at 7 MB/s.
func writeBehind(bufferBytes float64) *slicedArm {
	const batchBytes, fast, drain = 4096, 12e6, 7e6
	a, emptyAt := autoArm(nil), 0.0
	a.pipe.rate = func(now time.Duration) float64 {
		begins := max(now, a.busyUntil).Seconds()
		emptyAt = max(emptyAt, begins) + batchBytes/drain
		return batchBytes / max(batchBytes/fast, emptyAt-bufferBytes/drain-begins)
	}
	return a
}

// Such a buffer drains in the other's slices, so it never fills in the short ones.
func TestLongSliceFillsABuffer(t *testing.T) {
	for _, tt := range []struct {
		bufferBytes float64
		thorough    bool
		want        float64
	}{
		{1e6, false, 7. / 12},
		{5e6, false, 1},                          // fills in a second
		{5e6, true, (12*0.86 + 7*1) / 1.86 / 12}, // after a warm-up of 0.14 s
	} {
		base, head := autoArm(steady(12e6)), writeBehind(tt.bufferBytes)
		base.thorough = tt.thorough
		share(t, base, head)
		wantNear(t, "head/base in short slices", head.rate()/base.rate(), 1, 0.02)
		wantNear(t, "long slice of base", base.slices.LongRateShare, 1, 0.02)
		wantNear(t, "long slice of head", head.slices.LongRateShare, tt.want, 0.03)
		wantNear(t, "CPU time in the long slice of base", base.slices.LongBusyShare, 1, 0.02)
		wantNear(t, "CPU time in the long slice of head", head.slices.LongBusyShare, tt.want, 0.03)
	}
}

func TestSlicesMeasureTheServerAtRest(t *testing.T) {
	busy, unknown := autoArm(steady(10e6)), autoArm(steady(10e6))
	busy.restCPU, unknown.restCPU = 0.25, math.NaN()
	share(t, busy, unknown)
	wantNear(t, "rest of the first", float64(busy.slices.RestNs), float64(unknown.slices.OwnNs), 0.001)
	wantNear(t, "CPU time at rest", float64(*busy.slices.ServerRestCPUNs), 0.25*float64(busy.slices.RestNs), 0.001)
	if ns := unknown.slices.ServerRestCPUNs; ns != nil {
		t.Errorf("CPU time of an unknown server = %d", *ns)
	}
}

// A canary must not catch up on the time of the other arm.
func TestCanaryInSlices(t *testing.T) {
	base, head := autoArm(steady(10e6)), autoArm(steady(10e6))
	head.sizes.Canary.Rate = 8e6 / 1024
	share(t, base, head)
	wantNear(t, "rate of the canary", head.rate(), 8e6, 0.02)
}
