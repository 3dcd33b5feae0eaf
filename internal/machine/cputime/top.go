package cputime

import (
	"cmp"
	"slices"
)

// TopFunction is a function with much of a process's CPU time. That includes the libraries and system calls that it calls.
type TopFunction struct {
	Source
	Function string  `json:"function"` // work for which no function is responsible has its group in brackets
	Group    Group   `json:"group"`    // on which it spent most
	Samples  int64   `json:"samples"`
	CPUNs    int64   `json:"cpu_ns"`
	Share    float64 `json:"share"` // of the process's CPU time
}

// Top returns at most n functions of the process, the one with the most CPU time first. Each has RankedSamples.
func (p *Process) Top(n int) []TopFunction {
	var spenders []TopFunction
	for s, cost := range p.costs {
		spenders = append(spenders, TopFunction{
			Source: p.Source, Function: cmp.Or(s.Function, "["+string(s.Group)+"]"), Group: s.Group,
			Samples: cost.Samples, CPUNs: int64(cost.CPU), Share: p.Share(cost.Spent),
		})
	}
	slices.SortFunc(spenders, byCPUTime)
	var functions []TopFunction
	index := map[string]int{}
	for _, s := range spenders {
		i, seen := index[s.Function]
		if !seen {
			index[s.Function], functions = len(functions), append(functions, s)
			continue
		}
		functions[i].Samples += s.Samples
		functions[i].CPUNs += s.CPUNs
		functions[i].Share += s.Share
	}
	functions = slices.DeleteFunc(functions, func(f TopFunction) bool { return f.Samples < RankedSamples })
	slices.SortFunc(functions, byCPUTime)
	return functions[:min(n, len(functions))]
}

func byCPUTime(a, b TopFunction) int {
	return cmp.Or(cmp.Compare(b.CPUNs, a.CPUNs), cmp.Compare(a.Function, b.Function), cmp.Compare(a.Group, b.Group))
}

// ReportedFunctions is how many functions of each process a report lists.
const ReportedFunctions = 8
