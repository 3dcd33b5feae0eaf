package recorder

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/host"
	"felix/internal/machine/serverstats"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

func TestReportedUsageStandsIn(t *testing.T) {
	step := serverstats.Sample{End: 3e9, Ns: 2e9, ServerCPUNs: 1e9, ServerRSSBytes: 50e6}
	heard := asking.Heard{Nodes: 1, Accounts: []asking.Account{{Source: "INFO", Steps: serverstats.Series{step}}}}
	known := host.Usage{UserNs: new(int64(7e8)), SystemNs: new(int64(2e8))}
	for _, tt := range []struct {
		name   string
		server role.ProcessResult
		want   *runrecord.ReportedUsage
	}{
		{"hidden", role.ProcessResult{FromOutside: true}, &runrecord.ReportedUsage{CPUNs: new(int64(1e9)), MaxRSSBytes: new(int64(50e6))}},
		{"shown by the kernel", role.ProcessResult{FromOutside: true, Usage: known}, nil},
		{"hidden Felix", role.ProcessResult{Usage: known}, &runrecord.ReportedUsage{CPUNs: new(int64(9e8)), MaxRSSBytes: new(int64(50e6))}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tt.server.Name = runplan.ProcessBroker
			j := &job{Plan: &runplan.Plan{}, Observed: observe.Observed{
				Timeline: observe.Timeline{MeasureStart: 1e9, DrainEnd: 3e9}, Heard: heard, Processes: []role.ProcessResult{tt.server},
			}}
			j.Story = j.story()
			r := &runrecord.Record{Reported: j.Story.Nodes}
			r.Processes, j.reportedSamples = j.processes()
			if diff := cmp.Diff(tt.want, r.Server().Reported); diff != "" {
				t.Error(diff)
			}
			if len(r.Reported) != 1 || (len(j.reportedSamples) > 0) != (tt.want != nil) || !cmp.Equal(r.Server().UserNs, tt.server.Usage.UserNs) {
				t.Errorf("nodes %+v, samples %+v, server %+v", r.Reported, j.reportedSamples, r.Server())
			}
		})
	}
}
