package validity

import (
	"reflect"
	"strings"
	"testing"

	"felix/internal/machine/host"
	"felix/internal/machine/noise"
	"felix/internal/machine/serverset"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
)

func TestThrottlingIsReported(t *testing.T) {
	for _, tt := range []struct {
		throttling *host.Throttling
		warning    string
	}{
		{nil, ""},
		{&host.Throttling{LimitCores: 2}, ""},
		{&host.Throttling{LimitCores: 0.5, Periods: 3, Ns: 120e6}, "reached the limit of 0.5 CPUs in 3 periods, and was stopped for 120ms, summed over the CPUs"},
	} {
		quiet := noise.Noise{Steal: new(0.0), CapacityNs: 1e9}
		x := &judgement{Plan: resolved(t, workload.Case{}), Observed: observe.Observed{Machine: role.MachineResult{Noise: quiet, Throttling: tt.throttling}}}
		x.MeasureStart = 1
		r := x.apply(t, x.judgeLocalMachine)
		if !reflect.DeepEqual((*host.Throttling)(r.Host.Throttling), tt.throttling) {
			t.Errorf("recorded %+v, want %+v", r.Host.Throttling, tt.throttling)
		}
		if got := strings.Join(x.verdict.Findings.Warnings().Texts(), "\n"); !strings.Contains(got, tt.warning) || (got == "") != (tt.warning == "") {
			t.Errorf("%+v: warnings %q, want %q", tt.throttling, got, tt.warning)
		}
	}
}

// A closed loop against a server of another user was NOISY, because the server passed for other programs.
func TestNoiseIsUnknownBesideAHiddenServer(t *testing.T) {
	for name, tt := range map[string]struct {
		set     serverset.Set
		usage   host.Usage
		unknown bool
	}{
		"of another user":    {set: serverset.Set{Local: true, Missing: "hidden"}, unknown: true},
		"one node of two":    {set: serverset.Set{Local: true, Missing: "hidden", Nodes: serverset.Of(7).Nodes}, unknown: true},
		"on another machine": {set: serverset.Set{Missing: "elsewhere"}},
		"with an admin page": {set: serverset.Set{Local: true, Missing: "hidden"}, usage: host.Usage{UserNs: new(int64(1e9)), SystemNs: new(int64)}},
	} {
		x := &judgement{Plan: resolved(t, workload.Case{})}
		x.Machine.Noise, x.LocalServer.Set = noise.Noise{Steal: new(0.0), BusyNs: 1e9, CapacityNs: 2e9}, tt.set
		x.MeasureStart, x.Processes = 1, []role.ProcessResult{{Name: "broker", Usage: tt.usage}}
		r := x.apply(t, x.judgeLocalMachine)
		if (r.Host.Noise == nil) != tt.unknown || x.verdict.Findings.Has(finding.CodeNoiseUnknown) != tt.unknown {
			t.Errorf("%s: noise %+v, warnings %q, want unknown: %v", name, r.Host.Noise, x.verdict.Findings.Warnings().Texts(), tt.unknown)
		}
	}
}
