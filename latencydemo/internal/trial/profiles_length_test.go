package trial

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/runplan"
)

// Each run publishes 5,000 messages a second. Without a profile, both kinds end after 2 s.
func TestProfiledRunLength(t *testing.T) {
	for _, tt := range []struct {
		name          string
		samplesPerSec float64
		growsFor      time.Duration
		maxDeliveries int64
		want          time.Duration
	}{
		{"half a CPU", 50, time.Hour, 0, 20 * time.Second},
		{"many samples do not shorten it", 5000, time.Hour, 0, 2 * time.Second},
		{"a server that is nearly idle", 1, time.Hour, 0, time.Minute},
		{"no profile", 0, 0, 0, 2 * time.Second},
		{"the profiler fails", 50, 5 * time.Second, 0, 5 * time.Second},
		{"the user's cap", 50, time.Hour, 35_000, 7 * time.Second},
	} {
		for _, kind := range []string{"latency", "throughput"} {
			p, err := runplan.New(runplan.Spec{Sizes: runplan.Sizes{MaxDeliveries: tt.maxDeliveries}})
			if err != nil {
				t.Fatal(err)
			}
			var r runsize.RunProgress
			w := &profileWatch{count: func() (int64, bool) { return int64(tt.samplesPerSec * r.Elapsed.Seconds()), r.Elapsed < tt.growsFor }}
			over := func() bool { return w.latencyOver(p, r.Deliveries, r) }
			if kind == "throughput" {
				length := control.LengthWatch{Sizing: runsize.Sizing{Saturating: true, MaxDeliveries: tt.maxDeliveries}, Holds: w.holds}
				over = func() bool { return length.Over(r, r.RunBytes) }
			}
			for !over() && r.Elapsed < time.Hour {
				r.Elapsed, r.Deliveries, r.RunBytes = r.Elapsed+10*time.Millisecond, r.Deliveries+50, r.RunBytes+5000
			}
			if diff := cmp.Diff(tt.want, r.Elapsed); diff != "" {
				t.Errorf("%s, %s (-want +got):\n%s", tt.name, kind, diff)
			}
		}
	}
}

func TestOnlyAnAutomaticLengthFillsAProfile(t *testing.T) {
	cpu := runplan.Profiles{runplan.ProfileCPU}
	for name, tt := range map[string]struct {
		spec runplan.Spec
		want bool
	}{
		"a closed loop":    {runplan.Spec{Pprof: cpu}, true},
		"a fixed rate":     {runplan.Spec{Pprof: cpu, Case: workload.Case{Rate: 100}}, true},
		"a flood":          {runplan.Spec{Pprof: cpu, Case: workload.Case{Batch: 64}}, true},
		"a heap profile":   {runplan.Spec{Pprof: runplan.Profiles{runplan.ProfileHeap}}, false},
		"a total":          {runplan.Spec{Pprof: cpu, Sizes: runplan.Sizes{Total: 100}}, false},
		"a duration":       {runplan.Spec{Pprof: cpu, Sizes: runplan.Sizes{Duration: time.Second}}, false},
		"a burst":          {runplan.Spec{Pprof: cpu, Case: workload.Case{Burst: 100}}, false},
		"a gate's profile": {runplan.Spec{Pprof: cpu, Sizes: runplan.Sizes{SharesProfile: true}}, false},
	} {
		p, err := runplan.New(tt.spec)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := p.FillsProfile(); got != tt.want || !got && p.PublisherLimits() != p.MeasureLimits() {
			t.Errorf("%s: FillsProfile() = %v, with the limits %+v", name, got, p.PublisherLimits())
		}
	}
}
