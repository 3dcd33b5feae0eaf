package scribe

import "felix/internal/machine/serverstats"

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
	var samples serverstats.Series
	for _, r := range s.recent.Readings {
		samples = append(samples, r.Sample)
	}
	return useIn(samples, from, to)
}

// useIn sums up the samples that end in a period. They must tell the CPU time for at least half of it.
func useIn(samples serverstats.Series, from, to int64) (use serverUse) {
	var cpuNs, ns int64
	for _, sample := range samples.After(from) {
		if sample.End > to {
			break
		}
		if use.rssBytes = serverstats.Known(sample.ServerRSSBytes); sample.ServerCPUNs != serverstats.Unknown {
			cpuNs, ns = cpuNs+sample.ServerCPUNs, ns+sample.Ns
		}
	}
	if 2*ns >= to-from {
		use.cpus = new(float64(cpuNs) / float64(ns))
	}
	return use
}
