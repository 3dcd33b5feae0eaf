package recorder

import (
	"cmp"
	"slices"

	"felix/internal/machine/serverstats"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// story returns what the server has said about itself during the measurement.
func (j *job) story() asking.Story {
	if !j.drained() {
		return asking.Story{}
	}
	return j.Heard.Tell(asking.Span{From: j.MeasureStart, To: j.DrainEnd}, j.zero)
}

// reportedUsage returns the figures of that story which stand in for those that the kernel does not show, or nil.
func (j *job) reportedUsage() (*runrecord.ReportedUsage, []store.ReportedSample) {
	if !j.drained() {
		return nil, nil
	}
	usage := j.Story.Usage
	i := slices.IndexFunc(j.Processes, func(p role.ProcessResult) bool { return p.Name == runplan.ProcessBroker })
	if i >= 0 && j.Processes[i].Usage.UserNs != nil {
		server := &j.Processes[i]
		if server.FromOutside || len(j.Heard.Accounts) == 0 || j.LocalServer.Set.Whole() {
			return nil, nil
		}
		// These are not from our kernel either: Felix's broker has told them at both ends of the measurement.
		usage.CPUNs = new(*server.Usage.UserNs + optional.OrZero(server.Usage.SystemNs))
		usage.MaxRSSBytes = cmp.Or(server.Usage.MaxRSSBytes, usage.MaxRSSBytes)
	}
	return optional.NonZero(usage), storedForm(j.Story.Samples)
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
