package trial_test

import (
	"bytes"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/trialtest"
)

// inSteps returns a trial that follows a profile for d, or for its automatic length.
func inSteps(t *testing.T, rate string, d time.Duration, c workload.Case) runplan.Spec {
	t.Helper()
	if err := c.RateProfile.Set(rate); err != nil {
		t.Fatal(err)
	}
	return lasting(d, c)
}

// The silent steps come first and last, and are longer than the idle timeout.
func TestTheLoadFollowsItsSteps(t *testing.T) {
	for name, c := range map[string]workload.Case{
		"one publisher":  {},
		"batches":        {Batch: 5, Fanout: 2},
		"a timetable":    {Publishers: 70},
		"replies":        {Reply: true},
		"no subscribers": {NoSubscribers: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				s := m.Host(inSteps(t, "0:2s,10:1s,200:500ms,0:1500ms", 10*time.Second, c))
				s.Sizes.IdleTimeout = time.Second
				r := run(t, t.Context(), s)
				if !r.Valid || len(r.Episodes) > 0 || r.Steps == nil {
					t.Fatalf("reasons %q, episodes %+v, steps %+v", r.Reasons, r.Episodes, r.Steps)
				}
				var published, timed []float64
				for _, step := range r.Steps.Each {
					published = append(published, *step.PublishedMsgsPerSec)
					timed = append(timed, float64(optional.OrZero(step.Latency).N)/float64(max(1, c.Fanout)))
				}
				rec := r.Recovery()
				got := [][]float64{published, timed, {
					*r.Rates.OfferedMsgsPerSec, *r.Rates.PublishedMsgsPerSec, r.Case.Rate, float64(r.Rates.WindowNs) / 1e9,
					float64(rec.Bursts), optional.OrNaN(rec.WorstNs),
				}}
				want := [][]float64{{0, 10, 200, 0}, {0, 10, 200, 0}, {22, 22, 22, 10, 2, 0}}
				if d := cmp.Diff(want, got, cmpopts.EquateApprox(1e-6, 0)); d != "" {
					t.Error(d)
				}
			})
		})
	}
}

// The server delivers 200 messages a second. A burst of 400 leaves it 200 behind.
func TestRecoveryAfterABurst(t *testing.T) {
	for _, tt := range []struct {
		name, rate string
		duration   time.Duration
		loseEvery  int
		seconds    float64 // the median
		want       string
	}{
		{name: "into silence", rate: "0:3s,400:1s", seconds: 1, want: "n=3 bursts"},
		{name: "beside a load", rate: "100:3s,400:1s", seconds: 2, want: "n=3 bursts"},
		{name: "two equal steps are one burst", rate: "400:500ms,100:3s,400:500ms", seconds: 2, want: "n=4 bursts"},
		{name: "carried", rate: "50:3s,150:1s", want: "at once"},
		{name: "not before the next", rate: "400:1s,100:1s,400:1s,0:5s", duration: 8 * time.Second, seconds: 2.5, want: "before the next burst in 1 of 2"},
		{name: "never", rate: "400:1s,190:1s", duration: 2 * time.Second, seconds: 1.95, want: "NOT recovered when the load ended"},
		{name: "no calm", rate: "100:1s,400:1s", duration: 2 * time.Second, want: "unknown: the load did not go on"},
		{name: "no burst", rate: "50:1s,50:1s", want: "unknown: all steps have the same rate"},
		{name: "losses", rate: "50:3s,150:1s", loseEvery: 100, want: "unknown: some messages never arrived"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				s := m.Host(inSteps(t, tt.rate, tt.duration, workload.Case{Acks: workload.AcksNone}))
				s.Simulated, s.Sizes.Warmup = &runplan.SimulatedBroker{Rate: 200, LoseEvery: tt.loseEvery}, 1
				r := run(t, t.Context(), s)
				text, median := strings.Join(runkind.RecoveryLines(r), "\n"), float64(optional.OrZero(r.Recovery().MedianNs))/1e9
				if !strings.Contains(text, tt.want) || math.Abs(median-tt.seconds) > 0.05 || len(r.Episodes) > 0 {
					t.Errorf("%d episodes, and %s\nwant %v s and %q", len(r.Episodes), text, tt.seconds, tt.want)
				}
				if never := runrecord.RecoveryTime.NeverRecovered(r); never != (tt.name == "never") {
					t.Errorf("never recovered: %t", never)
				}
			})
		})
	}
}

// The server delivers 200 messages a second. The wait after a burst falls from 1 s to 0 within two of the three calm seconds.
func TestACalmStepHasItsLatencyInEitherOrder(t *testing.T) {
	type calmStep struct {
		N             int64
		MedianSeconds float64
		FirstLeftOut  bool
	}
	for _, tt := range []struct {
		rate     string
		duration time.Duration
		step     int
		want     calmStep
	}{
		{"400:1s,100:3s", 8 * time.Second, 1, calmStep{600, 0.25, false}},
		{"100:3s,400:1s", 8 * time.Second, 0, calmStep{300, 0.25, true}},
		{"100:3s,400:1s", 5 * time.Second, 0, calmStep{400, 0, false}},
	} {
		t.Run(tt.rate+" for "+tt.duration.String(), func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				s := m.Host(inSteps(t, tt.rate, tt.duration, workload.Case{Acks: workload.AcksNone}))
				s.Simulated, s.Sizes.Warmup = &runplan.SimulatedBroker{Rate: 200}, 1
				step := run(t, t.Context(), s).Steps.Each[tt.step]
				got := calmStep{step.Latency.N, float64(*step.Latency.P50Ns) / 1e9, step.FirstLeftOut}
				if d := cmp.Diff(tt.want, got, cmpopts.EquateApprox(0, 0.02)); d != "" {
					t.Error(d)
				}
			})
		})
	}
}

// An older release knows no profile, and would take its mean for an even rate.
func TestAStoredRunWithStepsHasNoEvenRate(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		r := run(t, t.Context(), m.Host(inSteps(t, "0:1s,20:1s", 2*time.Second, workload.Case{})))
		line, err := r.Encode()
		if err != nil || bytes.Contains(line, []byte(`"rate":10`)) || r.Case.Rate != 10 {
			t.Errorf("%v: the mean is %v, and the record %s", err, r.Case.Rate, line)
		}
	})
}

func TestLengthsThatWouldCutAProfile(t *testing.T) {
	for want, sizes := range map[string]runplan.Sizes{
		"shorter than one cycle":      {Duration: 3 * time.Second},
		"cannot be used with --total": {Total: 1000},
	} {
		s := inSteps(t, "100:3s,2000:1s", 0, workload.Case{})
		s.Sizes = sizes
		if _, err := target.Resolve(s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}
