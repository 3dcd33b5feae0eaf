package runrecord

// MinSamplesBeyond is the minimum number of samples that must lie beyond a percentile for the percentile to be reported. For
// example, p99 needs about 1000 samples in total.
const MinSamplesBeyond = 10

// Distribution summarises a latency histogram. A percentile is null if fewer than MinSamplesBeyond samples lie beyond it.
type Distribution struct {
	N      int64   `json:"n"` // number of samples
	P50Ns  *int64  `json:"p50_ns"`
	P90Ns  *int64  `json:"p90_ns"`
	P99Ns  *int64  `json:"p99_ns"`
	P999Ns *int64  `json:"p999_ns"`
	MaxNs  *int64  `json:"max_ns"`
	HDR    *string `json:"hdr"` // the whole histogram: HdrHistogram V2, compressed, base64
}
