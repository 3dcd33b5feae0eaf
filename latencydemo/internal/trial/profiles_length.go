package trial

import (
	"fmt"
	"time"

	"felix/internal/machine/cputime"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/runplan"
)

// profileWatch keeps a measurement going until the server's CPU profile has enough samples. See runplan.Spec.FillsProfile.
// A nil profileWatch keeps none going.
type profileWatch struct {
	count func() (samples int64, growing bool)

	samples  int64
	over     bool
	nextLook time.Duration // 0 until the measurement would have ended otherwise
}

// holds reports whether a measurement that could end must go on.
func (w *profileWatch) holds(elapsed time.Duration) bool {
	const lookEvery = 500 * time.Millisecond // counting reads files
	if w == nil || w.over {
		return false
	}
	if elapsed >= w.nextLook {
		var growing bool
		w.samples, growing = w.count()
		w.nextLook, w.over = elapsed+lookEvery, !growing || w.samples >= cputime.EnoughSamples
	}
	w.over = w.over || elapsed >= runsize.MaxProfiledTime
	return !w.over
}

func (w *profileWatch) isHolding() bool { return w != nil && w.nextLook > 0 && !w.over }

// awaited says what a measurement waits for that the watch holds.
func (w *profileWatch) awaited() string {
	return fmt.Sprintf("%d samples of the server's profile (%d so far)", cputime.EnoughSamples, w.samples)
}

// share estimates how much is done of a measurement that the watch holds.
func (w *profileWatch) share(elapsed time.Duration) float64 {
	return max(fraction(w.samples, cputime.EnoughSamples), fraction(elapsed, runsize.MaxProfiledTime))
}

// latencyHook ends a latency run whose publishers go beyond their usual limits for a profile.
func latencyHook(l *load) hook {
	if l.profile == nil {
		return hook{}
	}
	return hook{follow: func(p *polled) bool { return l.profile.latencyOver(l.plan, p.pub.Published, p.reached) }}
}

func (w *profileWatch) latencyOver(p *runplan.Plan, published int64, reached runsize.RunProgress) bool {
	if shareDone(p.MeasureLimits(), published, reached.Elapsed) < 1 || reached.Elapsed < runsize.MinLatencyTime {
		return false
	}
	most := p.Sizes.MaxDeliveries
	return most != workload.DefaultMaxDeliveries && reached.Deliveries >= most || !w.holds(reached.Elapsed)
}
