package recorder

import (
	"bytes"

	"felix/internal/machine/cputime"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/runplan"
)

// topFunctions returns the top functions of the server, or nil unless files has its CPU profile.
func topFunctions(files map[string][]byte) *runrecord.TopFunctions {
	const listed = 5
	var sums cputime.Report
	profile := files[runplan.ProfileCPU.FileName(runplan.ProcessBroker)]
	if isCPU, _ := sums.Add(cputime.Source{}, bytes.NewReader(profile)); !isCPU { // the profiler has warned of a failure
		return nil
	}
	server := sums.Processes[0]
	top := &runrecord.TopFunctions{Samples: server.Total.Samples, Functions: []runrecord.FunctionShare{}}
	for _, f := range server.Top(listed) {
		top.Functions = append(top.Functions, runrecord.FunctionShare{Name: f.Function, Share: f.Share})
	}
	return top
}
