package trial

import (
	"testing"

	"felix/internal/host"
	"felix/internal/runrecord"
	"felix/latencydemo/internal/measure/clock"
)

// The CPU time of a broker on another machine is not the trial's own on this machine. Earlier it counted as such, and
// a noisy machine looked quiet.
func TestOwnCPUIsOfThisMachine(t *testing.T) {
	used := func(user, system int64) host.Usage { return host.Usage{UserNs: &user, SystemNs: &system} }
	got := ownCPU([]processResult{
		{Name: "clients", Usage: used(3, 4)},
		{Name: "broker", Usage: used(100, 200), Elsewhere: true},
		{Name: "broker"}, // its CPU time is unknown
	})
	if got != 7 {
		t.Errorf("own CPU time %d ns, want 7", got)
	}
}

// The machine was busy for 1 s of 2, and a broker that the trial did not start used nearly all of that time.
func TestExternalBrokerIsNoNoise(t *testing.T) {
	machine := &machineWatch{}
	machine.result.Noise = host.Noise{Steal: new(0.0), BusyNs: 1e9, CapacityNs: 2e9}
	x := &trial{Plan: &Plan{}, proc: &process{clock: clock.New(), machine: machine}}
	broker := processResult{Name: "broker", FromOutside: true, Usage: host.Usage{UserNs: new(int64(0.95e9)), SystemNs: new(int64(0))}}
	var r runrecord.Record
	x.recordNoise(&r, []processResult{broker})
	if n := r.Host.Noise; n == nil || n.Grade != string(host.Quiet) {
		t.Errorf("noise %+v, warnings %q; want a quiet machine", n, x.warnings)
	}
}
