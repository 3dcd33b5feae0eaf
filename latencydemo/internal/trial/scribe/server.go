package scribe

import (
	"felix/internal/machine/meters"
	"felix/internal/record/store"
)

// serverUse is what the server has used in a period. What is unknown is nil.
type serverUse struct {
	cpus     *float64
	rssBytes *int64 // at its end
	reported bool   // by the server, and not by the kernel
}

func (s *scribe) serverUse(from, to int64) serverUse {
	if !s.recent.SeesServer() {
		use := useIn(s.story(0).Samples, from, to)
		use.reported = use.cpus != nil || use.rssBytes != nil
		return use
	}
	known := func(n int64) *int64 {
		if n == meters.Unknown {
			return nil
		}
		return &n
	}
	var samples []store.ReportedSample
	for _, r := range s.recent.Readings {
		samples = append(samples, store.ReportedSample{AtNs: r.End, Ns: r.Ns, CPUNs: known(r.ServerCPUNs), RSSBytes: known(r.ServerRSSBytes)})
	}
	return useIn(samples, from, to)
}

// useIn sums up the samples that end in a period. They must tell the CPU time for at least half of it.
func useIn(samples []store.ReportedSample, from, to int64) (use serverUse) {
	var cpuNs, ns int64
	for _, sample := range samples {
		if sample.AtNs <= from || sample.AtNs > to {
			continue
		}
		if use.rssBytes = sample.RSSBytes; sample.CPUNs != nil {
			cpuNs, ns = cpuNs+*sample.CPUNs, ns+sample.Ns
		}
	}
	if 2*ns >= to-from {
		use.cpus = new(float64(cpuNs) / float64(ns))
	}
	return use
}
