package runrecord

// MinSamplesBeyond is how many samples must lie beyond a percentile. With fewer, the percentile is unknown.
const MinSamplesBeyond = 10

// Distribution summarises a histogram. A percentile is null if fewer than MinSamplesBeyond samples lie beyond it.
type Distribution struct {
	N      int64   `json:"n"`
	P50Ns  *int64  `json:"p50_ns"`
	P90Ns  *int64  `json:"p90_ns"`
	P99Ns  *int64  `json:"p99_ns"`
	P999Ns *int64  `json:"p999_ns"`
	MaxNs  *int64  `json:"max_ns"`
	HDR    *string `json:"hdr"` // the whole histogram: HdrHistogram V2, compressed, base64
}
