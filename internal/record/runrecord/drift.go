package runrecord

// Drift is a figure that kept rising until the end of a long run, or a rate that kept falling.
type Drift struct {
	Of      DriftOf `json:"of"`       // the figure that drifts
	SinceNs int64   `json:"since_ns"` // start of the drift, since Record.TimeZero
	UntilNs int64   `json:"until_ns"` // its end
	// From and To are its values in the first and the last part of that time, in the unit of Of. For memory, To and PerMinute
	// are without what Growth has subtracted.
	From      float64 `json:"from"`
	To        float64 `json:"to"`                 // the value in the last part of that time
	PerMinute float64 `json:"per_minute"`         // the change in a minute, in the unit of Of
	Reported  bool    `json:"reported,omitempty"` // the server has told the figure itself
}

// DriftOf names a figure and its unit.
type DriftOf string

const (
	DriftLatency      DriftOf = "p50_ns"
	DriftRate         DriftOf = "msgs_per_sec"
	DriftServerCPU    DriftOf = "server_cpu"
	DriftServerMemory DriftOf = "server_rss_bytes"
)
