package trial

import (
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// storingFlow simulates a system that takes a steady flow, up to a limit, and a subscriber with a top speed.
type storingFlow struct {
	*steadyFlow
	holds, readsPerSec float64 // messages

	phase    role.BacklogPhase
	read     float64
	lastPoll time.Duration
}

func (f *storingFlow) Enter(phase role.BacklogPhase) { f.phase = phase }

func (f *storingFlow) Progress() role.Progress {
	published := f.published()
	taken := min(float64(published), f.holds)
	if f.phase != role.Filling {
		f.read = max(f.read, min(taken-float64(f.behind), f.read+f.readsPerSec*(f.since()-f.lastPoll).Seconds()))
	}
	f.lastPoll = f.since()
	read := role.SubscriberProgress{Measured: int64(f.read), Bytes: int64(f.read) * f.messageBytes}
	return role.Progress{Published: published, TakenBytes: int64(taken) * f.messageBytes, Subs: []role.SubscriberProgress{read}}
}

// 60 MB are stored at 1 MB/s, in a pause of twelve idle timeouts, after 3 s without one.
func TestBacklogPhases(t *testing.T) {
	const all = math.MaxInt64
	for _, tt := range []struct {
		why          string
		holds, reads float64
		behind       int64
		catchUp, end float64 // seconds
		finding      string
	}{
		{"99 % of it at 4 - 1 MB/s", all, 4000, 0, 19.8, 82.8, ""},
		{"the usual lag is no backlog", all, 4000, 1000, 19.52, 81.52, ""},
		{"slowly, but with 1 % every 6 s", all, 1100, 0, 594, 657, ""},
		{"as fast as the publishers", all, 1000, 0, 0, 73.04, "backlog-not-drained"},
		{"a full store", 30_000, 4000, 0, 0, 133.04, "backlog-not-stored"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &storingFlow{steadyFlow: &steadyFlow{perSec: 1000, behind: tt.behind}, holds: tt.holds, readsPerSec: tt.reads}
			x := flowLoad(t, workload.Case{Payload: 1000, Rate: 1000}, runplan.Sizes{}, f.steadyFlow)
			x.plan.Case.Backlog, x.sides.subs, x.sides.pubs, x.log.MeasureStart = 60e6, f, f, x.now()
			x.measure(t.Context())

			near := func(got, want float64) bool { return math.Abs(got-want) < 0.1 }
			finding, _, _ := strings.Cut(x.result().Backlog.Finding.Text, ":")
			if end := f.since().Seconds(); !near(end, tt.end) || finding != tt.finding || len(x.log.Findings.Reasons().Texts()) > 0 {
				t.Errorf("%s: ended after %.2f s with %q and %q, want %.2f s and %q", tt.why, end, x.result().Backlog.Finding.Text, x.log.Findings.Reasons().Texts(), tt.end, tt.finding)
			}
			if f.phase != role.Draining {
				t.Errorf("%s: the subscriber is left in phase %d", tt.why, f.phase)
			}
			b := x.result().Backlog.Result
			if (b.CatchUpNs == nil) != (tt.finding != "") {
				t.Fatalf("%s: %+v", tt.why, b)
			}
			if b.CatchUpNs != nil && !near(float64(*b.CatchUpNs)/1e9, tt.catchUp) {
				t.Errorf("%s: caught up in %v, want %.2f s", tt.why, time.Duration(*b.CatchUpNs), tt.catchUp)
			}
			if b.ResumedAtNs != nil && (b.StoredBytes < 60e6 || !near(*b.DrainBytesPerSec/1e4, tt.reads/10)) {
				t.Errorf("%s: stored %d bytes, drained %.0f B/s", tt.why, b.StoredBytes, *b.DrainBytesPerSec)
			}
		})
	}
}

// A subscriber reaches the newest message after 1 s. What it has skipped is dropped, unless another member of its group is still reading.
func TestBacklogWithSkippedMessages(t *testing.T) {
	const size = 1_000_000
	for name, tt := range map[string]struct {
		lateBytesPerSec, missing int64
		catchUp                  time.Duration
	}{"dropped": {0, size / 2, time.Second}, "overtaken": {size / 10, 0, 5900 * time.Millisecond}} {
		w := control.NewBacklogWatch(&runplan.Plan{Spec: runplan.Spec{
			Case: workload.Case{Payload: 1000, Rate: 1000, Backlog: size}, Sizes: runplan.Sizes{IdleTimeout: time.Second},
		}})
		const resumed = time.Minute
		w.Update(control.BacklogSample{At: resumed - time.Second})
		w.Update(control.BacklogSample{At: resumed, Lag: size})
		for since := time.Second; !w.Over; since += 100 * time.Millisecond {
			skipped := size/2 - tt.lateBytesPerSec*(since-time.Second).Milliseconds()/1000
			w.Update(control.BacklogSample{At: resumed + since, Lag: skipped, Skipped: skipped})
		}
		if b := w.Result; b.CatchUpNs == nil || time.Duration(*b.CatchUpNs) != tt.catchUp || b.MissingBytes != tt.missing {
			t.Errorf("%s: %+v, %q; want to catch up in %v without %d bytes", name, b, w.Finding.Text, tt.catchUp, tt.missing)
		}
	}
}

func TestBacklogNeedsSubscribersThatKeepUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &storingFlow{steadyFlow: &steadyFlow{perSec: 1000}, holds: math.MaxInt64, readsPerSec: 100}
		x := flowLoad(t, workload.Case{Payload: 1000, Rate: 1000}, runplan.Sizes{Duration: 10 * time.Second}, f.steadyFlow)
		x.plan.Case.Backlog, x.sides.subs, x.sides.pubs, x.log.MeasureStart = 1e6, f, f, x.now()
		x.measure(t.Context())
		if !strings.HasPrefix(x.result().Backlog.Finding.Text, "backlog-too-small") || f.since() != 10*time.Second {
			t.Errorf("%q after %v", x.result().Backlog.Finding.Text, f.since())
		}
	})
}
