package calibrate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/exit"
	"felix/latencydemo/internal/trial/runplan"
)

// bench is a model of the bench, with known errors.
type bench struct {
	overhead    time.Duration // added to every latency
	rateError   float64       // relative
	miscount    int64         // added to every count of faults
	highestRate float64       // above it, messages leave late
}

func (b bench) measure(_ context.Context, spec runplan.Spec) (*runrecord.Record, error) {
	broker, total := spec.Simulated, spec.Sizes.Total
	broker.Served = runplan.Served{Delays: slices.Sorted(slices.Values(broker.Delays)), PerSec: broker.Rate}
	r := &runrecord.Record{Valid: true, Case: runrecord.Case{Case: spec.Case}}
	if delays := broker.Served.Delays; len(delays) > 0 {
		read := func(percent int) *int64 { return new(int64(delays[(len(delays)-1)*percent/100] + b.overhead)) }
		r.Latency.EndToEnd = &runrecord.Distribution{P50Ns: read(50), P99Ns: read(99)}
	}
	faults := func(every int) int64 {
		if every == 0 {
			return 0
		}
		return total/int64(every) + b.miscount
	}
	r.Counts = runrecord.Counts{
		Delivered: total, Unaccounted: faults(broker.LoseEvery), Duplicate: faults(broker.RepeatEvery), Reordered: faults(broker.SwapEvery),
	}
	r.Rates.DeliveredMsgsPerSec = new(broker.Rate * (1 + b.rateError))
	lateness := maxLateness
	if spec.Case.Rate > b.highestRate {
		lateness++
	}
	r.Latency.PublishDelay = &runrecord.Distribution{P50Ns: new(int64(lateness))}
	const nsPerBatch = 6400
	cpuNs := total * nsPerBatch / int64(cmp.Or(spec.Case.Batch, 1))
	r.Processes = []runrecord.Process{{UserNs: &cpuNs, SystemNs: new(int64)}}
	return r, nil
}

// calibrated runs the command. It returns its exit code, its output, its stored result, and the names of the failed checks.
func calibrated(t *testing.T, with instruments, args ...string) (code int, text string, c store.Calibration, wrong []string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "new", "calibration.json")
	var stdout, stderr bytes.Buffer
	code = runWith(t.Context(), with, append(args, "--out", file), &stdout, &stderr)
	stored, err := os.ReadFile(file)
	if err != nil || stderr.Len() > 0 {
		t.Fatalf("%v\n%s", err, &stderr)
	}
	if err := json.Unmarshal(stored, &c); err != nil {
		t.Fatal(err)
	}
	for _, check := range c.Checks {
		if !check.OK {
			wrong = append(wrong, check.Name)
		}
	}
	return code, stdout.String(), c, wrong
}

func TestExactBenchIsTrusted(t *testing.T) {
	exact := bench{overhead: 5 * time.Microsecond, rateError: 0.019, highestRate: 70_000}
	code, text, c, wrong := calibrated(t, instruments{exact.measure, replay()})
	const want = `trusted     a p99 below 60 us or p99.9 below 240 us is largely the bench's
by itself   p50 40 us   p99 120 us   p99.9 400 us   n=11 runs of a minimal client
bench adds  p50 -4 us   p99  30 us   p99.9 120 us   n=11 pairs
reads       1.00 ms as 1.00 ms, n=500
p99         wrong by 0.2 %, n=2000
on time     up to 64.0k messages/s
costs       6.4 us CPU per message, 0.1 us in batches of 64
`
	if code != exit.Valid || !c.OK || len(wrong) > 0 || len(c.Checks) != len(plannedChecks()) || text != want {
		t.Fatalf("exit code %d, ok %v, %d checks, wrong %q:\n%swant\n%s", code, c.OK, len(c.Checks), wrong, text, want)
	}
	if got, want := time.Duration(*c.LowestLatencyNs), 250*time.Microsecond; got != want {
		t.Errorf("lowest latency %v, want %v, of which the overhead is 2 %%", got, want)
	}
}

func TestInexactBenchIsNotTrusted(t *testing.T) {
	for _, tt := range []struct {
		bench bench
		first string
		wrong []string
	}{
		{bench{overhead: 6 * time.Microsecond}, "delay 10us: reads 10.0 us as 16.0 us", []string{"delay 10us", "delay 100us"}},
		{bench{overhead: 201 * time.Microsecond}, "delay 10us", []string{"delay 10us", "delay 100us", "delay 1ms", "delay 10ms", "p99"}},
		{bench{rateError: -0.021}, "rate: reads 20000 msg/s as 19580 msg/s", []string{"rate", "saturate"}},
		{bench{miscount: 1}, "lost: reads 100 as 101", []string{"lost", "duplicate", "reordered"}},
		{bench{highestRate: lowestRate - 1}, "publishes late even at 1000 messages/s", nil},
	} {
		code, text, c, wrong := calibrated(t, instruments{tt.bench.measure, replay()})
		if code != exit.Invalid || c.OK || !slices.Equal(wrong, tt.wrong) || !strings.HasPrefix(text, "NOT TRUSTED "+tt.first) {
			t.Errorf("%+v: exit code %d, ok %v, wrong %q, want %q and %q\n%s", tt.bench, code, c.OK, wrong, tt.wrong, tt.first, text)
		}
		if c.HighestMsgsPerSec != nil || (c.LowestLatencyNs != nil) != (tt.wrong == nil) {
			t.Errorf("%+v: want no highest rate, and a lowest latency only if all readings are right: %+v", tt.bench, c)
		}
	}
}

// With --canary-delay, every stamp is 200 us older than its message. A busy machine can only add to that, so the
// calibration must notice. Counts are exact at any speed.
func TestRealTrials(t *testing.T) {
	racetest.HeavyButRaced(t)
	counts := []string{"lost", "duplicate", "reordered"}
	defer func(all func() []plannedCheck) { calibrationChecks = all }(calibrationChecks)
	calibrationChecks = func() []plannedCheck {
		checks := slices.DeleteFunc(plannedChecks(), func(k plannedCheck) bool { return !slices.Contains(counts, k.name) })
		return append(checks, fixedDelayCheck("delay 10us", 10*time.Microsecond, 1, 100))
	}
	code, text, c, wrong := calibrated(t, instruments{measure, replay()}, "--canary-delay", "200us")
	if code != exit.Invalid || len(c.Checks) != len(counts)+1 || !slices.Equal(wrong, []string{"delay 10us"}) {
		t.Errorf("exit code %d, %d checks, wrong %q, want only the delay\n%s", code, len(c.Checks), wrong, text)
	}
}

// The trials that find the limits must run, and their records must hold what the search reads.
func TestRealTrialsOfTheLimits(t *testing.T) {
	c := &calibration{stderr: t.Output()}
	c.measure = func(ctx context.Context, spec runplan.Spec) (*runrecord.Record, error) {
		spec.Sizes.Total, spec.Sizes.Duration = 64*50, 0
		r, err := measure(ctx, spec)
		if err == nil && spec.Case.Rate > 0 && (r.Latency.PublishDelay == nil || r.Latency.PublishDelay.P50Ns == nil) {
			t.Errorf("no median of the publish delay: %q", r.Reasons)
		}
		return r, err
	}
	if _, err := c.publishesOnTime(t.Context(), 50_000); err != nil {
		t.Error(err)
	}
	if ns, err := c.cpuNsPerMessage(t.Context(), costBatch); err != nil || ns == nil {
		t.Errorf("CPU time per message: %v, %v", ns, err)
	}
}
