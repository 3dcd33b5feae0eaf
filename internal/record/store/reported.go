package store

import "io/fs"

// ReportedFile holds the ReportedSample values of a run as JSON lines, in chronological order. A run has it only if the kernel did not
// show the server.
const ReportedFile = "reported.jsonl"

// ReportedSample is what all nodes of the server have said about a second or more. What is unknown is nil, and there may be gaps.
type ReportedSample struct {
	AtNs          int64  `json:"at_ns"` // its end, since Record.TimeZero
	Ns            int64  `json:"ns"`    // its length
	CPUNs         *int64 `json:"reported_cpu_ns,omitempty"`
	RSSBytes      *int64 `json:"reported_rss_bytes,omitempty"`       // at its end; if a long run has joined several, the highest
	RSSRangeBytes int64  `json:"reported_rss_range_bytes,omitempty"` // how far below that the lowest was
}

// ReadReported reads the ReportedFile among the files of a run. It returns nil, nil if there is none.
func ReadReported(dir fs.FS) ([]ReportedSample, error) {
	return readSeries(dir, ReportedFile, func(s *ReportedSample) (int64, int64) { return s.AtNs, s.Ns })
}

// AsSamples returns reported samples in the form of the kernel's, for code that draws or sums up either. Never mix the two.
func AsSamples(reported []ReportedSample) (samples []Sample) {
	for _, r := range reported {
		samples = append(samples, Sample{AtNs: r.AtNs, Ns: r.Ns, ServerCPUNs: r.CPUNs, ServerRSSBytes: r.RSSBytes, ServerRSSRangeBytes: r.RSSRangeBytes})
	}
	return samples
}
