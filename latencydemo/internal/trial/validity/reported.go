package validity

import (
	"cmp"
	"slices"
	"strings"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/prompage"
	"felix/latencydemo/internal/trial/asking"
)

// doubtUnprovenPages says whose figures the server's may be, if they come from a page that does not show who serves it.
func (j *judgement) doubtUnprovenPages(used runrecord.ReportedUsage, nodes []runrecord.ReportedNode) {
	fromPage := slices.ContainsFunc(nodes, func(n runrecord.ReportedNode) bool { return n.Source == prompage.SourceName })
	if fromPage && cmp.Or(used.CPUNs, used.MaxRSSBytes) != nil && len(j.UnprovenPages) > 0 {
		j.Warn(finding.CodeUnobserved, "the CPU time and memory from %s may be an exporter's", strings.Join(j.UnprovenPages, ", "))
	}
}

// judgeProcesses passes on the warnings of the processes, except that a figure is unknown which the server has reported. It says why
// the server has not, if the user would expect it to.
func (j *judgement) judgeProcesses(r *runrecord.Record) {
	server := r.Server()
	reported := optional.OrZero(server.Reported)
	j.doubtUnprovenPages(reported, r.Reported)
	for _, p := range j.Processes {
		found := p.Warn
		if p.Name == server.Name && reported.CPUNs != nil && (reported.MaxRSSBytes != nil || server.UserNs == nil) {
			found = slices.DeleteFunc(slices.Clone(found), func(f finding.Finding) bool { return f.Code == finding.CodeUsageUnknown })
			if reported.MaxRSSBytes == nil && !slices.ContainsFunc(j.Story.Doubts, func(d asking.Doubt) bool { return d.Partial }) {
				j.Warn(finding.CodeUsageUnknown, "the broker's memory is unknown: it reports only its CPU time")
			}
		}
		j.Add(found...)
	}
	for _, doubt := range j.Story.Doubts {
		standsIn := r.LacksServerCPU() || server.Reported != nil
		if doubt.Partial && (standsIn || doubt.TooLarge) {
			j.Warn(finding.CodeUnobserved, "the server's own figures have a gap: %s", doubt.Text)
		} else if doubt.TooLarge || r.LacksServerCPU() && doubt.Named {
			j.Warn(finding.CodeUnobserved, "the server's own figures are unknown: %s", doubt.Text)
		}
	}
}
