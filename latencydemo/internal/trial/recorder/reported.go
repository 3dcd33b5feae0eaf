package recorder

import (
	"slices"

	"felix/internal/machine/serverstats"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/role"
)

// recordReported adds what the server has said about itself. Its figures stand in for those that the kernel does not show. It needs
// recordTimeZero and recordProcesses.
func (j *job) recordReported(r *runrecord.Record) {
	if !j.ReachedMeasuring() || j.DrainEnd <= j.MeasureStart {
		return
	}
	j.Story = j.Heard.Tell(asking.Span{From: j.MeasureStart, To: j.DrainEnd}, j.zero)
	r.Reported = j.Story.Nodes
	server, usage := r.Server(), j.Story.Usage
	if server.UserNs != nil {
		watched := slices.ContainsFunc(j.Processes, func(p role.ProcessResult) bool { return p.Name == server.Name && p.FromOutside })
		if watched || len(j.Heard.Accounts) == 0 || j.LocalServer.Set.Whole() {
			return
		}
		// These are not from our kernel either: Felix's broker has told them at both ends of the measurement.
		usage.CPUNs = new(*server.UserNs + optional.OrZero(server.SystemNs))
		if server.MaxRSSBytes != nil {
			usage.MaxRSSBytes = server.MaxRSSBytes
		}
	}
	server.Reported = optional.NonZero(usage)
	j.reportedSamples = storedForm(j.Story.Samples)
}

// storedForm leaves out the gaps.
func storedForm(series serverstats.Series) (samples []store.ReportedSample) {
	for _, s := range series {
		if cpuNs, bytes := serverstats.Known(s.ServerCPUNs), serverstats.Known(s.ServerRSSBytes); cpuNs != nil || bytes != nil {
			samples = append(samples, store.ReportedSample{AtNs: s.End, Ns: s.Ns, CPUNs: cpuNs, RSSBytes: bytes, RSSRangeBytes: s.ServerRSSRangeBytes})
		}
	}
	return samples
}
