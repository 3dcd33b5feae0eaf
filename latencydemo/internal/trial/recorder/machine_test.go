package recorder

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/host"
	"felix/internal/machine/meters"
	"felix/internal/machine/noise"
	"felix/internal/machine/serverstats"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Of four CPUs, the trial's processes and busy loops used 0.9 s of CPUs 0 and 1 each, and another program 0.1 s. On
// CPUs 2 and 3, the busy loops used 0.4 s each, and a build 0.6 s.
func TestNoiseIsOfTheCPUsOfTheTrial(t *testing.T) {
	full := noise.CPUTime{BusyNs: 1e9, CapacityNs: 1e9}
	machine := role.MachineResult{
		Noise:   noise.Noise{Steal: new(0.0), BusyNs: 4e9, CapacityNs: 4e9, ByCPU: map[int]noise.CPUTime{0: full, 1: full, 2: full, 3: full}},
		AwakeNs: map[int]int64{0: 0.4e9, 1: 0.4e9, 2: 0.4e9, 3: 0.4e9},
	}
	half := host.Usage{UserNs: new(int64(0.3e9)), SystemNs: new(int64(0.2e9))}
	clients := role.ProcessResult{Name: "clients", CPUs: []int{1}, Usage: half, Machine: &machine}
	broker := role.ProcessResult{Name: "broker", CPUs: []int{0}, Usage: half}
	for _, tt := range []struct {
		name   string
		others []role.ProcessResult // than the clients
		want   float64
	}{
		{"pinned", []role.ProcessResult{broker}, 0.1},
		{"the runner is not pinned", []role.ProcessResult{broker, {Name: "runner", CPUs: []int{0, 1, 2, 3}}}, 0.1},
		{"the broker is not pinned", []role.ProcessResult{{Name: "broker", CPUs: []int{0, 1, 2, 3}, Usage: half}}, 0.35},
		{"the broker ran on unknown CPUs", []role.ProcessResult{{Name: "broker", Usage: half}}, 0.35},
		{"/proc/stat lacks the broker's CPU", []role.ProcessResult{{Name: "broker", CPUs: []int{9}, Usage: half}}, 0.35},
		{"nothing is known of the broker", []role.ProcessResult{{Name: "broker"}}, 0.1},
		{"the broker is on another machine", []role.ProcessResult{{Name: "broker", Usage: half, Elsewhere: true}}, 0.1},
	} {
		x := &job{Plan: &runplan.Plan{}, Observed: observe.Observed{Machine: machine}}
		x.MeasureStart, x.Processes = 1, append(tt.others, clients)
		if got := *x.noise().OthersCPU; got != tt.want {
			t.Errorf("%s: other programs used %v, want %v", tt.name, got, tt.want)
		}
	}
}

// The machine was busy for 1 s of 2, and a broker that the trial did not start used nearly all of that time.
func TestExternalBrokerIsNoNoise(t *testing.T) {
	x := &job{Plan: &runplan.Plan{}}
	x.Machine.Noise = noise.Noise{Steal: new(0.0), BusyNs: 1e9, CapacityNs: 2e9}
	broker := role.ProcessResult{Name: "broker", FromOutside: true, Usage: host.Usage{UserNs: new(int64(0.95e9)), SystemNs: new(int64(0))}}
	x.MeasureStart, x.Processes = 1, []role.ProcessResult{broker}
	if n := noiseRecord(*x.noise(), role.OtherProgram{}); n == nil || n.Grade != string(noise.Quiet) {
		t.Errorf("noise %+v, want a quiet machine", n)
	}
}

func TestNoSampleHasMoreNoiseThanTheWholeTrial(t *testing.T) {
	x := &job{Plan: &runplan.Plan{}}
	x.Machine.Noise.ProcessesNs, x.LocalServer.CPUNs = new(int64(110e6)), 100e6
	x.Readings = []meters.Reading{{Sample: serverstats.Sample{End: 100e6, Ns: 100e6}, OthersCPUNs: 90e6}}
	if got := *x.samples()[0].OthersCPUNs; got != 10e6 {
		t.Errorf("other programs used %d ns, want 10 ms", got)
	}
}

// Of 2 s, the local nodes used 0.6 s, their proxy 0.2 s, and another program 0.2 s.
func TestNodesAndProxiesAreNoNoise(t *testing.T) {
	for name, reportedNs := range map[string]*int64{"the whole": new(int64(0.6e9)), "one end of a path": new(int64(0.1e9)), "a part": nil} {
		x := &job{Plan: &runplan.Plan{}}
		x.Machine.Noise = noise.Noise{Steal: new(0.0), BusyNs: 1e9, CapacityNs: 2e9}
		x.LocalServer = role.LocalServerResult{CPUNs: 0.6e9, EngineCPUNs: 0.2e9}
		x.MeasureStart, x.Processes = 1, []role.ProcessResult{{Name: "broker", Usage: host.Usage{UserNs: reportedNs, SystemNs: new(int64)}}}
		if got := *x.noise().OthersCPU; got != 0.1 {
			t.Errorf("%s: other programs used %v, want 0.1", name, got)
		}
	}
}

// Of 2 s, the server used 0.5 s, the kernel 0.3 s for its syncs, and another program 0.1 s.
func TestSyncsOfTheServerAreNoNoise(t *testing.T) {
	const written = 8 << 30
	x := &job{Plan: &runplan.Plan{}}
	x.Machine.Noise = noise.Noise{Steal: new(0.0), BusyNs: 0.9e9, CapacityNs: 2e9, Disk: noise.DiskWork{ThreadsNs: 0.3e9, WrittenBytes: written}}
	x.MeasureStart, x.Activity.WrittenBytes = 1, new(int64(written))
	x.Processes = []role.ProcessResult{{Name: "broker", Usage: host.Usage{UserNs: new(int64(0.5e9)), SystemNs: new(int64)}}}
	x.Readings = []meters.Reading{
		{Sample: serverstats.Sample{End: 0.5e9, Ns: 0.5e9}, OthersCPUNs: 0.15e9},
		{Sample: serverstats.Sample{End: 1e9, Ns: 0.5e9}, OthersCPUNs: 0.25e9},
	}
	samples := x.samples()
	got := []float64{*x.noise().OthersCPU, float64(*samples[0].OthersCPUNs), float64(*samples[1].OthersCPUNs)}
	if diff := cmp.Diff([]float64{0.05, 0, 0.1e9}, got); diff != "" {
		t.Errorf("other programs in the trial, and in each half (-want +got):\n%s", diff)
	}
}
