package trial

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// failingFlow simulates a server that takes 20 s to restart, and a steady flow that stands still for some periods.
type failingFlow struct {
	*steadyFlow
	stands     [][2]float64 // from and to, in seconds
	oneStuck   [2]float64   // likewise, for one of several publishers
	skipped    int64
	restartErr error

	killedAt time.Duration
	moved    int64
	allMoved int64
}

func (f *failingFlow) Counters(context.Context) (*role.ServerCounts, error) { return nil, nil }

func (f *failingFlow) Restart(ctx context.Context, down time.Duration) error {
	f.killedAt = f.since()
	role.Sleep(ctx, down+20*time.Second)
	return f.restartErr
}

func (f *failingFlow) Progress() role.Progress {
	f.moved++
	for _, period := range f.stands {
		if at := f.since().Seconds(); period[0] <= at && at < period[1] {
			f.moved--
		}
	}
	if at := f.since().Seconds(); at < f.oneStuck[0] || f.oneStuck[1] <= at {
		f.allMoved = f.moved
	}
	subs := []role.SubscriberProgress{{Measured: f.moved, Passed: f.moved + f.skipped}}
	return role.Progress{Published: f.moved, AllSucceededAt: f.allMoved, Subs: subs}
}

// The server is killed at 10 s and is back at 30 s. The idle timeout is 5 s.
func TestFaultEndsTheMeasurement(t *testing.T) {
	for _, tt := range []struct {
		why      string
		flow     failingFlow
		duration time.Duration
		end      float64
		reason   string
	}{
		{"at once", failingFlow{stands: [][2]float64{{10, 30}}}, 0, 33, ""},
		{"the clients take longer", failingFlow{stands: [][2]float64{{10, 70}}}, 0, 73, ""},
		{"one publisher takes longer", failingFlow{oneStuck: [2]float64{10, 70}}, 0, 73, ""},
		{"a relapse", failingFlow{stands: [][2]float64{{10, 30}, {32, 40}}}, 0, 43, ""},
		{"a later end is asked for", failingFlow{stands: [][2]float64{{10, 30}}}, time.Minute, 60, ""},
		{"a standstill at that end", failingFlow{stands: [][2]float64{{50, 80}}}, time.Minute, 83, ""},
		{"never", failingFlow{stands: [][2]float64{{10, 1000}}}, 0, 151, "not-recovered: 2m21s after the fault"},
		{"before the fault", failingFlow{stands: [][2]float64{{1, 1000}}}, 0, 6, "stalled"},
		{"no restart", failingFlow{stands: [][2]float64{{10, 1000}}, restartErr: errors.New("no disk")}, 0, 30, "fault: no disk"},
		{"earlier losses", failingFlow{skipped: 2}, 0, 10, "2 deliveries were lost before the fault"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &tt.flow
			f.steadyFlow = &steadyFlow{perSec: 1000}
			c := workload.Case{Rate: 1000, Fault: workload.Fault{At: 10 * time.Second}}
			x := flowLoad(t, c, runplan.Sizes{Duration: tt.duration}, f.steadyFlow)
			x.sides.broker, x.sides.subs, x.sides.pubs, x.log.MeasureStart = f, f, f, x.now()
			x.measure(t.Context())

			reasons := strings.Join(x.log.Findings.Reasons().Texts(), "; ")
			if end := f.since().Seconds(); math.Abs(end-tt.end) > 0.15 || !strings.HasPrefix(reasons, tt.reason) {
				t.Errorf("%s: ended after %.2f s with %q, want %.0f s and %q", tt.why, end, reasons, tt.end, tt.reason)
			}
			if x.result().Fault.Recovered != (tt.reason == "") || x.result().Fault.Recovered && (f.killedAt != 10*time.Second || reasons != "") {
				t.Errorf("%s: killed at %v, recovered: %t, reasons %q", tt.why, f.killedAt, x.result().Fault.Recovered, reasons)
			}
		})
	}
}

func TestFaultCommand(t *testing.T) {
	dir := t.TempDir()
	env := []string{"D=" + dir}
	await := func(name string) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
			if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
				return
			} else if time.Now().After(deadline) {
				t.Fatal(err)
			}
		}
	}

	err := runFaultCommand(t.Context(), "echo first; echo no such unit >&2; exit 5", nil, 0)
	if want := "the command ended with exit status 5: no such unit"; err == nil || err.Error() != want {
		t.Errorf("error %v, want %q", err, want)
	}

	// A server that the command starts outlives it, and can still print.
	const daemon = `(for i in $(seq 6000); do [ -e "$D/go" ] && break; sleep 0.01; done; echo up && touch "$D/alive") &`
	if err := errors.Join(runFaultCommand(t.Context(), daemon, env, 0), os.WriteFile(filepath.Join(dir, "go"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	await("alive")

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		ended <- runFaultCommand(ctx, `trap 'touch "$D/undone"' TERM; touch "$D/began"; sleep 60 & wait`, env, 0)
	}()
	await("began")
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("an interrupted command: error %v", err)
	}
	await("undone")
}
